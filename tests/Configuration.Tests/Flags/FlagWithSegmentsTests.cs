namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: commands refuse to part a flag from its segments. Method: each command of <c>qs</c> that can, at a real node.
/// </summary>
[Collection(FlagNode.Name)]
public sealed class FlagWithSegmentsTests(Node node)
{
    private const string InUse = "'segments/paying' is used by the flag 'reports'";
    private const string Missing = "'reports' targets the segment 'paying', which does not exist";

    private static int s_keyspaces;

    /// <summary>It has the flag and its segment. The keyspace with <c>-2</c> behind its name has neither.</summary>
    private readonly string _keyspace = $"together-{Interlocked.Increment(ref s_keyspaces)}";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("delete KS segments/paying", InUse)]
    [InlineData("delete KS --prefix segments/", InUse)]
    [InlineData("delete KS --prefix s --open-prefix --yes", InUse)]
    [InlineData("flag delete KS segments/paying", InUse)]
    [InlineData("undo KS segments/ --to START", InUse)]
    [InlineData("undo KS segments/paying --to START --yes", InUse)]
    [InlineData("put KS-2 reports --file DIR/reports", Missing)]
    [InlineData("plan KS-2 DIR --owner team", Missing)]
    [InlineData("apply KS-2 DIR --owner team", Missing)]
    [InlineData("flag target KS-2 reports --segment paying", Missing)]
    [InlineData("flag variant KS-2 reports green --segment paying", Missing)]
    [InlineData("flag target KS reports --segment payng --exclude", "Did you mean 'paying'?")]
    public async Task A_command_that_would_part_them_changes_nothing(string line, string expected)
    {
        await PrepareAsync();
        var start = (await node.Keyspace(_keyspace).GetAsync("other", cancellation: Stop))!.Revision;
        var before = await QsAsync("scan KS") + await QsAsync("scan KS-2");

        Assert.Contains(expected, await QsAsync(line.Replace("START", $"{start}"), 2), StringComparison.Ordinal);
        Assert.Equal(before, await QsAsync("scan KS") + await QsAsync("scan KS-2"));
    }

    [Fact]
    public async Task A_flag_that_lacks_its_segment_can_be_edited_and_switched_off_but_not_copied_or_restored()
    {
        await PrepareAsync();
        var parted = await node.Keyspace(_keyspace).DeleteAsync("segments/paying", cancellation: Stop);

        await QsAsync("flag off KS reports");
        await QsAsync("flag percent KS reports 5");
        await QsAsync("put KS reports --file DIR/reports");
        Assert.Contains(Missing, await QsAsync("flag copy KS reports --to KS-2 --yes", 2), StringComparison.Ordinal);
        await QsAsync("flag delete KS reports");
        Assert.Contains(Missing, await QsAsync($"undo KS reports --to {parted.Revision} --yes", 2), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_folder_can_be_deleted_unless_a_flag_outside_of_it_needs_its_segment()
    {
        await PrepareAsync();
        await QsAsync("flag segment KS base/segments/staff --where role=admin");
        await QsAsync("flag segment KS prod/segments/paying --where plan=team");
        await QsAsync("flag target KS prod/pay --segment staff");

        Assert.Contains("used by the flag 'prod/pay'", await QsAsync("delete KS --prefix base/ --yes", 2), StringComparison.Ordinal);
        await QsAsync("delete KS --prefix prod/ --yes");
        await QsAsync("delete KS --prefix base/ --yes");
    }

    [Theory]
    [InlineData("flag delete KS segments/paying --force", 0, InUse)]
    [InlineData("flag segment KS paying --where plan=team", 0, "It is used by the flag 'reports'")]
    [InlineData("export KS --prefix reports", 0, "'reports' without its segment 'segments/paying'")]
    [InlineData("import KS DIR.ndjson --delete-missing", 2, InUse)]
    [InlineData("import KS DIR.ndjson --delete-missing --yes", 0, InUse)]
    [InlineData("import KS-2 DIR.ndjson", 0, Missing)]
    public async Task A_command_that_parts_them_names_the_flag(string line, int exitCode, string expected)
    {
        await PrepareAsync();
        Assert.Contains(expected, await QsAsync(line, exitCode), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_apply_deletes_a_segment_only_if_no_flag_stays_behind()
    {
        await PrepareAsync();
        var segments = Directory.CreateDirectory(node.PathOf($"{_keyspace}/segments"));
        await File.WriteAllTextAsync(Path.Combine(segments.FullName, "paying"), await QsAsync("get KS segments/paying"), Stop);
        Assert.DoesNotContain("warning", await QsAsync("apply KS-2 DIR --owner team"), StringComparison.Ordinal);
        segments.Delete(recursive: true);
        Assert.Contains(InUse, await QsAsync("apply KS-2 DIR --owner team", 2), StringComparison.Ordinal);
        await File.WriteAllTextAsync(node.PathOf($"{_keyspace}/reports"), "on", Stop);
        Assert.DoesNotContain("warning", await QsAsync("apply KS-2 DIR --owner team"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_push_refuses_to_leave_a_segment_behind_and_a_copy_pushes_both()
    {
        await PrepareAsync();
        await QsAsync("rollout set KS-2 --ring hub --bake 1h");
        await QsAsync("flag copy KS reports --to KS-2.next --yes");
        Assert.Contains(Missing, await QsAsync("rollout push KS-2 reports", 2), StringComparison.Ordinal);
        await QsAsync("flag copy KS reports --to KS-2 --yes --now");
        Assert.StartsWith("on", await QsAsync("flag eval KS-2 reports --attribute plan=pro"), StringComparison.Ordinal);

        await QsAsync("flag delete KS-2.next reports");
        Assert.Contains(InUse, await QsAsync("delete KS-2 segments/paying --now", 2), StringComparison.Ordinal);
        await QsAsync("delete KS-2.next segments/paying");
        Assert.Contains(InUse, await QsAsync("rollout push KS-2 segments/paying", 2), StringComparison.Ordinal);
        await QsAsync("rollout push KS-2 segments/paying reports");
    }

    [Fact]
    public async Task A_copy_shows_its_differences_and_then_writes_one_transaction()
    {
        await PrepareAsync();
        await QsAsync("flag segment KS-2 paying --where plan=team");
        await QsAsync("flag target KS-2 other --segment paying --exact");
        var target = node.Keyspace($"{_keyspace}-2");

        Assert.Matches(
            "(?s)create.reports.*update.segments/paying.*before: .*plan is team.*after: .*plan is pro.*who has the flag 'other'",
            await QsAsync("flag copy KS reports --to KS-2", 2));
        Assert.Null(await target.GetAsync("reports", cancellation: Stop));
        await QsAsync("flag copy KS reports --to KS-2 --yes --force");
        Assert.Single((await target.GetManyAsync(["reports", "segments/paying"], cancellation: Stop)).DistinctBy(entry => entry!.Revision));
        Assert.Contains("no difference", await QsAsync("flag copy KS reports --to KS-2"), StringComparison.Ordinal);

        await QsAsync("flag delete KS reports");
        Assert.DoesNotContain("warning", await QsAsync("flag delete KS segments/paying"), StringComparison.Ordinal);
        await QsAsync("flag delete KS reports", 3);
    }

    [Fact]
    public async Task A_copy_brings_the_segment_of_another_prefix_and_an_import_names_the_flags_of_a_segment_that_it_replaces()
    {
        await PrepareAsync();
        await QsAsync("flag segment KS base/segments/staff --where role=[admin,owner]");
        await QsAsync("flag target KS prod/pay --segment staff");
        await QsAsync("flag copy KS prod/pay --to KS-2 --yes");
        Assert.StartsWith(
            "on", await QsAsync("flag eval KS-2 pay --prefix base/ --prefix prod/ --attribute role=admin"), StringComparison.Ordinal);

        await QsAsync("flag segment KS-2 paying --where plan!=free --or-missing");
        Assert.EndsWith("No flag uses these segments: segments/paying\n", await QsAsync("flag list KS-2"), StringComparison.Ordinal);
        await QsAsync("export KS-2 DIR.segments --prefix segments/");
        Assert.Contains("also changes who has the flag 'reports'", await QsAsync("import KS DIR.segments"), StringComparison.Ordinal);
        Assert.Contains("add --or-missing", await QsAsync("flag segment KS paying --where plan!=trial", 2), StringComparison.Ordinal);
    }

    private async Task PrepareAsync()
    {
        await node.PutAsync(_keyspace, ("other", "on"));
        await node.PutAsync($"{_keyspace}-2", ("other", "on"));
        await QsAsync("flag segment KS paying --where plan=pro");
        await QsAsync("flag target KS reports --segment paying");
        await QsAsync("export KS DIR.ndjson --prefix reports");
        Directory.CreateDirectory(node.PathOf(_keyspace));
        await File.WriteAllTextAsync(node.PathOf($"{_keyspace}/reports"), await QsAsync("get KS reports"), Stop);
    }

    private async Task<string> QsAsync(string line, int expected = 0)
    {
        var (code, output, errors) = await node.RunQsAsync(
            [.. line.Replace("KS", _keyspace).Split(' ').Select(word => word.Replace("DIR", node.PathOf(_keyspace)))]);
        Assert.True(code == expected, $"{line}: {code} {output}{errors}");
        return output + errors;
    }
}
