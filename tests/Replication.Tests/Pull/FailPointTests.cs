using System.Runtime.CompilerServices;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// Goal: a replica that dies between any two steps of applying, copying or putting the copy in place goes on from what it had, and ends equal
/// to its source. Method: it crashes at a place that is drawn, again and again on the same directory, and after each crash a life without a
/// fault must end equal; a crash is a copy of the directory at that moment, in the long test a process that kills itself.
/// </summary>
public sealed class FailPointTests : IDisposable
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;

    public FailPointTests()
    {
        _hub = new(_directory.Sub("hub"));
        _hub.ApplyOne(_hub.Commands.Create("routes"));
    }

    private string Replica => _directory.Sub("replica");

    private string Partial => _directory.Sub("partial");

    [Fact]
    public Task A_replica_that_crashes_at_any_fail_point_goes_on_and_ends_equal_to_its_source() => CrashAsync(new CopiedReplica(), FailPoint.All.Length, 20261125);

    [Fact(Explicit = true)]
    public Task A_replica_killed_at_many_places_ends_equal_each_time() => CrashAsync(new KilledReplica(_directory.Sub("hub")), Soak.Rounds(400), 20261126);

    /// <param name="crashes">At least; with as many as there are fail points, until there was one at each.</param>
    private async Task CrashAsync(ICrashingReplica replica, int crashes, int seed, [CallerMemberName] string test = "")
    {
        var replay = $"Replay: dotnet run -c Release --project tests/Replication.Tests -- -explicit on -method '*.{test}'";
        var random = new Random(seed);
        var hit = new Dictionary<string, int>();
        var all = crashes < FailPoint.All.Length ? 0 : FailPoint.All.Length;
        for (var round = 0; hit.Values.Sum() < crashes || hit.Values.Count(times => times > 0) < all; round++)
        {
            // One that passes its place less often than was drawn, or takes another way, is no crash.
            Assert.True(round < 2 * (crashes + FailPoint.All.Length), $"Seed {seed}: after {round} rounds there were crashes at {string.Join(", ", hit)}. {replay}");
            var point = FailPoint.All[round % FailPoint.All.Length];
            if (point.StartsWith("add", StringComparison.Ordinal))
            {
                hit[point] = hit.GetValueOrDefault(point) + await AddAsync(replica, random, point, hit.ContainsKey(point), $"{replay}\nRound {round} of seed {seed}, crash at {point}");
                continue;
            }

            var isCopy = !point.StartsWith("commit", StringComparison.Ordinal) || (hit.GetValueOrDefault(point) > 0 && random.Next(4) == 0);
            Write(random, isCopy);
            if (isCopy && random.Next(2) == 0 && Directory.Exists(Replica))
            {
                Directory.Delete(Replica, recursive: true);
            }

            var count = point switch
            {
                FailPoint.SnapshotBlock => random.Next(1, 20),
                FailPoint.SnapshotFile or FailPoint.SnapshotSaved or FailPoint.InstallIngested => random.Next(1, 4),
                _ when point.StartsWith("commit", StringComparison.Ordinal) && !isCopy => random.Next(1, 8),
                _ => 1,
            };
            var why = $"{replay}\nRound {round} of seed {seed}, crash at {point}, hit {count}";
            var life = await replica.LiveAsync(_hub, Replica, "*", Stop, point, count);
            Assert.True(life.Wrong is null, $"{why}: {life.Wrong}");
            hit[point] = hit.GetValueOrDefault(point) + (life.Crashed ? 1 : 0);

            life = await replica.LiveAsync(_hub, Replica, "*", Stop);
            Assert.True(life.Wrong is null, $"{why}: after it, {life.Wrong}");
        }

        TestContext.Current.TestOutputHelper?.WriteLine(string.Join(", ", hit.OrderBy(pair => pair.Key).Select(pair => $"{pair.Key} {pair.Value}")));
    }

    /// <summary>A replica of one keyspace that is to hold another as well crashes on the way there.</summary>
    private async Task<int> AddAsync(ICrashingReplica replica, Random random, string point, bool cut, string why)
    {
        Write(random, cut: false);
        var life = await replica.LiveAsync(_hub, Partial, random.Next(2) == 0 ? "flags" : "rou*", Stop);
        Assert.True(life.Wrong is null, $"{why}: before it, {life.Wrong}");

        // Behind a cut log it begins anew with all that it wants.
        Write(random, cut && random.Next(4) == 0);
        var all = random.Next(2) == 0 ? "flags,routes" : "*";
        life = await replica.LiveAsync(_hub, Partial, all, Stop, point, point == FailPoint.AddIngested ? random.Next(1, 3) : 1);
        Assert.True(life.Wrong is null, $"{why}: {life.Wrong}");
        var crashes = life.Crashed ? 1 : 0;
        Write(random, cut: false);
        life = await replica.LiveAsync(_hub, Partial, random.Next(3) == 0 ? "flags" : all, Stop);
        Assert.True(life.Wrong is null, $"{why}: after it, {life.Wrong}");
        return crashes;
    }

    /// <summary>More at the hub; for a copy, so that the replica is behind the log that is left.</summary>
    private void Write(Random random, bool cut)
    {
        var first = _hub.Store.Progress.Position.Revision.Value;
        _hub.Now = _hub.Store.Progress.LogTime.Add(TimeSpan.FromSeconds(1));
        _hub.Commands.IssuedAt = _hub.Now;
        for (var i = 0; i < 120; i++)
        {
            var keyspace = new KeyspaceId((uint)random.Next(1, 3));
            Assert.NotEqual(CommitKind.Expired, _hub.ApplyOne(random.Next(5) == 0
                ? _hub.Commands.Delete(keyspace, $"k{random.Next(200)}")
                : _hub.Commands.Put(keyspace, $"k{random.Next(200)}", new((char)random.Next('a', 'z'), random.Next(300)))).Kind);
        }

        if (cut)
        {
            _hub.Store.CutLog(new(random.NextInt64(first + 2, _hub.Store.Progress.Position.Revision.Value + 2)), Stop);
        }
    }

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }
}
