using Quicksilver.Operator;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>Goal: a restore deletes no data of a hub member. Method: its steps on a directory, from each state that a crash can leave.</summary>
public sealed class RestoreVolumeTests : IDisposable
{
    private readonly TempDirectory _volume = new();

    public void Dispose() => _volume.Dispose();

    [Theory]
    [InlineData("node/old node/set-aside-fetched-7/new", "node/new node/set-aside-restore-7/old")]
    [InlineData("set-aside-restore-7/old set-aside-restore-7/set-aside-fetched-7/new", "node/new node/set-aside-restore-7/old")]
    [InlineData("set-aside-restore-7/old node/new", "node/new node/set-aside-restore-7/old")]
    [InlineData("node/old", "node/set-aside-restore-7/old")]
    [InlineData("node/set-aside-fetched-7/new", "node/new")]
    public void The_switch_keeps_the_old_data_and_can_be_repeated(string before, string after)
    {
        Write(before);
        for (var time = 0; time < 2; time++)
        {
            new RestoreVolume(_volume.Path, "7").Switch();
            Assert.Equal(after, Read());
        }
    }

    [Fact]
    public async Task A_fetch_that_fails_leaves_only_the_old_data()
    {
        Write("node/old node/set-aside-fetched-6/cancelled");
        Assert.NotEqual(ExitCodes.Ok, await new RestoreVolume(_volume.Path, "7").FetchAsync(_volume.Sub("missing"), [], Stream.Null, TextWriter.Null));
        Assert.Equal("node/old", Read());
    }

    private void Write(string files)
    {
        foreach (var file in files.Split(' ').Select(_volume.Sub))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            File.WriteAllText(file, "");
        }
    }

    private string Read() => string.Join(' ', Directory.GetFiles(_volume.Path, "*", SearchOption.AllDirectories)
        .Select(file => Path.GetRelativePath(_volume.Path, file)).Order(StringComparer.Ordinal));
}
