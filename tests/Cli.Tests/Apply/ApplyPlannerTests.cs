using System.Text;
using Quicksilver.Cli.Apply;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Apply;

/// <summary>
/// Goal: each key gets the action of the table in docs/reference/apply-rules.md, and an id stands for one plan. Method: the planner alone.
/// </summary>
public sealed class ApplyPlannerTests
{
    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static Entry Stored(string value, string? owner = "us", string? applied = null, long revision = 7) =>
        new(Bytes(value),
            owner is null ? [] : new ApplyMark(owner, ApplyMark.HashOf(Bytes(applied ?? value))).ToMetadata("a note"), new(revision));

    private static ApplyPlan Plan(
        string? file, Entry? entry, bool overwrites = false, WatchCursor at = default, string owner = "us") => ApplyPlanner.Plan(
        Desired(file is null ? [] : new() { ["k"] = Bytes(file) }), new(at, entry is null ? [] : new() { ["k"] = entry }),
        new(owner, "0:files"), overwrites);

    private static DesiredKeys Desired(Dictionary<Key, byte[]> values)
    {
        var desired = new DesiredKeys(new());
        values.ToList().ForEach(pair => desired.Values.Add(pair.Key, pair.Value));
        return desired;
    }

    [Theory]
    [InlineData("a", null, null, null, "Create", "Create")]
    [InlineData("a", "a", "us", "a", "", "")]
    [InlineData("a", "a", null, null, "Mark", "Mark")]
    [InlineData("a", "a", "us", "old", "Mark", "Mark")]
    [InlineData("b", "a", "us", "a", "Update", "Update")]
    [InlineData(null, "a", "us", "a", "Delete", "Delete")]
    [InlineData(null, "a", null, null, "", "")]
    [InlineData(null, "a", "them", "a", "", "")]
    [InlineData("b", "a", "them", "a", "Conflict", "Conflict")]
    [InlineData("a", "a", "them", "a", "Conflict", "Conflict")]
    [InlineData("b", "a", null, null, "Drift", "Update")]
    [InlineData("b", "a", "us", "b", "Drift", "Update")]
    [InlineData(null, "a", "us", "old", "Drift", "Delete")]
    public void File_value_and_mark_decide_the_action(
        string? file, string? value, string? owner, string? applied, string action, string overwritten)
    {
        var entry = value is null ? null : Stored(value, owner, applied);
        Assert.Equal(action, $"{Plan(file, entry).Steps.SingleOrDefault()?.Action}");
        Assert.Equal(overwritten, $"{Plan(file, entry, overwrites: true).Steps.SingleOrDefault()?.Action}");
    }

    [Fact]
    public void Row_of_an_inventory_has_its_golden_bytes()
    {
        var price = new AppliedKey(AppliedKey.ValueOf(ApplyMark.HashOf("20"u8)), "5:shop.json");
        List<KeyValuePair<ulong, AppliedKey>> items =
            [new(Inventory.HashOf("prod/price"), price), new(2, new(0, "5:other.json")), new(3, price)];
        Golden.Check("inventory-key", InventoryRows.KeyOf("shop-repo", 7, "prod/"u8).Span);
        Assert.Equal(items, InventoryRow.Read(Golden.Check("inventory-row-1", InventoryRow.Write(items).Span)));
    }

    [Fact]
    public void Expiry_and_metadata_of_another_writer_are_drift()
    {
        Assert.Equal(1, Plan("a", Stored("a") with { ExpiresAt = DateTimeOffset.UnixEpoch }).Count(ApplyAction.Drift));
        Assert.Equal(1, Plan("a", Stored("a") with { Metadata = Bytes("qs-apply is not a mark") }).Count(ApplyAction.Drift));
    }

    [Fact]
    public void Each_write_has_the_revision_that_was_read_and_deletes_come_last()
    {
        var stored = new StoredKeys(default, new() { ["a"] = Stored("1"), ["b"] = Stored("1", revision: 8) });
        var plan = ApplyPlanner.Plan(Desired(new() { ["b"] = Bytes("2"), ["c"] = Bytes("2") }), stored, new("us", "0:files"), false);
        Assert.Equal(
            [("b", true, 8), ("c", true, 0), ("a", false, 7)],
            plan.ToChanges("").Select(change => ($"{change.Key}", change.IsPut, (int)change.IfRevision!.Value.Value)));
    }

    [Fact]
    public void Id_depends_on_what_is_written_and_where_but_not_on_the_revision_that_was_read()
    {
        var id = Plan("b", Stored("a")).Id;
        Assert.Equal(id, Plan("b", Stored("a"), at: new() { Position = new() { Revision = new(99) } }).Id);
        string[] ids =
        [
            id, Plan("c", Stored("a")).Id, Plan("", Stored("a")).Id, Plan(null, Stored("a")).Id, Plan("b", Stored("a", revision: 8)).Id,
            Plan("b", Stored("a", "them"), owner: "them").Id, Plan("b", Stored("a"), at: new() { Keyspace = new(3) }).Id,
            Plan("b", Stored("a"), at: new() { Cluster = new(1, 2) }).Id,
            Plan("b", Stored("a"), at: new() { Position = new() { History = new(1, 2) } }).Id,
        ];
        Assert.Distinct(ids);
    }
}
