using System.Text.Json.Nodes;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: an undo of a staged keyspace goes back to what the stable copy served, and its history says what became of each version.
/// Method: a change of four kinds of keys meets each outcome on a node. The keyspace is frozen unless the test lets a change move.
/// </summary>
public sealed class StagedUndoTests(LiveNode node) : KeyspaceStory(node)
{
    private const string Old = "changed=old gone=old large=old", Tried = "changed=tried large=tried new=tried";

    private static readonly string[] s_keys = ["changed", "gone", "large", "new"];

    private IKeyspace Next => Node.Client.Keyspace($"{Name}.next");

    /// <summary>What happens to the change, its mark after that, and its mark when a later change has passed.</summary>
    public static TheoryData<string, string, string> Outcomes => new()
    {
        { "waits", "pending", "neverServed" }, { "bakes", "pending", "takenBack" }, { "is aborted", "takenBack", "takenBack" },
        { "is discarded", "neverServed", "neverServed" }, { "is pushed", "served", "served" }, { "passes", "served", "served" },
    };

    [Theory]
    [MemberData(nameof(Outcomes))]
    public async Task Undo_restores_a_change_only_if_it_was_served(string outcome, string mark, string finalMark)
    {
        await BeginAsync();
        var written = await WriteAsync("tried", without: "gone");
        await (outcome switch
        {
            "bakes" => BakeAsync(),
            "is aborted" => AbortAsync(),
            "is discarded" => QsAsync("rollout discard KS"),
            "is pushed" => QsAsync($"rollout push KS {string.Join(' ', s_keys)}"),
            "passes" => PassAsync(),
            _ => Task.CompletedTask,
        });
        var (revision, time) = await NowAsync();
        await AssertMarksAsync(written, mark);

        await WriteAsync("later");
        await PassAsync();
        await AssertMarksAsync(written, finalMark);

        var served = mark == "served" ? Tried : Old;
        foreach (var to in new[] { written, revision })
        {
            await Next.History.UndoAsync(await Next.History.PlanUndoAsync("", to, Stop), cancellation: Stop);
            Assert.Equal(served, await ValuesAsync(".next"));
            await WriteAsync("later");
        }

        await QsAsync($"undo KS  --to {time} --now --yes");
        Assert.Equal((served, served, served), (await ValuesAsync(".next"), await ValuesAsync(".ring1"), await ValuesAsync(".stable")));
    }

    [Fact]
    public async Task A_list_that_was_served_is_read_and_comes_back_at_one_revision()
    {
        const int Rows = Limits.MaxMutations + 1;
        async Task<Revision> ServeAsync(string value)
        {
            var rows = Enumerable.Range(0, Rows).Select(i => Mutation.Put($"row/{i:00000}", System.Text.Encoding.UTF8.GetBytes(value)));
            var written = await Next.CommitAsync([], [.. rows], cancellation: Stop);
            await QsAsync("rollout wait KS");
            return written.Revision;
        }

        await BeginAsync();
        await QsAsync("rollout set KS --freeze false --bake 0s --timed");
        var good = await ServeAsync("good");
        await ServeAsync("bad");
        await QsAsync("rollout set KS --freeze");
        var earlier = Lines(await QsAsync($"scan KS.next --prefix row/ --at {good} --json"));
        Assert.Equal(Rows, earlier.Count(row => $"{row["value"]}" == "good"));

        await QsAsync($"undo KS.next row/ --to {good} --yes");
        var undone = await Next.ScanAsync(new() { Prefix = "row/"u8.ToArray(), Read = ReadOptions.Linearizable }, Stop).ToListAsync(Stop);
        var versions = undone.GroupBy(row => (row.Entry.Text, row.Entry.Revision), (by, rows) => (by.Text, rows.Count()));
        Assert.Equal(("good", Rows), Assert.Single(versions));
    }

