using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using Quicksilver.Cli.Streams;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: an export goes into what is there and replaces no pipe, device or link. Method: each of them as the file of an export.</summary>
public sealed class ExportTests(LiveNode node) : IDisposable
{
    private const string Row = "{\"key\":\"a\",\"value\":\"1\"}\n";

    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private async Task ExportAsync(string path)
    {
        var keyspace = await node.KeyspaceAsync();
        await node.QsAsync("put", keyspace, "a", "1");
        var run = await node.QsAsync("export", keyspace, path);
        Assert.Equal((ExitCodes.Ok, ""), (run.Code, run.Errors));
        Assert.Matches($"^Exported 1 key at revision [0-9]+ to {Regex.Escape(path)}\n$", run.Output);
    }

    [Fact]
    public async Task A_named_pipe_gets_the_rows_and_stays_a_pipe()
    {
        var pipe = _directory.Sub("pipe");
        using var made = Process.Start("mkfifo", [pipe]);
        await made.WaitForExitAsync(Stop);
        var read = Task.Run(() => File.ReadAllText(pipe), Stop);
        await ExportAsync(pipe);
        Assert.Equal(Row, await read);
        Assert.True(FileKind.IsSpecial(pipe));
    }

    [Fact]
    public async Task A_new_file_is_made_and_an_old_one_replaced()
    {
        var path = _directory.Sub("rows");
        await ExportAsync(path);
        await ExportAsync(path);
        Assert.Equal(Row, await File.ReadAllTextAsync(path, Stop));
        Assert.Single(Directory.GetFileSystemEntries(_directory.Path));
    }

    [Fact]
    public async Task Two_exports_into_one_file_are_both_whole()
    {
        var path = _directory.Sub("rows");
        await OutputFile.WriteAsync(path, async first =>
        {
            await first.WriteAsync("fir"u8.ToArray(), Stop);
            await OutputFile.WriteAsync(path, async second => await second.WriteAsync("second"u8.ToArray(), Stop), Stop);
            Assert.Equal("second", await File.ReadAllTextAsync(path, Stop));
            await first.WriteAsync("st"u8.ToArray(), Stop);
        }, Stop);
        Assert.Equal("first", await File.ReadAllTextAsync(path, Stop));
        Assert.Single(Directory.GetFileSystemEntries(_directory.Path));
    }

    [Theory]
    [InlineData("ndjson", "{\"error\":\"this export is not complete\"}")]
    [InlineData("csv", "\"this export is not complete\r")]
    public async Task An_export_that_ends_early_says_so_behind_its_last_row(string format, string lastLine)
    {
        var keyspace = await node.KeyspaceAsync();
        var rows = string.Concat(Enumerable.Range(0, 4_000).Select(i => $"{{\"key\":\"k{i:d4}\",\"value\":\"{new string('v', 300)}\"}}\n"));
        using var file = new MemoryStream(Encoding.UTF8.GetBytes(rows));
        await node.QsAsync(file, "import", keyspace, "-");
        using var interrupt = new CancellationTokenSource();
        using var output = new Listener(_ => interrupt.Cancel());
        var around = new Surroundings(output, TextWriter.Null) { Interrupted = interrupt.Token };
        var (code, _) = await node.QsAsync(around, "export", keyspace, "--format", format);
        Assert.Equal(ExitCodes.Error, code);
        var written = Encoding.UTF8.GetString(output.ToArray()).Split('\n');
        Assert.InRange(written.Length, 3, 4_000);
        Assert.Equal([lastLine, ""], written[^2..]);

        using var again = new MemoryStream(output.ToArray());
        Assert.Equal(ExitCodes.Error, (await node.QsAsync(again, "import", keyspace, "-", "--format", format)).Code);
    }

    [Fact]
    public async Task A_new_file_is_private()
    {
        await ExportAsync(_directory.Sub("new"));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(_directory.Sub("new")));
    }

    [Fact]
    public async Task A_link_stays_a_link_and_the_file_behind_it_keeps_its_permissions()
    {
        var (real, link) = (_directory.Sub("real"), _directory.Sub("link"));
        await File.WriteAllTextAsync(real, "old", Stop);
        File.SetUnixFileMode(real, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead);
        File.CreateSymbolicLink(link, "real");

        // As typed by a person: below the directory that the process is in.
        await ExportAsync(Path.GetRelativePath(Environment.CurrentDirectory, link));
        Assert.Equal(("real", Row), (new FileInfo(link).LinkTarget, await File.ReadAllTextAsync(real, Stop)));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead, File.GetUnixFileMode(real));

        File.Delete(real);
        await ExportAsync(link);
        Assert.Equal(("real", Row), (new FileInfo(link).LinkTarget, await File.ReadAllTextAsync(real, Stop)));
        Assert.Equal(2, Directory.GetFileSystemEntries(_directory.Path).Length);
    }

    [Fact]
    public async Task A_descriptor_of_a_shell_is_written_behind_what_its_file_has()
    {
        var log = _directory.Sub("log");
        await File.WriteAllTextAsync(log, "first\n", Stop);
        using var open = new FileStream(log, FileMode.Append, FileAccess.Write, FileShare.ReadWrite);
        await ExportAsync($"/proc/self/fd/{open.SafeFileHandle.DangerousGetHandle()}");
        Assert.Equal("first\n" + Row, await File.ReadAllTextAsync(log, Stop));
    }

    [Fact]
    public void Devices_and_pipes_are_told_from_files()
    {
        Assert.True(FileKind.IsSpecial("/dev/null"));
        Assert.False(FileKind.IsSpecial(typeof(ExportTests).Assembly.Location));
        Assert.False(FileKind.IsSpecial("/nowhere"));
        Assert.False(FileKind.IsSpecial("/"));
        Assert.True(OutputFile.IsStandardOutput("/dev/stdout"));
    }

    public void Dispose() => _directory.Dispose();
}
