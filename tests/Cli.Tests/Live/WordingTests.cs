using System.Text;
using System.Text.RegularExpressions;
using Quicksilver.Cli.Streams;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: a terminal gets plain sentences, and a redirected stream gets the released text. Method: each story runs against a node, once
/// with only standard output at a terminal, and once with only standard error. In an expected text, <c>*</c> stands for one word.
/// </summary>
public abstract class WordingTests(LiveNode node, bool isOutputSeen) : KeyspaceStory(node)
{
    [Fact]
    public async Task Undo_counts_restored_and_deleted_keys()
    {
        await PutAsync("a", "b", "c");
        var to = await PutAsync("z");
        await ExpectErrorsAsync(
            $"undo KS a --to {to}", 0, $"qs: There is nothing to undo since revision {to}.",
            $"qs: nothing to undo: no key has changed since revision {to}.");
        await PutAsync("a", "bb", "d");
        await QsAsync("delete KS b");
        await ExpectErrorsAsync(
            $"undo KS --prefix b --to {to}", 2,
            $"qs: This would roll back 1 key to revision {to} and delete 1 key. Nothing was changed.\n"
                + "qs: To confirm, add --yes --if-unchanged-since *",
            $"qs: 1 keys would be set as at revision {to}, 1 deleted. Nothing was changed: say --yes --if-unchanged-since * to do it.");
        await UndoAsync("d", 1, "Deleted 1 key.");
        await UndoAsync("", 3, $"Restored 2 keys to their values at revision {to} and deleted 1 key.");
        await PutAsync("c");
        await UndoAsync("c", 1, $"Restored 1 key to its value at revision {to}.");

        Task UndoAsync(string prefix, int keys, string plain) => ExpectOutputAsync(
            $"undo KS {prefix} --to {to} --yes", 0, $"{plain} Committed at revision *.",
            $"{keys} keys are as at revision {to}, since revision *");
    }

