using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: files become keys, and no change by hand is overwritten in silence. Method: qs against a node, and real git
/// checkouts.
/// </summary>
public sealed class ApplyTests(LiveNode node) : IAsyncLifetime
{
    private readonly TempDirectory _directory = new();
    private string _keyspace = "";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private IKeyspace Keyspace => node.Client.Keyspace(_keyspace);

    public async ValueTask InitializeAsync() => _keyspace = await node.KeyspaceAsync();

    public ValueTask DisposeAsync()
    {
        _directory.Dispose();
        return default;
    }

    /// <summary>Another checkout with exactly these files, each as NAME=CONTENT.</summary>
    private string Files(params string[] files)
    {
        var directory = _directory.Sub($"d{Directory.GetDirectories(_directory.Path).Length}");
        Directory.CreateDirectory(Path.Combine(directory, ".git"));
        foreach (var file in files.Select(file => file.Split('=', 2)))
        {
            File.WriteAllText(Path.Combine(directory, file[0]), file[1] + "\n");
        }

        return directory;
    }

    private async Task<QsRun> QsAsync(int code, string command, params string[] args)
    {
        var run = await node.QsAsync([.. command.Split(' '), _keyspace, .. args]);
        Assert.True(run.Code == code, $"Exit code {run.Code}: {run.Output}{run.Errors}");
        return run;
    }

    private static string Last(QsRun run, string field) => $"{JsonNode.Parse(run.Output.TrimEnd().Split('\n')[^1])![field]}";

    private async Task<string> KeysAsync() => string.Join(
        ' ', await Keyspace.ScanAsync(new() { Read = ReadOptions.Linearizable }, Stop)
            .Select(row => $"{row.Key}={row.Entry.Text}").ToListAsync(Stop));

    private async Task<Entry> GetAsync(string key) => (await Keyspace.GetAsync(key, ReadOptions.Linearizable, Stop))!;

    private Task<CommitResult> PutAsync(string key, string value) => Keyspace.PutAsync(key, value, cancellation: Stop).AsTask();

