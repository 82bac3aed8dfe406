using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: a value that kills an application stays in the first ring, and is taken back within a minute. Method: processes with the
/// configuration package and its default periods, which kill themselves without a last report; a harmless value is the control.
/// </summary>
public sealed class CrashingReaderTests
{
    private const int BakeSeconds = 15;

    private static readonly TimeSpan Goal = TimeSpan.FromSeconds(60);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task A_value_that_crashes_an_application_never_reaches_the_second_ring()
    {
        await using var cluster = new DevelopmentProcess();
        await cluster.StartAsync(Stop);
        await using var admin = cluster.Connect("hub", Eventually.Deadline);
        await using var first = cluster.Connect("eu", Eventually.Deadline);
        await using var second = cluster.Connect("us", Eventually.Deadline);
        var rollouts = new RolloutOperator(admin, cluster.Gateway("hub"));
        await Task.WhenAll(CrashAsync("at-once", 0), CrashAsync("late", BakeSeconds - 1), PassAsync("harmless"));

        async Task<ChildProcess> StartAsync(string keyspace)
        {
            await admin.Catalog.CreateAsync(keyspace, cancellation: Stop);
            await admin.Keyspace(keyspace).PutAsync("Title", "old", cancellation: Stop);
            await rollouts.QsAsync($"rollout set {keyspace} --ring eu --ring us --bake {BakeSeconds} --quiet 0");
            await rollouts.ReachAsync(keyspace, "Idle 0");
            await first.Catalog.FindAsync(keyspace, ReadOptions.AtLeast(admin.Session!.Value.Position), Stop);
            var application = ChildProcess.Start("SteadyWriter", "SteadyWriter", ["--fragile", $"{cluster.Http("eu")}", keyspace]);
            await application.WaitForOutputAsync("title old", Stop).WaitAsync(Eventually.Deadline, Stop);
            await Eventually.TrueAsync(
                async () => (await rollouts.QsAsync($"readers {keyspace} --json")).Contains("\"healthy\"", StringComparison.Ordinal),
                "the first report", Stop);
            return application;
        }

        async Task CrashAsync(string keyspace, int seconds)
        {
            await using var application = await StartAsync(keyspace);
            var start = TimeProvider.System.GetTimestamp();
            var after = Encoding.UTF8.GetBytes($"{seconds}");
            Mutation[] change = [Mutation.Put("Title", "bad"u8.ToArray()), Mutation.Put("CrashAfter", after)];
            var written = await admin.Keyspace($"{keyspace}.next").CommitAsync([], change, cancellation: Stop);
            Assert.Equal(128 + 9, await application.WaitAsync(Stop, Goal));
            var held = await rollouts.ReachAsync(keyspace, "Held 0");
            var now = ReadOptions.AtLeast(admin.Session!.Value.Position);
            Assert.Null(await first.Keyspace(keyspace).GetAsync("CrashAfter", now, Stop));
            var took = TimeProvider.System.GetElapsedTime(start);
            TestContext.Current.TestOutputHelper!.WriteLine($"{keyspace}: gone after {took.TotalSeconds:0.0} s, because {held["reason"]}");
            Assert.InRange(took, TimeSpan.Zero, Goal);
            Assert.Contains("has stopped reporting", (string)held["reason"]!, StringComparison.Ordinal);

            // A value that had been there and was taken back would have a later revision.
            Assert.True((await second.Keyspace(keyspace).GetAsync("Title", now, Stop))!.Revision < written.Revision);
        }

        async Task PassAsync(string keyspace)
        {
            await using var application = await StartAsync(keyspace);
            var start = TimeProvider.System.GetTimestamp();
            await admin.Keyspace($"{keyspace}.next").PutAsync("Title", "new", cancellation: Stop);
            await rollouts.ReachAsync(keyspace, "Baking 2");
            var took = TimeProvider.System.GetElapsedTime(start);
            TestContext.Current.TestOutputHelper!.WriteLine($"{keyspace}: in ring 2 after {took.TotalSeconds:0.0} s");
            Assert.True(took.TotalSeconds >= BakeSeconds);
            Assert.Equal("new", (await second.Keyspace(keyspace).GetAsync("Title", ReadOptions.Linearizable, Stop))!.Text);
            Assert.Contains("title new", application.Output, StringComparison.Ordinal);
        }
    }
}