    [Fact]
    public async Task Undo_does_not_claim_to_have_restored_an_expired_value()
    {
        var keyspace = Node.Client.Keyspace(Name);
        var to = (await keyspace.PutAsync("a", "old", new() { TimeToLive = TimeSpan.FromMilliseconds(1) }, Stop)).Revision;
        await Eventually.TrueAsync(async () => await KeysAsync() == "", "an expired key", Stop);
        await PutAsync("a");
        await ExpectErrorsAsync($"undo KS a --to {to}", 2, "  (the earlier value has expired, so the key will not exist)", "  - *");
        await ExpectErrorsAsync(
            $"undo KS a --to {to}", 2, "qs: This would delete 1 key. Nothing was changed.",
            $"qs: 1 keys would be set as at revision {to}, 0 deleted. Nothing was changed: say --yes --if-unchanged-since * to do it.");
        await ExpectOutputAsync(
            $"undo KS a --to {to} --yes", 0,
            "Rolled back 1 key in 'KS'. Committed at revision *. 1 of them does not exist now ('a'). Values that have expired do not come back.",
            $"1 keys are as at revision {to}, since revision *");
        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public async Task Commands_for_a_staged_keyspace_name_its_copies()
    {
        var to = await PutAsync("a");
        await StageAsync();
        await ExpectOutputAsync(
            "rollout discard KS", 0, "KS.next and all rings match the stable copy.", "KS.next and all rings are as the stable copy");
        await ExpectOutputAsync("rollout wait KS", 0, "All rings of KS match KS.next.", "all rings of KS are as KS.next");
        await QsAsync("put KS.next a new");
        await ExpectOutputAsync(
            $"undo KS.next a --to {to} --yes", 0, "Rolled back 1 key in 'KS.next'. Committed at revision *.",
            $"1 keys are as at revision {to}, since revision *");
    }

    [Fact]
    public async Task Previews_say_how_to_confirm()
    {
        await PutAsync("a");
        await ExpectErrorsAsync(
            "delete KS --prefix b", 2, "qs: No key starts with 'b', so there is nothing to delete.",
            "qs: 0 keys start with 'b'. Nothing was deleted: say --yes to delete them.");
        await ExpectErrorsAsync(
            "delete KS --prefix a", 2, "qs: This would delete 1 key with the prefix 'a'. Nothing was changed. To confirm, add --yes.",
            "qs: 1 keys start with 'a'. Nothing was deleted: say --yes to delete them.");
        await GuardAsync("KS --not-empty", "Checked 1 stored value, and found no violation of these guards.", "0 of 1");
        await GuardAsync("KS --valid-json", "Checked 1 stored value: 1 violates these guards. Guards apply only to new writes.", "1 of 1");
        await GuardAsync("KS-x --not-empty", "Keyspace 'KS-x' does not exist yet.", "keyspace 'KS-x' does not exist yet. 0 of 0");
        await QsAsync("flag on KS sale");
        await ExpectErrorsAsync(
            $"flag copy KS sale --to {await Node.KeyspaceAsync()}", 2, "qs: Nothing was changed. To copy the flag, add --yes.",
            "qs: Nothing was changed: say --yes to copy it.");

        Task GuardAsync(string arguments, string plain, string released) => ExpectErrorsAsync(
            $"guard set {arguments}", 2, $"qs: {plain}\nqs: Nothing was changed. To set the guards, add --yes.",
            $"qs: {released} values break these guards. Nothing was changed: say --yes to set them. Values that are there stay.");
    }

    [Fact]
    public async Task Import_reports_what_it_wrote_and_what_it_skipped()
    {
        const string Replace = "import KS ~/t.csv --delete-missing";
        Write("t.csv", "key,value\na,1\nb,2\n");
        await ExpectOutputAsync(
            "import KS ~/t.csv", 0, "Imported 2 records (2 new, 0 changed).", "imported 2 records, 0 unchanged, 0 bad lines left out");
        await ExpectErrorsAsync(
            Replace, 2, "qs: This would change nothing. 2 records were already up to date.",
            "qs: 0 keys would be set, 0 deleted, 2 are as in the file. Nothing was changed: say --yes to do it.");
        Write("t.csv", "key,value\na,3\n");
        await PreviewAsync("", 2, " To confirm, add --yes.", ": say --yes to do it.");
        await PreviewAsync(" --dry-run", 0, "", ".");
        await ExpectOutputAsync(
            $"{Replace} --yes", 0, "Imported 1 record (0 new, 1 changed) and deleted 1 key, in one transaction.",
            "imported 1 records, 0 unchanged, 1 deleted, 0 bad lines left out\n0 added, 1 changed, 1 deleted, in one transaction");
        Write("t.csv", "key,value\na,3\n,1\n,2\n,3\n,4\n");
        await ExpectOutputAsync(
            "import KS ~/t.csv", 1, "Nothing was changed. 1 record was already up to date. Skipped 4 lines that cannot be imported.",
            "imported 0 records, 1 unchanged, 4 bad lines left out");
        await ExpectErrorsAsync(
            "import KS ~/t.csv", 1, "qs: Skipped 1 more line. To list every skipped line with its reason, add --json.",
            "qs: 1 more lines are left out for reasons like these. --json names every one.");
        Write("t.csv", "key,value\nc,1\n");
        await ExpectErrorsAsync(
            $"{Replace} --max-delete 0", 2,
            "qs: This would import 1 record (1 new, 0 changed). The deletion of 1 key would be rejected.\nqs: Nothing was changed.",
            "qs: 1 keys would be set, 1 deleted, 0 are as in the file. Nothing was changed: say --yes to do it.");
        await ExpectOutputAsync(
            $"{Replace} --yes --max-delete 0", 7, "The import did not finish. It imported 1 record (1 new, 0 changed).",
            "imported 1 records, 0 unchanged, 0 bad lines left out");

        Task PreviewAsync(string option, int code, string plain, string released) => ExpectErrorsAsync(
            Replace + option, code,
            $"qs: This would import 1 record (0 new, 1 changed) and delete 1 key, in one transaction.\nqs: Nothing was changed.{plain}",
            $"qs: 1 keys would be set, 1 deleted, 0 are as in the file. Nothing was changed{released}\n"
                + "qs: that is 0 added, 1 changed, 1 deleted, in one transaction.");
    }

    [Fact]
    public async Task Plans_count_their_keys()
    {
        Write("keys/a", "1");
        await ExpectOutputAsync(
            "plan KS ~/keys", 0, "Plan *: 1 key to create. Compared with revision *.",
            "plan *: 1 create, 0 unchanged; compared with revision *");
        Write("keys/b", "2");
        await ExpectOutputAsync(
            "apply KS ~/keys", 0, "Plan *: 2 keys to create. Applied at revision *.",
            "plan *: 2 create, 0 unchanged; applied at revision *");
        await PutAsync("a");
        await ExpectOutputAsync(
            "apply KS ~/keys", 4, "Plan *: 1 key with drift, 1 key unchanged. Rejected.", "plan *: 1 drift, 1 unchanged; rejected");
    }

    [Fact]
    public async Task One_key_is_counted_in_the_singular()
    {
        await PutAsync("a");
        await ExpectOutputAsync("export KS ~/rows", 0, "Exported 1 key to *", "exported 1 records to *");
        await ExpectOutputAsync("keyspace size KS", 0, "KS\t1 key\t* bytes", "KS\t1 keys\t* bytes");
        await QsAsync("keyspace delete KS");
        await ExpectOutputAsync(
            "keyspace undelete KS", 0, "Restored 1 key to keyspace 'KS' from before the deletion at revision *.",
            "1 keys are back in keyspace KS, as before revision *");
    }

    [Fact]
    public async Task Values_and_json_are_the_same_at_a_terminal()
    {
        const string Value = "1 keys: say --yes", Json = """{"exported":1}""";
        await Node.Client.Keyspace(Name).PutAsync("a", Value, cancellation: Stop);
        await ExpectOutputAsync("get KS a", 0, Value, Value);
        await ExpectOutputAsync("export KS ~/rows --json", 0, Json, Json);
    }

    [Fact]
    public async Task Commands_for_operators_report_in_whole_sentences()
    {
        // These commands concern the whole hub, so other tests must not share it.
        await using var own = new LiveNode();
        await own.InitializeAsync();
        Target = own;
        await RunAsync("access add ada --read a", 0);
        await ExpectOutputAsync(
            "verify", 0, "Only hub-0 was read, at revision *, so there was nothing to compare.", "equal: 1 nodes at revision *");
        await ExpectOutputAsync("hub transfer --to hub-0", 0, "hub-0 is the leader.", "hub-0 leads.");
        await ExpectOutputAsync("hub move", 0, "hub-0 is the leader.", "hub-0 leads.");
        await ExpectOutputAsync("hub correct-time", 0, "The hub's time needs no correction.", "the hub's time is right");
        await RunAsync("backup ~/backup", 0);
        await ExpectOutputAsync(
            "restore ~/backup ~/first --accept-loss", 0,
            "This hub replaces the original hub, which stops accepting writes when it learns of the restore. For a test, use --copy.\n"
                + "Prepared the restore of revision * (*). To finish it, start a hub node with this data directory.",
            "This hub replaces the one that was backed up: that one takes no writes once it hears of the restore. "
                + "For a test, use --copy.\nprepared revision * (*). Start the hub node that has this data directory.");
        await ExpectOutputAsync(
            "restore ~/backup ~/second --accept-loss", 0,
            "The restore includes principal ada, with keys *", "brings back principal ada, with keys *");
    }

    private LiveNode Target { get => field ?? Node; set; }

    /// <summary>Gives each key a new value, and returns the revision.</summary>
    private async Task<Revision> PutAsync(params string[] keys)
    {
        var value = Encoding.UTF8.GetBytes($"after-{Node.Client.Session!.Value.Position.Revision}");
        var result = await Node.Client.Keyspace(Name).CommitAsync([], [.. keys.Select(key => Mutation.Put(key, value))], cancellation: Stop);
        return result.Revision;
    }

    private async Task ExpectOutputAsync(string line, int code, string plain, string released) =>
        AssertHasLines(isOutputSeen ? plain : released, (await RunAsync(line, code)).Output);

    private async Task ExpectErrorsAsync(string line, int code, string plain, string released) =>
        AssertHasLines(isOutputSeen ? released : plain, (await RunAsync(line, code)).Errors);

    private void AssertHasLines(string expected, string printed)
    {
        // The progress line of a terminal is erased without a line end.
        var pattern = Regex.Escape(expected.Replace("KS", Name)).Replace(@"\*", @"[^\n ]+");
        Assert.True(Regex.IsMatch(printed, $@"(^|\n|\e\[K){pattern}\n"), $"Expected:\n{expected}\nPrinted:\n{printed}");
    }

    private async Task<QsRun> RunAsync(string line, int expectedCode)
    {
        using var output = new MemoryStream();
        var around = new Surroundings(output, TextWriter.Null) { Width = isOutputSeen ? 120 : null, ErrorsAreSeen = !isOutputSeen };
        var (code, errors) = await Target.QsAsync(around, WordsOf(line));
        Assert.True(code == expectedCode, $"{line}: exit code {code}: {errors}");
        return new(code, output.ToArray(), errors);
    }
}

public sealed class TerminalOutputWordingTests(LiveNode node) : WordingTests(node, isOutputSeen: true);

public sealed class TerminalErrorsWordingTests(LiveNode node) : WordingTests(node, isOutputSeen: false);
