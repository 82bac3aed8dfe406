using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Storage.Tests;

/// <summary>
/// Goal: stubs and shard tables keep their bytes for ever, bad ones are refused, and only what the design allows becomes a stub. Method: golden files, changed
/// rows, and the map of a node that owns nothing.
/// </summary>
public sealed class StubTests
{
    private static readonly NodeId A = NodeId.Parse("eu-a"), B = NodeId.Parse("eu-b"), Edge = NodeId.Parse("eu-edge");
    private static readonly ShardLayout All = new(Subscription.All, [[A, B], [B, A]]);

    private static byte[] Write(Action<ByteWriter> write)
    {
        var writer = new ByteWriter();
        write(writer);
        return writer.ToArray();
    }

    private static ShardLayout Only(string pattern) => new(Subscription.TryCreate([pattern], out var keyspaces, out _) ? keyspaces : throw new FormatException(), [[A]], isCacheOnly: true);

    [Fact]
    public void The_bytes_of_a_stub_are_those_of_the_golden_file_and_it_gives_no_value()
    {
        var value = Encoding.ASCII.GetBytes(new string('v', 100));
        var whole = Write(writer => DataRow.Write(writer, new(7), new(9), "meta"u8, value));
        var golden = Golden.Check("data-row-stub", Write(writer => DataRow.Parse(whole).ToStub().WriteTo(writer)));
        var row = DataRow.Parse(golden);
        Assert.Equal((true, 7, 9, Stub.Of(value), golden.Length), (row.IsStub, row.Revision.Value, row.ExpiresAt.Value, row.Stub, row.SizeBytes));
        Assert.Equal(whole, Write(writer => DataRow.Parse(golden).WithValue(value).WriteTo(writer)));
        Assert.Throws<InvalidOperationException>(() => DataRow.Parse(golden).Value.Length);

        byte[][] corrupted = [golden[..^1], [.. golden, 0], [golden[0], (byte)(golden[1] | 4), .. golden[2..]], [.. golden[..^12], 0xff, 0xff, 0xff, 0xff, .. golden[^8..]]];
        Assert.All(corrupted, bytes => Assert.Equal(StorageFault.Corrupt, Assert.Throws<StorageException>(() => DataRow.Parse(bytes).IsStub).Fault));
    }

    [Fact]
    public void The_progress_of_a_store_with_stubs_has_version_5()
    {
        var progress = new StoreProgress { Cluster = new(1, 2), Position = new(LogId.Main, new(3, 4), new(5)), Chain = new(6, 7), Oldest = new(4), OldestChain = new(8, 9), HasStubs = true };
        var golden = Golden.Check("progress-stubs", Write(progress.Write));
        Assert.Equal((5, progress), (golden[0], StoreProgress.Read(golden)));
        progress = progress with { Subscription = Only("flags").Keyspaces };
        Assert.Equal(progress, StoreProgress.Read(Write(progress.Write)));
    }

    [Fact]
    public void The_bytes_of_a_shard_table_are_those_of_the_golden_file()
    {
        var golden = Golden.Check("shard-table", new ShardTable(All, Only("route-*")).ToBytes());
        Assert.True(ShardTable.TryParse(golden, out var table, out _));
        Assert.Equal(golden, table.ToBytes());
        Assert.True(ShardTable.TryParse(new ShardTable(ShardLayout.Unsharded, All).ToBytes(), out table, out _));
        Assert.Equal((0, 2), (table.Current.ShardCount, table.Next!.ShardCount));
    }

    [Theory]
    [InlineData("{", "", "not JSON")]
    [InlineData("\"current\"", "\"other\"", "not JSON")]
    [InlineData("false", "0", "not JSON")]
    [InlineData("\"eu-b\"", "7", "not JSON")]
    [InlineData(":1,", ":1e99,", "not JSON")]
    [InlineData(":1,", ":2,", "version 2")]
    [InlineData("\"eu-b\"", "null", "invalid name")]
    [InlineData("eu-b", "eu/b", "invalid name")]
    [InlineData("eu-b", "eu-a", "different owners")]
    [InlineData("[[", "[[],[", "different owners")]
    [InlineData("*", "a b", "a b")]
    public void A_changed_row_is_not_a_shard_table(string part, string replacement, string expected)
    {
        var row = Encoding.UTF8.GetString(new ShardTable(All).ToBytes()).Replace(part, replacement, StringComparison.Ordinal);
        Assert.False(ShardTable.TryParse(Encoding.UTF8.GetBytes(row), out _, out var problem));
        Assert.Contains(expected, problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Short_values_references_heads_and_the_keyspaces_of_the_system_are_never_stubs()
    {
        static bool IsStub(ShardTable table, string keyspace = "flags", uint id = 1, Key? key = null, int bytes = 65, bool isReference = false, NodeId? node = null) =>
            new ShardMap(table, node ?? Edge, new(1)).In(new(id), KeyspaceName.Parse(keyspace), Model.RolloutPolicy.Empty)
                .WantsStub((key ?? Key.From("k")).Span, bytes, isReference);

        var table = new ShardTable(All);
        Assert.True(IsStub(table));
        Assert.True(IsStub(table, key: ValueKeys.PartOf(default, 0)));
        Assert.False(IsStub(table, bytes: 64));
        Assert.False(IsStub(table, isReference: true));
        Assert.False(IsStub(table, key: ValueKeys.HeadOf(default)));
        Assert.False(IsStub(table, id: KeyspaceId.Catalog.Value));
        Assert.False(IsStub(table, ShardTable.Keyspace.Value));
        Assert.False(IsStub(table, node: A));

        // During a move, what either layout keeps.
        Assert.False(IsStub(new(All, new(Subscription.All, [[Edge]]))));
        Assert.False(IsStub(new(All, Only("route-*"))));
        Assert.False(IsStub(new(Only("route-*"), All)));
        Assert.False(IsStub(new(ShardLayout.Unsharded, All)));
        Assert.True(IsStub(new(Only("flags")), node: A));
    }
}
