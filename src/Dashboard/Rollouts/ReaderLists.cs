using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// Which instance uses which revision, as <c>qs readers</c>: <c>GET /api/readers/KEYSPACE</c> and <c>/api/receipt/KEYSPACE</c>.
/// A census asks every node, so there is one at a time, and its viewers share it. Safe for concurrent use.
/// </summary>
internal sealed class ReaderLists(ClusterClients clients, KeyspaceSummaries summaries, TimeProvider time) : IDisposable, IRoutes
{
    public IEnumerable<Route> Routes =>
    [
        Route.Json("/api/readers/{keyspace}", AdminOperation.SeeCluster, c => GetAsync(KeyspaceName.Parse(c.First), c.Cancellation)),
        Route.Json("/api/receipt/{keyspace}", AdminOperation.Connect, c => GetReceiptAsync(c.Context, KeyspaceName.Parse(c.First))),
    ];

    private const int MaxInstances = 500;
    private const int MaxNotAsked = 20;
    private const int MaxKept = 32;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(2);

    private readonly SemaphoreSlim _gate = new(1);
    private readonly List<(KeyspaceName Keyspace, long Began, long At, ReaderCensus Census)> _kept = [];

    public async Task<object> GetAsync(KeyspaceName keyspace, CancellationToken cancellation) =>
        Describe(await TakeAsync(keyspace, since: long.MinValue, cancellation).ConfigureAwait(false));

    /// <summary>For all who have the keyspace. Only those who steer its rollouts get the names of instances and nodes.</summary>
    private async Task<object> GetReceiptAsync(HttpContext context, KeyspaceName keyspace)
    {
        var client = await clients.OpenAsync(context, null, writes: 0).ConfigureAwait(false);
        var summary = await summaries.GetAsync(context, client, keyspace).ConfigureAwait(false);

        // An earlier census may not know the change yet, and would confirm the one before it.
        var census = await TakeAsync(keyspace, time.GetTimestamp(), context.RequestAborted).ConfigureAwait(false);
        var goals = ParseGoals(context.Request.Query["goals"].ToString());
        var receipt = ReaderReceipt.Of(census, context.Request.Query["key"], goals, time.GetUtcNow());
        return new
        {
            Goals = receipt.Goals is null ? null
                : string.Join(',', receipt.Goals.Select(goal => $"{goal.Key}:{goal.Value.Revision}:{goal.Value.WrittenAt.ToUnixTimeSeconds()}")),
            receipt.IsComplete, Summary = receipt.Summary(keyspace),
            Details = receipt.Details().Take(summary.MaySteer ? MaxNotAsked : 0).ToList(),
        };
    }

    private static Dictionary<KeyspaceName, ReceiptGoal>? ParseGoals(string text)
    {
        Dictionary<KeyspaceName, ReceiptGoal> goals = [];
        foreach (var goal in text.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            if (goal.Split(':') is not [var name, var number, var written] || !KeyspaceName.TryParse(name, out var copy)
                || !long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
                || !uint.TryParse(written, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds))
            {
                throw new BadRequestException("'goals' must be those of an earlier answer.");
            }

            goals[copy] = new(new(revision), DateTimeOffset.FromUnixTimeSeconds(seconds));
        }

        return goals.Count == 0 ? null : goals;
    }

    private async Task<ReaderCensus> TakeAsync(KeyspaceName keyspace, long since, CancellationToken cancellation)
    {
        await _gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            _kept.RemoveAll(kept => time.GetElapsedTime(kept.At) > MaxAge || (kept.Keyspace == keyspace && kept.Began <= since));
            if (_kept.Find(kept => kept.Keyspace == keyspace).Census is { } known)
            {
                return known;
            }

            var began = time.GetTimestamp();
            var census = await ReaderCensus.TakeAsync(clients.Connection, keyspace, ConnectTimeout, cancellation).ConfigureAwait(false);
            if (_kept.Count < MaxKept)
            {
                _kept.Add((keyspace, began, time.GetTimestamp(), census));
            }

            return census;
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>The counts are of all instances. The list has those first that are not healthy, and then those that lag.</summary>
    private static object Describe(ReaderCensus census) => new
    {
        Counts = census.Instances.GroupBy(one => one.Keyspace.Value).Select(readers => new
        {
            Keyspace = readers.Key,
            All = readers.Count(),
            Healthy = readers.Count(one => one.Health == ReaderHealth.Healthy),
            Current = readers.Count(one => one.IsCurrent),
        }).ToList(),
        Instances = census.Instances.OrderBy(RankOf).Take(MaxInstances).Select(one => new
        {
            Region = one.Region.Value,
            one.Name,
            one.Principal,
            Keyspace = one.Keyspace.Value,
            Revision = one.Revision.Value,
            one.IsCurrent,
            Health = JsonNamingPolicy.CamelCase.ConvertName($"{one.Health}"),
            one.Problem,
            Age = one.Age.TotalSeconds,
        }).ToList(),
        NotAsked = census.NotAsked.Take(MaxNotAsked).Select(node => $"{node.Address}: {node.Why}").ToList(),
        NotAskedCount = census.NotAsked.Count,
    };

    private static (bool, bool) RankOf(ReaderInstance one) => (one.Health == ReaderHealth.Healthy, one.IsCurrent);

    public void Dispose() => _gate.Dispose();
}
