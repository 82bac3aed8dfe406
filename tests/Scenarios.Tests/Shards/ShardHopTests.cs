using System.Security.Cryptography;
using System.Text;
using Quicksilver.Processes.Tests;
using Quicksilver.Model;
using Quicksilver.Testing;
using Quicksilver.Testing.Checkers;
using static Quicksilver.Scenarios.Tests.ShardedCluster;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a session never reads a wrong or older value, nor that a key is absent which exists. Method: sessions hop between the hub, the owners and an edge whose
/// cache is too small, while nodes stop, shards move and change logs are truncated; <see cref="SessionGuarantees"/> checks every answer.
/// </summary>
[Collection(Sharded.Name)]
public sealed class ShardHopTests(ShardedCluster sharded)
{
    private const int KeyCount = 200, ValueBytes = 8_000;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => sharded.Cluster;

    [Fact(Explicit = true)]
    public Task Sessions_keep_their_guarantees_through_many_stops_and_moves() => RunAsync("s-hops-soak", RandomNumberGenerator.GetInt32(1 << 30), Soak.Rounds(20));

    private async Task RunAsync(string keyspace, int seed, int rounds)
    {
        await sharded.HealAsync();
        var checker = new SessionGuarantees();
        Assert.Empty(checker.Check(await FillAsync(keyspace)));

        // While its node is down, a client uses the edge or the hub.
        string[] all = [.. Region, "hub"];
        var clients = new[] { all, all }
            .Select(places => places.ToDictionary(node => node, node => sharded.Connect([.. new[] { node, Edge, "hub" }.Distinct()]))).ToList();
        var sessions = clients.Select((own, i) => new HoppingSession(seed + i, own, keyspace, KeyCount) { MinValueBytes = ValueBytes }).ToList();
        clients.ForEach(own => own.Values.First().Session = sharded.Hub.Session);
        var (random, reads) = (new Random(seed), 0);

        async Task UnderLoadAsync(Func<Task> fault)
        {
            var faulting = fault();
            await Task.WhenAll(sessions.Select(async session =>
            {
                do
                {
                    await session.RunAsync(25, () => Interlocked.Increment(ref reads), Stop);
                }
                while (!faulting.IsCompleted);
            }).Append(faulting));
            var violations = checker.Check([.. sessions.SelectMany(session => session.TakeSteps())]);
            Assert.True(violations.Count == 0, $"Seed {seed}: {string.Join('\n', violations.Take(5))}");
        }

        try
        {
            for (var round = 0; round < rounds; round++)
            {
                // The last layout is one that other tests can use.
                var isLast = round == rounds - 1;
                var victim = isLast ? "eu-1" : Region[random.Next(Region.Length)];
                string[] owners = isLast ? ["eu-2", "eu-1", "eu"] : [.. Region.OrderBy(_ => random.Next()).Take(random.Next(2, Region.Length + 1))];
                var isLeftBehind = !isLast && random.Next(3) == 0;
                await UnderLoadAsync(() => Cluster.StopAsync(victim));
                await UnderLoadAsync(() => isLeftBehind ? sharded.AgeAsync() : Task.CompletedTask);
                await UnderLoadAsync(async () =>
                {
                    await Cluster.StartAsync(victim, Stop);
                    await sharded.MoveAsync(LayoutOf(owners));
                    await sharded.AgeAsync();
                });
            }

            await Eventually.TrueAsync(
                async () =>
                {
                    await UnderLoadAsync(() => Task.CompletedTask);
                    return !Directory.Exists(Path.Combine(Cluster[Edge].Store.Path, "cache", "1")) && Cluster[Edge].Status.Shards!.CacheBytes > 0;
                },
                "an edge that has evicted values", Stop);
            Assert.InRange(Cluster[Edge].Status.Shards!.CacheBytes, 1, CacheBytes);
            Assert.All(Region, node => Assert.Equal(0, sharded.CountsOf(node).Mismatches));
            TestContext.Current.SendDiagnosticMessage($"Seed {seed}: {reads} reads, {sessions.Sum(session => session.Hops)} hops, {sessions.Sum(session => session.Refused)} retries.");
        }
        finally
        {
            await Task.WhenAll(clients.SelectMany(own => own.Values).Select(client => client.DisposeAsync().AsTask()));
        }
    }

    private async Task<SessionStep[]> FillAsync(string keyspace)
    {
        var rows = Enumerable.Range(0, KeyCount).Select(i => (Key: $"k{i}", Value: $"old {i}".PadRight(ValueBytes, '.'))).ToList();
        await sharded.Hub.Catalog.CreateAsync(keyspace, cancellation: Stop);
        var put = await sharded.Hub.Keyspace(keyspace).CommitAsync([], [.. rows.Select(row => Mutation.Put(row.Key, Encoding.UTF8.GetBytes(row.Value)))], cancellation: Stop);
        await sharded.AgeAsync();

        // Each in a session of its own, because they share one revision.
        return [.. rows.Select((row, i) => new SessionStep(-1 - i, "hub", SessionStepKind.Put, row.Key, row.Value, put.Revision))];
    }
}
