using System.Text;
using System.Text.RegularExpressions;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: the log of a job has the plain sentences that the manual shows. Method: each story runs against a node, with both streams
/// redirected. In an expected text, <c>*</c> stands for one word.
/// </summary>
public sealed class WordingTests(LiveNode node) : KeyspaceStory(node)
{
    [Fact]
    public async Task Undo_counts_restored_and_deleted_keys()
    {
        await PutAsync("a", "b", "c");
        var to = await PutAsync("z");
        await ExpectErrorsAsync($"undo KS a --to {to}", 0, $"qs: There is nothing to undo since revision {to}.");
        await PutAsync("a", "bb", "d");
        await QsAsync("delete KS b");
        await ExpectErrorsAsync(
            $"undo KS --prefix b --to {to}", 2,
            $"qs: This would roll back 1 key to revision {to} and delete 1 key. Nothing was changed.\n"
                + "qs: To confirm, add --yes --if-unchanged-since *");
        await UndoAsync("d", "Deleted 1 key.");
        await UndoAsync("", $"Restored 2 keys to their values at revision {to} and deleted 1 key.");
        await PutAsync("c");
        await UndoAsync("c", $"Restored 1 key to its value at revision {to}.");

        Task UndoAsync(string prefix, string expected) => ExpectOutputAsync(
            $"undo KS {prefix} --to {to} --yes", 0, $"{expected} Committed at revision *.");
    }

