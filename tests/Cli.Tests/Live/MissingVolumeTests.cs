using Quicksilver.Cli.Streams;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: no backup starts on the local disk because its volume is not mounted. Method: the volume's directory is replaced with an empty
/// one, as a mount point is.
/// </summary>
public sealed class MissingVolumeTests(LiveNode node) : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("volume")]
    [InlineData("volume/prod")]
    [InlineData("volume/prod/")]
    [InlineData("volume/R&D backups/prod")]
    public async Task A_backup_that_has_vanished_is_not_started_again_unasked(string path)
    {
        var (volume, backup) = (_directory.Sub("volume"), _directory.Sub(path));
        Directory.CreateDirectory(Path.Combine(volume, "R&D backups"));
        await node.KeyspaceAsync();
        Assert.Equal((ExitCodes.Ok, ""), await BackUpAsync(backup));
        Directory.Move(volume, _directory.Sub("unmounted"));
        Directory.CreateDirectory(volume);

        var (code, errors) = await BackUpAsync(backup);

        Assert.Equal(ExitCodes.Error, code);
        Assert.EndsWith("add --start-over\n", errors, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(volume));
        Directory.CreateDirectory(Path.Combine(volume, "R&D backups"));
        Assert.Equal((ExitCodes.Ok, ""), await BackUpAsync(backup, "--start-over"));
        Assert.Equal((ExitCodes.Ok, ""), await BackUpAsync(backup));
    }

    [Fact]
    public async Task A_first_backup_creates_its_directory_but_no_parent()
    {
        var backup = _directory.Sub("volume/R&D backups/prod");
        await node.KeyspaceAsync();

        var (code, errors) = await BackUpAsync(backup);

        Assert.Equal(ExitCodes.Error, code);
        Assert.False(Directory.Exists(_directory.Sub("volume")));
        Assert.Equal(0, (await node.ShellAsync(errors.Split("run: ")[1], TestContext.Current.CancellationToken)).Code);
        Assert.Equal((ExitCodes.Ok, ""), await BackUpAsync(backup));
    }

    private Task<(int Code, string Errors)> BackUpAsync(params string[] args) =>
        node.QsAsync(new Surroundings(Stream.Null, TextWriter.Null) { LoginPath = _directory.Sub("home/login.json") }, ["backup", .. args]);
}
