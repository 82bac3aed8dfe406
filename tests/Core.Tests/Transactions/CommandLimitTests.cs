using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

/// <summary>Goal: what is over a limit is refused before anything is written, and what is at it is valid. Method: transactions on both sides of each.</summary>
public sealed class CommandLimitTests
{
    private static readonly OperationId Id = new(new(1_700_000_000_000), 1, 2);
    private static readonly KeyspaceName Name = KeyspaceName.Parse("flags");
    private static readonly ValueId Large = new(1, 2);

    private static byte[] Write(Action<ByteWriter> write)
    {
        var writer = new ByteWriter();
        write(writer);
        return writer.ToArray();
    }

    [Fact]
    public void A_transaction_outside_the_limits_is_not_even_written()
    {
        void Refused(IReadOnlyCollection<Condition> conditions, IReadOnlyCollection<Mutation> mutations)
        {
            var writer = new ByteWriter();
            writer.WriteByte(7);
            Assert.Throws<ArgumentException>(() => CommandWriter.WriteTransaction(writer, new(1), Id, conditions, mutations));
            Assert.Equal(1, writer.Length);
        }

        var good = Mutation.Delete("a");
        Refused([], []);
        Refused([Condition.Absent("a")], []);
        Refused([], [good, Mutation.Put("a", default)]);
        Refused([], [default]);
        Refused([default], [good]);
        Refused([], [.. Enumerable.Range(0, Limits.MaxMutations + 1).Select(i => Mutation.Delete($"{i}"))]);
        Refused([.. Enumerable.Repeat(Condition.Absent("a"), Limits.MaxConditions + 1)], [good]);
        Refused([.. Enumerable.Repeat(Condition.UnchangedSince("a", new(1)), 9), .. Enumerable.Repeat(Condition.PrefixUnchangedSince("a", new(1)), 8)], [good]);
        Refused([], [.. Enumerable.Range(0, 4).Select(i => Mutation.Put($"{i}", new byte[Limits.MaxValueBytes]))]);
        Refused([], [good, Mutation.DeletePrefix("b")]);
        Refused([], [Mutation.DeletePrefix("b"), Mutation.DeletePrefix("bc")]);
        Refused([], [.. Enumerable.Range(0, Limits.MaxPrefixDeletes + 1).Select(i => Mutation.DeletePrefix($"{(char)('a' + i)}"))]);
        Refused([], [Mutation.Put("a", new byte[Limits.MaxValueBytes + 1])]);
        Assert.Throws<ArgumentException>(() => Mutation.Put("a", new byte[Limits.MaxLargeValueBytes + 1]));
        Assert.Throws<ArgumentException>(() => Mutation.Put(ValueKeys.PartOf(Large, 0), default));
        Assert.Throws<ArgumentException>(() => Mutation.Delete(ValueKeys.HeadOf(Large)));
        Assert.Throws<ArgumentException>(() => Mutation.Put("a", default, new byte[Limits.MaxMetadataBytes + 1]));
        Assert.Throws<ArgumentOutOfRangeException>(() => Condition.UnchangedSince("a", new(-1)));
        Assert.Throws<ArgumentException>(() => CommandWriter.WriteCreateKeyspace(new(), Id, Name, new() { ShardCount = 0 }));
        Assert.Throws<ArgumentException>(() => CommandWriter.WriteUpdateKeyspace(new(), Id, Name, new() { ShardCount = 1025 }));
    }

    [Fact]
    public void A_transaction_at_every_limit_is_valid()
    {
        var most = Write(writer => CommandWriter.WriteTransaction(
            writer, new(1), Id,
            [
                .. Enumerable.Repeat(Condition.UnchangedSince("a", new(1)), Limits.MaxChangeConditions),
                .. Enumerable.Repeat(Condition.Absent("a"), Limits.MaxConditions - Limits.MaxChangeConditions),
            ],
            [.. Enumerable.Range(0, Limits.MaxMutations).Select(i => Mutation.Delete($"{i}"))]));
        Assert.Null(CommandView.Validate(most));
        var prefixes = Write(writer => CommandWriter.WriteTransaction(
            writer, new(1), Id, [],
            [
                .. Enumerable.Range(0, Limits.MaxPrefixDeletes).Select(i => Mutation.DeletePrefix(new string((char)('a' + i), Limits.MaxKeyBytes))),
                .. Enumerable.Range(0, Limits.MaxMutations - Limits.MaxPrefixDeletes).Select(i => Mutation.Delete($"{i}")),
            ]));
        Assert.Null(CommandView.Validate(prefixes));
        var largest = Write(writer => CommandWriter.WriteTransaction(
            writer, new(1), Id, [],
            [
                .. Enumerable.Range(0, 3).Select(i => Mutation.Put($"{i}", new byte[Limits.MaxValueBytes], new byte[Limits.MaxMetadataBytes])),
                Mutation.Put(new string('k', Limits.MaxKeyBytes), new byte[Limits.MaxValueBytes - 6_000]),
            ]));
        Assert.Null(CommandView.Validate(largest));
    }
}
