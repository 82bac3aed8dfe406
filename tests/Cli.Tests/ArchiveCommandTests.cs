using System.Text;
using System.Text.Json.Nodes;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>Goal: <c>qs archive</c> deletes archives and nothing else. Method: a data directory that is locked as by a running node.</summary>
public sealed class ArchiveCommandTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FileStream _node;

    public ArchiveCommandTests()
    {
        foreach (var file in (string[])["data/db/a", "data/set-aside-restore-7/db/a", "data/set-aside-restore-7/b", "data/quarantined-1/a", "other/a"])
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_directory.Sub(file))!);
            File.WriteAllBytes(_directory.Sub(file), new byte[100]);
        }

        _node = Lock("data");
    }

    private string Data => _directory.Sub("data");

    private FileStream Lock(string data) => File.Open(_directory.Sub($"{data}/node.lock"), FileMode.Create, FileAccess.ReadWrite, FileShare.None);

    private static async Task<(int Code, string Text)> RunAsync(params string[] args)
    {
        using var output = new MemoryStream();
        await using var errors = new StringWriter();
        var code = await QsCommand.RunAsync(["archive", .. args], output, errors);
        return (code, $"{Encoding.UTF8.GetString(output.ToArray())}{errors}");
    }

    [Fact]
    public async Task Archives_are_listed_and_deleted_beside_a_running_node()
    {
        Directory.CreateSymbolicLink(_directory.Sub("data/quarantined-1/link"), _directory.Sub("other"));
        var listed = (await RunAsync("list", Data, "--json")).Text.TrimEnd().Split('\n').Select(line => JsonNode.Parse(line)!);
        Assert.Equal(["quarantined-1 100", "set-aside-restore-7 200"], listed.Select(archive => $"{archive["name"]} {archive["bytes"]}"));
        Assert.Matches("set-aside-restore-7 +0 MiB +data of a hub member before a restore", (await RunAsync("list", Data)).Text);

        Assert.Matches("^deleted quarantined-1 .* only copy", (await RunAsync("delete", Data, "quarantined-1")).Text);
        Assert.Equal(ExitCodes.Ok, (await RunAsync("delete", Data, "set-aside-restore-7")).Code);
        Assert.Equal((ExitCodes.Ok, $"no archives in {Data}\n"), await RunAsync("list", Data));
        Assert.True(File.Exists(_directory.Sub("other/a")) && File.Exists(_directory.Sub("data/db/a")));
    }

    [Fact]
    public async Task Paths_links_and_data_in_use_are_not_deleted()
    {
        Directory.CreateSymbolicLink(_directory.Sub("data/set-aside-link"), _directory.Sub("other"));
        string[] names = ["db", ".", "", "node.lock", "set-aside-*", "set-aside-link", "quarantined-1/../db", _directory.Sub("data/quarantined-1")];
        foreach (var name in names)
        {
            Assert.Equal(ExitCodes.NotFound, (await RunAsync("delete", Data, name)).Code);
        }

        Assert.Equal(ExitCodes.Usage, (await RunAsync("list", _directory.Sub("other"))).Code);
        Directory.CreateSymbolicLink(_directory.Sub("data/db-2"), "quarantined-1");
        Assert.Contains("leads into it", (await RunAsync("delete", Data, "quarantined-1")).Text, StringComparison.Ordinal);
        await using var second = Lock("data/set-aside-restore-7");
        Assert.Contains("running node", (await RunAsync("delete", Data, "set-aside-restore-7")).Text, StringComparison.Ordinal);
        Assert.All(
            ["other/a", "data/db/a", "data/quarantined-1/a", "data/set-aside-restore-7/b"], file => Assert.True(File.Exists(_directory.Sub(file))));
    }

    public void Dispose()
    {
        _node.Dispose();
        _directory.Dispose();
    }
}