    [Fact]
    public async Task Undo_of_a_correction_to_a_time_of_the_hold_does_not_push_the_rejected_change()
    {
        await BeginAsync();
        await WriteAsync("tried", without: "gone");
        await AbortAsync();
        var (_, time) = await NowAsync();
        await WriteAsync("later");
        await PassAsync();

        var shown = await QsAsync($"undo KS  --to {time} --now", ExitCodes.Usage);
        await QsAsync($"undo KS  --to {time} --now --yes");
        Assert.Equal((Old, Old), (await ValuesAsync(".ring1"), await ValuesAsync(".stable")));
        Assert.Contains("'changed' would change:\n  - later\n  + old\n", shown.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Undo_during_a_hold_reverts_the_rejected_change_and_reads_of_the_past_still_show_it()
    {
        await BeginAsync();
        await WriteAsync("tried", without: "gone");
        await AbortAsync();
        var (revision, time) = await NowAsync();
        Assert.EndsWith("\tput\ttried\t(taken back)\n", (await QsAsync("history KS changed --limit 1")).Output, StringComparison.Ordinal);

        await QsAsync($"undo KS.next  --to {time} --yes");
        Assert.Equal(Old, await ValuesAsync(".next"));
        Assert.Equal("changed\nlarge\nnew\n", (await QsAsync($"scan KS.next --at {revision} --keys-only")).Output);
        Assert.Equal("tried\n", (await QsAsync($"get KS.next changed --at {revision}")).Output);
        Assert.Equal("old\n", (await QsAsync($"get KS changed --at {revision}")).Output);
    }

    [Fact]
    public async Task A_value_that_passes_at_its_second_attempt_was_not_served_at_the_first_or_before_it_passed()
    {
        await BeginAsync();
        var first = await WriteAsync("tried", without: "gone");
        await AbortAsync();
        await QsAsync("rollout discard KS");
        var second = await WriteAsync("tried", without: "gone");
        var time = (await Next.History.ListAsync("new", Stop).FirstAsync(Stop)).CommittedAt;
        await PassAsync();
        await AssertMarksAsync(first, "takenBack");
        await AssertMarksAsync(second, "served");

        Assert.Equal("", (await QsAsync($"undo KS.next  --to {second}")).Output);
        await QsAsync($"undo KS.next  --to {time:O} --yes");
        Assert.Equal(Old, await ValuesAsync(".next"));

        await QsAsync("rollout discard KS");
        await QsAsync("rollout off KS");
        Assert.DoesNotContain("rollout", (await QsAsync("history KS changed --json")).Output, StringComparison.Ordinal);
        await QsAsync($"undo KS  --to {first} --yes");
        Assert.Equal(Old, await ValuesAsync(""));
    }

    [Fact]
    public async Task A_lease_that_the_hub_has_only_written_again_is_not_undone()
    {
        await QsAsync("put KS lease held --ttl 1h");
        await BeginAsync();
        var (_, time) = await NowAsync();
        await QsAsync("rollout push KS lease");
        Assert.Equal("", (await QsAsync($"undo KS.next  --to {time}")).Output);
    }

    [Fact]
    public async Task Preview_shows_both_values_in_few_short_lines_without_control_characters()
    {
        var keys = Node.Client.Keyspace(Name);
        await keys.PutAsync("a", "20", cancellation: Stop);
        await keys.PutAsync("binary", new byte[] { 0xff, 0, 1 }, cancellation: Stop);
        await keys.PutAsync("large", new byte[Limits.MaxValueBytes + 1], cancellation: Stop);
        var (revision, _) = await NowAsync();
        await keys.PutAsync("a", "500", cancellation: Stop);
        await keys.DeleteAsync("binary", cancellation: Stop);
        await keys.PutAsync("large", "small", cancellation: Stop);
        var lines = Enumerable.Repeat($"\u009b2J{new string('x', 1_000)}", 100);
        await keys.PutAsync("new\u001b", string.Join('\n', lines), cancellation: Stop);

        var shown = (await QsAsync($"undo KS  --to {revision}", ExitCodes.Usage)).Errors;
        Assert.StartsWith(
            "qs: 'a' would change:\n  - 500\n  + 20\nqs: 'binary' would change:\n  + (3 bytes, not shown)\n"
            + "qs: 'large' would change:\n  - small\n  + (1048577 bytes, not shown)\n",
            shown, StringComparison.Ordinal);
        Assert.InRange(shown.Length, 0, 8_000);
        Assert.DoesNotContain(shown, character => char.IsControl(character) && character is not ('\n' or '\t'));

        var steps = Lines(await QsAsync($"undo KS  --to {revision} --json", ExitCodes.Usage));
        Assert.Equal(("500", "20", "/wAB"), ($"{steps[0]["before"]}", $"{steps[0]["after"]}", $"{steps[1]["after_base64"]}"));
        Assert.Equal(Limits.MaxValueBytes + 1, (int)steps[2]["afterLength"]!);
    }

    private static JsonNode[] Lines(QsRun run) => [.. run.Output.TrimEnd().Split('\n').Select(line => JsonNode.Parse(line)!)];

    private async Task BeginAsync()
    {
        await WriteAsync("old", without: "new", copy: "");
        await QsAsync("rollout set KS --ring hub --bake 1h --quiet 0 --freeze");
    }

    /// <summary>Returns the revision of the last write.</summary>
    private async Task<Revision> WriteAsync(string value, string? without = null, string copy = ".next")
    {
        var (keys, last) = (Node.Client.Keyspace(Name + copy), Revision.None);
        foreach (var key in s_keys)
        {
            var text = key == "large" ? value.PadRight(Limits.MaxValueBytes + 1) : value;
            var write = key == without ? keys.DeleteAsync(key, cancellation: Stop) : keys.PutAsync(key, text, cancellation: Stop);
            last = (await write).Revision;
        }

        return last;
    }

    private async Task<string> ValuesAsync(string copy) => string.Join(
        ' ', (await KeysAsync(copy)).Split(' ', StringSplitOptions.RemoveEmptyEntries));

    /// <summary>A revision that is not a write to the keyspace, and its time.</summary>
    private async Task<(Revision Revision, string Time)> NowAsync()
    {
        var other = Node.Client.Keyspace(await Node.KeyspaceAsync());
        await other.PutAsync("k", "", cancellation: Stop);
        var version = await other.History.ListAsync("k", Stop).FirstAsync(Stop);
        return (version.Revision, $"{version.CommittedAt:O}");
    }

    private async Task BakeAsync()
    {
        await QsAsync("rollout set KS --freeze false");
        if ((await new RolloutClient(Node.Client).ReadAsync(Name, ReadOptions.Linearizable, Stop)).Reason is not null)
        {
            await QsAsync("rollout resume KS");
        }

        await Eventually.TrueAsync(async () => await ValuesAsync(".ring1") == await ValuesAsync(".next"), "the change in the ring", Stop);
        await QsAsync("rollout set KS --freeze");
    }

    private async Task AbortAsync()
    {
        await BakeAsync();
        await QsAsync("rollout abort KS");
    }

    private async Task PassAsync()
    {
        await BakeAsync();
        await QsAsync("rollout set KS --freeze false");
        await QsAsync("rollout next KS --skip-bake");
        await QsAsync("rollout set KS --freeze");
    }

    /// <summary>Checks the version that each key had at a revision, as <c>qs</c> and HTTP show it. HTTP reads a later page.</summary>
    private async Task AssertMarksAsync(Revision at, string mark)
    {
        using var http = new HttpClient();
        foreach (var key in s_keys)
        {
            var page = await http.GetStringAsync(new Uri($"{Node.Url}/v1/{Name}.next/{key}?history&limit=1&before={at.Next}"), Stop);
            Assert.Equal((key, mark), (key, $"{JsonNode.Parse(page)!["versions"]![0]!["rollout"]}"));
        }

        var versions = Lines(await QsAsync("history KS changed --json"));
        Assert.Equal(mark, $"{versions.First(version => (long)version["revision"]! <= at.Value)["rollout"]}");
        Assert.Equal("served", $"{versions[^1]["rollout"]}");
    }
}
