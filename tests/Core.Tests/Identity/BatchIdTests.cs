using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

/// <summary>Goal: the batches of one change are recognised by their operation IDs, and no other write is. Method: seeded IDs.</summary>
public sealed class BatchIdTests
{
    [Fact]
    public void Batches_of_one_moment_have_different_operation_IDs_and_the_same_batch_ID()
    {
        var batch = BatchId.New();
        var ids = Enumerable.Range(0, 1_000).Select(_ => batch.Next(new(5))).ToHashSet();
        Assert.Equal(1_000, ids.Count);
        Assert.All(ids, id => Assert.Equal((batch, true), (BatchId.Of(id), id.HasLogTime)));
    }

    [Fact]
    public void A_random_operation_ID_is_of_no_batch()
    {
        var random = new Random(1);
        for (var i = 0; i < 100_000; i++)
        {
            Assert.Null(BatchId.Of(new OperationId(new(5), (ulong)random.NextInt64(), (ulong)random.NextInt64()).MarkedAsLogTime()));
        }
    }
}
