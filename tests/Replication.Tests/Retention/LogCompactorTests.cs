using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Testing;

namespace Quicksilver.Replication.Tests;

/// <summary>Goal: the change log is truncated as long as the node runs. Method: a hub's store on fake time, and downstreams that cannot be asked.</summary>
public sealed class LogCompactorTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    [Fact]
    public async Task Truncation_goes_on_after_an_unexpected_error()
    {
        using var hub = new HubStore(_directory.Sub("hub"));
        for (var i = 0; i < 20; i++)
        {
            hub.Now = hub.Now.Add(TimeSpan.FromSeconds(1));
            hub.ApplyOne(hub.Commands.Put(HubStore.Flags, "k", $"{i}"));
        }

        var time = new FakeTimeProvider();
        var asked = 0;
        await using var retainer = new LogCompactor(
            hub.Store, () => ++asked == 1 ? throw new InvalidOperationException("No list.") : [], new() { MaxAge = TimeSpan.FromSeconds(2), MinRecords = 5 }, time,
            NullLogger<LogCompactor>.Instance);
        retainer.Start();
        await Eventually.TrueAsync(
            () =>
            {
                time.Advance(new RetentionOptions().Period);
                return retainer.CutRevisions > 0;
            },
            "a log that is truncated", TestContext.Current.CancellationToken);
        Assert.True(asked > 1);
    }

    public void Dispose() => _directory.Dispose();
}
