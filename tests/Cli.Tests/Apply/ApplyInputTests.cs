using System.Text;
using Quicksilver.Cli.Apply;
using Quicksilver.Cli.Import;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Apply;

/// <summary>
/// Goal: files give the same keys however they were saved, and bad input is named before anything is sent. Method: real files, and a
/// gateway that does not listen.
/// </summary>
public sealed class ApplyInputTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    private string Write(string name, byte[] content)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_directory.Sub(name))!);
        File.WriteAllBytes(_directory.Sub(name), content);
        return _directory.Sub(name);
    }

    private static async Task<string[]> ReadAsync(string path, InputOptions options)
    {
        var desired = new DesiredKeys(options);
        await desired.ReadAsync(InputFiles.List(path), Stop);
        Assert.Empty(desired.Problems);
        return [.. desired.Values.Select(pair => $"{pair.Key}={Encoding.Latin1.GetString(pair.Value)}")];
    }

    private async Task AssertRejectedAsync(string expected, string path, params string[] options)
    {
        await using var errors = new StringWriter();
        var code = await QsCommand.RunAsync(
            ["apply", "flags", path, .. options, "--gateway", $"127.0.0.1:{Ports.Free()}"], Stream.Null, errors);
        Assert.Contains(expected, errors.ToString().Replace(_directory.Path + "/", "", StringComparison.Ordinal), StringComparison.Ordinal);
        Assert.Equal(ExitCodes.Error, code);
    }

    [Fact]
    public async Task Files_give_the_same_keys_however_they_were_saved()
    {
        var file = Write("d/sub/k", []);
        foreach (var form in SavedText.WriteEach(file, "café\n\ttea\n").Where(form => form != "blanks"))
        {
            Assert.Equal(
                (form, "p/sub/k=caf\u00C3\u00A9\n\ttea"), (form, Assert.Single(await ReadAsync(_directory.Sub("d/"), new(Into: "p/")))));
        }

        foreach (var form in SavedText.WriteEach(file, "{\n\"Shop\": { \"Title\": \"Tea\" }\n}\n"))
        {
            Assert.Equal((form, "Shop/Title=Tea"), (form, Assert.Single(await ReadAsync(file, new(ImportFormat.AppSettings)))));
        }
    }

    [Fact]
    public async Task Dot_names_are_skipped_and_binary_and_raw_files_keep_their_bytes()
    {
        Write(".git/config", [1]);
        Write("a/.hidden", [1]);
        Write("binary", [1, 0, 0, 0, 13, 0, 0, 0, 10, 0, 0, 0]);
        Write("heading", [.. "A\r\n=======\r\n\r\n"u8]);
        Assert.Equal(["binary=\u0001\0\0\0\r\0\0\0\n\0\0\0", "heading=A\n=======\n"], await ReadAsync(_directory.Path, new()));
        Write("legacy", [0xE9]);
        Assert.Equal(["heading=A\r\n=======\r\n\r\n", "legacy=é"], (await ReadAsync(_directory.Path, new(IsRaw: true)))[1..]);
    }

    [Theory]
    [InlineData("a.json", "{\n\"a\": 1\n\"b\": 2 }", "d/a.json: not valid JSON in line 3")]
    [InlineData("a", "1\r\n<<<<<<< HEAD\r\n2\r\n=======\r\n3\r\n>>>>>>> main\r\n", "d/a: line 2: it is a merge conflict marker")]
    [InlineData("a", "version https://git-lfs.github.com/spec/v1\noid sha256:1\nsize 1\n", "d/a: line 1: it is a Git LFS pointer")]
    [InlineData("a", "one\ncafé", "d/a: line 2: it is not valid text")]
    [InlineData("a", "o\0n\0", "d/a: it is binary, or UTF-16 without a byte-order mark. Save the file as UTF-8")]
    [InlineData("GOOD/x", "1", "d/good: it differs from 'GOOD' only by case")]
    public async Task Bad_file_of_a_directory_is_named(string name, string content, string expected)
    {
        Write("d/good", [.. "1"u8]);
        Write($"d/{name}", Encoding.Latin1.GetBytes(content));
        await AssertRejectedAsync(expected, _directory.Sub("d"));
    }

    [Theory]
    [InlineData("ndjson", "{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\",", "f: line 2: it is not valid JSON")]
    [InlineData("ndjson", "{\"key\":\"a\",\"value\":\"1\",\"metadata\":\"m\"}", "f: line 1: it has metadata")]
    [InlineData("ndjson", "{\"key\":\"a\",\"value\":\"1\",\"expires\":\"2001-01-31T12:00:00Z\"}", "f: line 1: it has an expiry")]
    [InlineData("ndjson", "{\"event\":\"deleted\",\"key\":\"a\"}", "f: line 1: it is output of")]
    [InlineData("json", "{\"a\":\"1\",\"a\":\"2\"}", "f: record 2: the key 'a' is in the file twice")]
    [InlineData("json", "{\"a\":\"1\",\n\"b\":", "f: not valid JSON in line 2")]
    [InlineData("appsettings", "{\n\"a\": x }", "f: it is not valid JSON in line 2")]
    [InlineData("env", "A=\"1\n<<<<<<< HEAD\n2\"", "f: line 2: it is a merge conflict marker")]
    [InlineData("env", "version https://git-lfs.github.com/spec/v1\n", "f: line 1: it is a Git LFS pointer")]
    [InlineData("env", "A\0=\01\0", "f: The file is binary, or UTF-16 without a byte-order mark. Save it as UTF-8")]
    [InlineData("appsettings", "{}", "f: it has no keys")]
    public Task Bad_record_is_named(string format, string content, string expected) =>
        AssertRejectedAsync(expected, Write("f", Encoding.UTF8.GetBytes(content)), "--format", format);

    [Fact]
    public async Task Long_key_invalid_flag_link_pipe_and_empty_directory_are_rejected()
    {
        var (directory, file) = (_directory.Sub("d"), Write("d/key", [.. "{\"enabled\":7}"u8]));
        Write($"long/{new string('k', 24)}", [1]);
        await AssertRejectedAsync("kk: The key has 1025 bytes", _directory.Sub("long"), "--into", new string('p', 1000) + '/');
        await AssertRejectedAsync("d/key: the flag 'key' is invalid", directory, "--flags");
        await AssertRejectedAsync("Add --format json", file);
        File.Delete(file);
        await AssertRejectedAsync("add --allow-empty", directory);
        await AssertRejectedAsync("d/key: there is no such file", file, "--allow-empty");
        File.CreateSymbolicLink(file, Write("outside", [.. "1"u8]));
        await AssertRejectedAsync("d/key: it is a symbolic link", directory);
        await AssertRejectedAsync("d/key: it is a symbolic link", file);
        await AssertRejectedAsync("not a regular file", "-");
    }

    [Theory]
    [InlineData("a", "")]
    [InlineData("a", "longer")]
    [InlineData("added", "1")]
    public async Task File_that_changes_while_the_directory_is_read_is_named(string name, string content)
    {
        Write("a", [.. "1"u8]);
        var files = InputFiles.List(_directory.Path);
        var path = Write(name, Encoding.UTF8.GetBytes(content));
        var thrown = await Assert.ThrowsAsync<InvalidDataException>(() => new DesiredKeys(new()).ReadAsync(files, Stop));
        Assert.StartsWith($"{path}: it changed while it was read", thrown.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Sample_workflow_passes_actionlint_and_its_commands_parse()
    {
        var workflow = Repository.PathOf("samples", "ConfigRepository", "quicksilver.yml");
        var qs = QsCommand.Build(Stream.Null, TextWriter.Null);
        var commands = File.ReadLines(workflow).Select(line => line.Replace("\"$revision\"", "1").Split(" | ")[0].Trim().Split(' '))
            .Where(words => words is ["qs", ..]).ToList();
        Assert.Equal(5, commands.Count);
        Assert.All(commands, words => Assert.Empty(QsCommand.Parse(qs, words[1..]).Errors));

        var actionlint = Needs.Find("actionlint") ?? throw Needs.Skip("actionlint (micromamba install -c conda-forge actionlint)");
        await using var lint = ChildProcess.StartFile(actionlint, [workflow]);
        Assert.True(await lint.WaitAsync(Stop) == 0, lint.Output + lint.Errors);
    }
}
