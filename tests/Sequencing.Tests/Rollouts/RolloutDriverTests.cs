using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>Goal: a keyspace whose steps keep failing fails the loop, beside which they run. Method: a commit that throws.</summary>
public sealed class RolloutDriverTests
{
    [Fact]
    public async Task Steps_that_keep_failing_are_a_failure_of_the_loop_until_one_works()
    {
        using var directory = new TempDirectory();
        using var hub = new HubStore(directory.Sub("hub"));
        using var log = new LogLines();
        hub.RaiseTo(FeatureLevels.Rollouts);
        Assert.True(hub.ApplyOne(hub.Commands.Create(RolloutNames.Keyspace.Value)).IsSuccess);
        var order = Mutation.Put("flags" + RolloutNames.OrderSuffix, new RolloutOrder(OrderKind.Resume).ToBytes());
        Assert.True(hub.ApplyOne(hub.Commands.Transaction(new KeyspaceId(2), [order])).IsSuccess);

        var (time, numbers) = (new FakeTimeProvider(), 0UL);
        var sequencer = new DirectSequencer(hub) { Before = () => throw new InvalidOperationException("No commit.") };
        await using var driver = new RolloutDriver(hub.Store, sequencer, new DirectSequencer.Clock(hub), () => ++numbers, time, log);
        driver.Start();
        await LoggedAsync("The background task 'rollouts' failed");
        sequencer.Before = null;
        await LoggedAsync("The background task 'rollouts' works again");

        Task LoggedAsync(string text) => Eventually.TrueAsync(
            () =>
            {
                time.Advance(TimeSpan.FromSeconds(2));
                return log.Has(text);
            },
            text, TestContext.Current.CancellationToken, found: () => string.Join('\n', log.Lines.Distinct()));
    }
}
