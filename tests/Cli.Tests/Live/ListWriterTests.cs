using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: batches say truly what they have written. Method: lists against a node, with a step of the test in each commit.</summary>
public sealed class ListWriterTests(LiveNode node) : KeyspaceStory(node)
{
    private IKeyspace Keys => Node.Client.Keyspace(Name);

    [Fact]
    public async Task A_hub_without_bulk_transactions_gets_batches_with_one_id()
    {
        HashSet<BatchId?> ids = [];
        await using var list = await ListAsync(12, new()
        {
            BatchRows = 5,
            Commit = async (conditions, mutations, options, stop) =>
            {
                if (mutations.Count > 5)
                {
                    throw new QuicksilverException(QuicksilverErrorCode.InvalidRequest, "") { Reasons = ErrorReasons.NeedsBulk };
                }

                var result = await Keys.CommitAsync(conditions, mutations, options, stop);
                ids.Add(BatchId.Of(result.OperationId));
                return result;
            },
        });
        await list.WriteAsync();
        Assert.Equal((BatchReason.OldHub, 12, 3), (list.Reason, list.Written, list.Transactions));
        Assert.NotNull(Assert.Single(ids));
    }

    [Fact]
    public async Task Nothing_is_sent_after_a_failed_condition()
    {
        await Keys.PutAsync("k07", "other", cancellation: Stop);
        await using var list = await ListAsync(20, new() { Always = BatchReason.Asked, BatchRows = 5 });
        await list.WriteAsync();
        Assert.Equal(("k07", 5), ($"{list.FailedKey}", list.Written));
        Assert.Equal("k00=v k01=v k02=v k03=v k04=v k07=other", await KeysAsync());
    }

    [Theory]
    [InlineData(WriteOutcome.NotCommitted, WriteOutcome.Committed, 0)]
    [InlineData(WriteOutcome.Unknown, WriteOutcome.Unknown, 5)]
    public async Task A_failure_after_a_batch_does_not_say_that_nothing_was_written(WriteOutcome last, WriteOutcome whole, int unknown)
    {
        await using var list = await ListAsync(20, new()
        {
            Always = BatchReason.Asked, BatchRows = 5,
            Commit = (conditions, mutations, options, stop) => mutations[0].Key == "k00"
                ? Keys.CommitAsync(conditions, mutations, options, stop)
                : throw new QuicksilverException(QuicksilverErrorCode.Unavailable, "Nothing was changed.", last),
        });
        var failure = list.Interrupted(await Assert.ThrowsAsync<QuicksilverException>(list.WriteAsync), "job", "Repeat it.");
        Assert.Equal((whole, unknown), (failure.Outcome, list.Unknown));
        Assert.Matches(@"^The job has stopped after 5 keys.* Nothing more was changed\.$", failure.Message);
    }

    private async Task<ListWriter> ListAsync(int count, ListSettings settings)
    {
        var list = new ListWriter(Keys, settings, Stop);
        for (var i = 0; i < count; i++)
        {
            await list.AddAsync(new(Mutation.Put($"k{i:d2}", "v")) { IfRevision = Revision.None });
        }

        return list;
    }
}