    [Fact]
    public async Task Undo_does_not_claim_to_have_restored_an_expired_value()
    {
        var keyspace = Node.Client.Keyspace(Name);
        var to = (await keyspace.PutAsync("a", "old", new() { TimeToLive = TimeSpan.FromMilliseconds(1) }, Stop)).Revision;
        await Eventually.TrueAsync(async () => await KeysAsync() == "", "an expired key", Stop);
        await PutAsync("a");
        await ExpectErrorsAsync($"undo KS a --to {to}", 2, "  (the earlier value has expired, so the key will not exist)");
        await ExpectErrorsAsync($"undo KS a --to {to}", 2, "qs: This would delete 1 key. Nothing was changed.");
        await ExpectOutputAsync(
            $"undo KS a --to {to} --yes", 0,
            "Rolled back 1 key in 'KS'. Committed at revision *. 1 of them does not exist now ('a'). Values that have expired do not come back.");
        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public async Task Commands_for_a_staged_keyspace_name_its_copies()
    {
        var to = await PutAsync("a");
        await StageAsync();
        await ExpectOutputAsync("rollout discard KS", 0, "KS.next and all rings match the stable copy.");
        await ExpectOutputAsync("rollout wait KS", 0, "All rings of KS match KS.next.");
        await QsAsync("put KS.next a new");
        await ExpectOutputAsync($"undo KS.next a --to {to} --yes", 0, "Rolled back 1 key in 'KS.next'. Committed at revision *.");
    }

    [Fact]
    public async Task Previews_say_how_to_confirm()
    {
        await PutAsync("a");
        await ExpectErrorsAsync("delete KS --prefix b", 2, "qs: No key starts with 'b', so there is nothing to delete.");
        await ExpectErrorsAsync(
            "delete KS --prefix a", 2, "qs: This would delete 1 key with the prefix 'a'. Nothing was changed. To confirm, add --yes.");
        await GuardAsync("KS --not-empty", "Checked 1 stored value, and found no violation of these guards.");
        await GuardAsync("KS --valid-json", "Checked 1 stored value: 1 violates these guards. Guards apply only to new writes.");
        await GuardAsync("KS-x --not-empty", "Keyspace 'KS-x' does not exist yet.");
        await QsAsync("flag on KS sale");
        await ExpectErrorsAsync(
            $"flag copy KS sale --to {await Node.KeyspaceAsync()}", 2, "qs: Nothing was changed. To copy the flag, add --yes.");

        Task GuardAsync(string arguments, string expected) => ExpectErrorsAsync(
            $"guard set {arguments}", 2, $"qs: {expected}\nqs: Nothing was changed. To set the guards, add --yes.");
    }

    [Fact]
    public async Task Import_reports_what_it_wrote_and_what_it_skipped()
    {
        const string Replace = "import KS ~/t.csv --delete-missing";
        Write("t.csv", "key,value\na,1\nb,2\n");
        await ExpectOutputAsync("import KS ~/t.csv", 0, "Imported 2 records (2 new, 0 changed).");
        await ExpectErrorsAsync(Replace, 2, "qs: This would change nothing. 2 records were already up to date.");
        Write("t.csv", "key,value\na,3\n");
        await PreviewAsync("", 2, " To confirm, add --yes.");
        await PreviewAsync(" --dry-run", 0, "");
        await ExpectOutputAsync($"{Replace} --yes", 0, "Imported 1 record (0 new, 1 changed) and deleted 1 key, in one transaction.");
        Write("t.csv", "key,value\na,3\n,1\n,2\n,3\n,4\n");
        await ExpectOutputAsync(
            "import KS ~/t.csv --skip-bad-rows", 0,
            "Nothing was changed. 1 record was already up to date. Skipped 4 lines that cannot be imported.");
        await ExpectErrorsAsync(
            "import KS ~/t.csv --skip-bad-rows", 0, "qs: 1 more line cannot be imported. To list each with its reason, add --json.");
        Write("t.csv", "key,value\nc,1\n");
        await ExpectErrorsAsync(
            $"{Replace} --max-delete 0", 7,
            "qs: This would import 1 record (1 new, 0 changed) and delete 1 key, but it is refused.\nqs: The file lacks 1 of 1 keys, "
            + "which is more than --max-delete of 0 permits. Nothing was changed. If the file is complete, raise that limit.");
        await ExpectOutputAsync($"{Replace} --yes --max-delete 0", 7, "The import did not finish.");

        Task PreviewAsync(string option, int code, string expected) => ExpectErrorsAsync(
            Replace + option, code,
            $"qs: This would import 1 record (0 new, 1 changed) and delete 1 key, in one transaction.\nqs: Nothing was changed.{expected}");
    }

    [Fact]
    public async Task Plans_count_their_keys()
    {
        Write("keys/a", "1");
        await ExpectOutputAsync("plan KS ~/keys", 0, "Plan *: 1 key to create. Compared with revision *.");
        Write("keys/b", "2");
        await ExpectOutputAsync("apply KS ~/keys", 0, "Plan *: 2 keys to create. Applied at revision *.");
        await PutAsync("a");
        await ExpectOutputAsync("apply KS ~/keys", 4, "Plan *: 1 key with drift, 1 key unchanged. Rejected.");
    }

    [Fact]
    public async Task One_key_is_counted_in_the_singular()
    {
        await PutAsync("a");
        await ExpectOutputAsync("export KS ~/rows", 0, "Exported 1 key at revision * to *");
        await ExpectOutputAsync("keyspace size KS", 0, "KS\t1 key\t* bytes");
        await QsAsync("keyspace delete KS");
        await ExpectOutputAsync("keyspace undelete KS", 0, "Restored 1 key to keyspace 'KS' from before the deletion at revision *.");
    }

    [Fact]
    public async Task Size_of_a_keyspace_has_numbers_that_a_script_can_add()
    {
        await Node.Client.Keyspace(Name).PutAsync("a", new string('v', 1_199), cancellation: Stop);
        await ExpectOutputAsync("keyspace size KS", 0, "KS\t1 key\t1200 bytes");
    }

    [Fact]
    public async Task Commands_for_operators_report_in_whole_sentences()
    {
        // These commands concern the whole hub, so other tests must not share it.
        await using var own = new LiveNode();
        await own.InitializeAsync();
        Target = own;
        await RunAsync("access add ada --read a", 0);
        await ExpectOutputAsync("verify", 0, "Only hub-0 was read, at revision *, so there was nothing to compare.");
        await ExpectOutputAsync("hub transfer --to hub-0", 0, "hub-0 is the leader.");
        await ExpectOutputAsync("hub move", 0, "hub-0 is the leader.");
        await ExpectOutputAsync("hub correct-time", 0, "The hub's time needs no correction.");
        await RunAsync("backup ~/backup", 0);
        await ExpectOutputAsync(
            "restore ~/backup ~/first --accept-loss", 0,
            "This hub replaces the original hub, which stops accepting writes when it learns of the restore. For a test, use --copy.\n"
                + "Prepared the restore of revision * (*). To finish it, start a hub node with this data directory.");
        await ExpectOutputAsync(
            "restore ~/backup ~/second --accept-loss", 0,
            "The restore includes principal ada, with keys *");
    }

    private LiveNode Target { get => field ?? Node; set; }

    /// <summary>Gives each key a new value, and returns the revision.</summary>
    private async Task<Revision> PutAsync(params string[] keys)
    {
        var value = Encoding.UTF8.GetBytes($"after-{Node.Client.Session!.Value.Position.Revision}");
        var result = await Node.Client.Keyspace(Name).CommitAsync([], [.. keys.Select(key => Mutation.Put(key, value))], cancellation: Stop);
        return result.Revision;
    }

    private async Task ExpectOutputAsync(string line, int code, string expected) =>
        AssertHasLines(expected, (await RunAsync(line, code)).Output);

    private async Task ExpectErrorsAsync(string line, int code, string expected) =>
        AssertHasLines(expected, (await RunAsync(line, code)).Errors);

    private void AssertHasLines(string expected, string printed)
    {
        var pattern = Regex.Escape(expected.Replace("KS", Name)).Replace(@"\*", @"[^\n ]+");
        Assert.True(Regex.IsMatch(printed, $@"(^|\n){pattern}\n"), $"Expected:\n{expected}\nPrinted:\n{printed}");
    }

    private async Task<QsRun> RunAsync(string line, int expectedCode)
    {
        var run = await Target.QsAsync(WordsOf(line));
        Assert.True(run.Code == expectedCode, $"{line}: exit code {run.Code}: {run.Errors}");
        return run;
    }
}