    [Fact]
    public async Task Many_files_that_are_read_during_the_load_still_show_drift_and_bad_input()
    {
        var directory = Files([.. Enumerable.Range(0, 500).Select(i => $"k{i}=1")]);
        await PutAsync("k499", "by hand");
        await PutAsync("other", "not in the files");
        var drift = await QsAsync(ExitCodes.ConditionFailed, "plan", directory, "--json");
        Assert.Equal(("499", "1"), (Last(drift, "create"), Last(drift, "drift")));

        await File.WriteAllTextAsync(Path.Combine(directory, "z.json"), "{", Stop);
        Assert.Contains("z.json", (await QsAsync(ExitCodes.Error, "apply", directory)).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Plan_shows_differences_and_apply_makes_them()
    {
        await PutAsync("same", "1");
        await QsAsync(0, "apply", Files("gone=1", "same=1", "text=1\n2\n3\n4\n5"), "--note", "first commit");
        Assert.Equal(
            $"qs-apply default sha256:{ApplyMark.HashOf("1"u8)} first commit qs-input:0:.",
            Encoding.UTF8.GetString((await GetAsync("same")).Metadata.Span));

        var files = Files("new=\u001b[2J\tx", "same=1", "text=1\n2\n3\n4\nfive");
        var keysOnly = await QsAsync(ExitCodes.Differs, "plan", files, "--check", "--json", "--keys-only");
        var id = Last(keysOnly, "plan");
        Assert.StartsWith(
            "delete\tgone\n  - 1\ncreate\tnew\n  + \\u001b[2J\tx\nupdate\ttext\n  ...\n  | 3\n  | 4\n  - 5\n  + five\n"
                + $"Plan {id}: 1 key to create, 1 key to update, 1 key to delete, 1 key unchanged. ",
            (await QsAsync(0, "plan", files)).Output, StringComparison.Ordinal);
        Assert.DoesNotContain("five", keysOnly.Output, StringComparison.Ordinal);

        await PutAsync("other", "1");
        Assert.DoesNotContain("five", (await QsAsync(0, "apply", files, "--plan", id, "--keys-only")).Output, StringComparison.Ordinal);
        Assert.Equal("new=\u001b[2J\tx other=1 same=1 text=1\n2\n3\n4\nfive", await KeysAsync());
        Assert.Equal("unchanged", Last(await QsAsync(0, "apply", files, "--plan", id, "--json"), "outcome"));
        await QsAsync(0, "apply", Files(), "--allow-empty");
        Assert.Equal("other=1", await KeysAsync());
    }

    [Fact]
    public async Task Checkouts_with_and_without_autocrlf_give_the_same_plan_and_a_second_apply_takes_no_revision()
    {
        Needs.Program("git", "git");
        var source = Files("a=one\ntwo", "b.json={\n  \"c\": 1\n}");
        var git = await node.ShellAsync(
            $"""
            set -e; export GIT_CONFIG_GLOBAL=/dev/null; cd '{source}'; git init -q; git add .
            git -c user.name=a -c user.email=a@example.com commit -qm a
            git clone -q -c core.autocrlf=true . ../windows; git clone -q -c core.autocrlf=false . ../linux
            """, Stop);
        Assert.True(git.Code == 0, git.Errors);
        var (windows, linux) = (_directory.Sub("windows"), _directory.Sub("linux"));
        Assert.Equal("one\r\ntwo\r\n", await File.ReadAllTextAsync(Path.Combine(windows, "a"), Stop));

        await QsAsync(0, "apply", windows, "--plan", Last(await QsAsync(0, "plan", linux, "--json"), "plan"));
        var before = (await GetAsync("a")).Revision;
        Assert.Contains("Nothing to change", (await QsAsync(0, "apply", linux, "--note", "another")).Output, StringComparison.Ordinal);
        Assert.Equal(before, (await GetAsync("a")).Revision);
    }

    [Fact]
    public async Task Changes_by_hand_stop_the_run_until_they_are_kept_or_overwritten()
    {
        var first = Last(await QsAsync(0, "apply", Files("undo=off"), "--json"), "revision");
        var files = Files("dashboard=on", "deleted=on", "flag=on", "put=on", "undo=on");
        await QsAsync(0, "apply", files, "--flags");
        await EditAsDashboardAsync("dashboard", "off");
        await Keyspace.DeleteAsync("deleted", cancellation: Stop);
        await QsAsync(0, "flag off", "flag");
        await QsAsync(0, "put", "put", "off");
        await QsAsync(0, "undo", "undo", "--to", first, "--yes");
        var byHand = await KeysAsync();

        var errors = (await QsAsync(ExitCodes.ConditionFailed, "apply", files)).Errors;
        foreach (var key in new[] { "dashboard", "flag", "put", "undo" })
        {
            Assert.Matches($"'{key}' was .*, at revision {(await GetAsync(key)).Revision}\\.", errors);
        }

        Assert.Equal(byHand, await KeysAsync());
        await QsAsync(0, "apply", files, "--keep-drift");
        Assert.Equal(byHand, await KeysAsync());
        await QsAsync(0, "apply", files, "--overwrite-drift");
        Assert.Equal("dashboard=on deleted=on flag=on put=on undo=on", await KeysAsync());
    }

    /// <summary>The request of the dashboard's editor, which keeps the metadata.</summary>
    private async Task EditAsDashboardAsync(string key, string value)
    {
        var entry = await GetAsync(key);
        using var http = new HttpClient();
        using var request = new HttpRequestMessage(HttpMethod.Put, $"{node.Url}/v1/{_keyspace}/{key}");
        request.Content = new StringContent(value);
        request.Headers.Add("If-Match", $"\"{entry.Revision}\"");
        request.Headers.Add("Quicksilver-Metadata", Convert.ToBase64String(entry.Metadata.Span));
        using var response = await http.SendAsync(request, Stop);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
    }

    [Fact]
    public async Task Write_between_plan_and_commit_is_not_overwritten()
    {
        await QsAsync(0, "apply", Files("deleted=1", "updated=1"));
        var files = Files("created=2", "updated=2");
        var id = Last(await QsAsync(0, "plan", files, "--json"), "plan");
        foreach (var key in new[] { "created", "updated", "deleted" })
        {
            // The plan is printed after the keys are read and before the commit.
            await using var output = new InterruptedOutput(() => PutAsync(key, "hand"));
            var (code, errors) = await Task.Run(
                () => node.QsAsync(new Surroundings(output, TextWriter.Null), "apply", _keyspace, files, "--overwrite-drift"), Stop);
            Assert.Equal((4, $"qs: '{key}' was written while the command ran. Nothing was changed. Run it again.\n"), (code, errors));
        }

        Assert.Equal("planChanged", Last(await QsAsync(4, "apply", files, "--overwrite-drift", "--plan", id, "--json"), "outcome"));
        Assert.Equal("created=hand deleted=hand updated=hand", await KeysAsync());
    }

    [Fact]
    public async Task Two_owners_share_a_prefix()
    {
        await QsAsync(0, "apply", Files("outside=1"), "--owner", "one");
        await QsAsync(0, "apply", Files("a=1", "b=1"), "--owner", "one", "--into", "p/");
        await QsAsync(0, "apply", Files("c=2"), "--owner", "two", "--into", "p/");
        await QsAsync(0, "apply", Files("a=1"), "--owner", "one", "--into", "p/");
        var taken = await QsAsync(ExitCodes.Error, "apply", Files("a=2"), "--owner", "two", "--into", "p/", "--overwrite-drift");
        Assert.Contains("'p/a' belongs to owner 'one'", taken.Errors, StringComparison.Ordinal);
        var unended = await QsAsync(ExitCodes.Usage, "apply", Files("a=1"), "--into", "p");
        Assert.Contains("separator", unended.Errors, StringComparison.Ordinal);
        Assert.Equal("outside=1 p/a=1 p/c=2", await KeysAsync());
    }

    [Fact]
    public async Task An_export_of_applied_keys_can_be_applied()
    {
        var export = Path.Combine(_directory.Path, "export.ndjson");
        await QsAsync(0, "apply", Files("a=1"), "--owner", "one", "--into", "dev/");
        await QsAsync(0, "export", export, "--prefix", "dev/");
        await QsAsync(0, "apply", export, "--owner", "two", "--into", "test/");
        var copy = await Keyspace.ScanAsync(new() { Prefix = "test/"u8.ToArray(), Read = ReadOptions.Linearizable }, Stop)
            .SingleAsync(Stop);
        Assert.Equal(("1", "two"), (copy.Entry.Text, ApplyMark.Read(copy.Entry.Metadata.Span)?.Owner));
    }

    [Fact]
    public async Task Plan_reports_what_guards_would_reject()
    {
        await QsAsync(0, "apply", Files("a=1", "b=1", "c=1", "d=1"));
        await QsAsync(0, "guard set", "--valid-json", "--size-change", "2", "--deletes", "25%", "--yes");
        var files = Files("a=x", $"b={new string('1', 300)}");
        Assert.Matches(
            "(?s)'json' rejects 'a'.*'size-change' rejects 'b'.*deletion of 2 keys",
            (await QsAsync(ExitCodes.Guarded, "plan", files)).Errors);
        await QsAsync(0, "apply", files, "--override-guard");
    }

    [Fact]
    public async Task Staged_keyspace_is_applied_through_next_with_its_guards()
    {
        await QsAsync(0, "guard set", "--not-empty", "--yes");
        await QsAsync(0, "apply", Files("a=1"));
        await QsAsync(0, "rollout set", "--ring", "hub", "--bake", "1m");
        var next = $"{_keyspace}.next";
        Assert.Contains(next, (await QsAsync(ExitCodes.Guarded, "apply", Files("a=2"))).Errors, StringComparison.Ordinal);
        _keyspace = next;
        await QsAsync(ExitCodes.Guarded, "plan", Files("a="));
        await QsAsync(0, "apply", Files("a=2"));
    }

    [Fact]
    public async Task Plan_of_more_than_an_ordinary_transaction_is_one_revision()
    {
        var file = _directory.Sub("keys.env");
        string[] args = [file, "--format", "env", "--keys-only"];
        foreach (var first in new[] { 0, 5 })
        {
            await File.WriteAllLinesAsync(file, Enumerable.Range(first, Limits.MaxConditions + 1).Select(i => $"k{i}={first}"), Stop);
            await QsAsync(0, "apply", args);
            var rows = await Keyspace.ScanAsync(new() { Read = ReadOptions.Linearizable }, Stop).ToListAsync(Stop);
            Assert.Equal((Limits.MaxConditions + 1, 1), (rows.Count, rows.DistinctBy(row => row.Entry.Revision).Count()));
        }
    }

    [Fact(Explicit = true)]
    public async Task More_than_a_bulk_transaction_needs_in_parts_unless_it_is_a_first_load()
    {
        var file = _directory.Sub("keys.env");
        string[] args = [file, "--format", "env", "--keys-only"];
        Task WriteAsync(int value) =>
            File.WriteAllLinesAsync(file, Enumerable.Range(0, Limits.MaxBulkMutations + 1).Select(i => $"k{i}={value}"), Stop);
        await WriteAsync(1);
        Assert.Contains("this first load exceeds", (await QsAsync(0, "apply", args)).Errors, StringComparison.Ordinal);

        await WriteAsync(2);
        Assert.Contains("--in-parts", (await QsAsync(ExitCodes.Usage, "apply", args)).Errors, StringComparison.Ordinal);
        Assert.EndsWith("in 251 transactions.\n", (await QsAsync(0, "apply", [.. args, "--in-parts"])).Output, StringComparison.Ordinal);
        await QsAsync(0, "plan", [.. args, "--check"]);
    }

    [Fact]
    public async Task Large_value_is_compared_by_its_hash_and_updated()
    {
        var large = new string('v', Limits.MaxValueBytes + 1);
        await QsAsync(0, "apply", Files($"k={large}"));
        await QsAsync(0, "plan", Files($"k={large}"), "--check");
        Assert.StartsWith(
            $"update\tk\n  - ({large.Length} bytes, not shown)\n  + 1\n",
            (await QsAsync(0, "apply", Files("k=1"))).Output, StringComparison.Ordinal);
    }
}
