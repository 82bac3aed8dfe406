using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Scenarios.Tests.Table.Callers;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests.Table;

/// <summary>Runs the cells of one state: writes their keys, enters the state, revokes a credential, makes the calls, and leaves.</summary>
/// <param name="fail">Is told of each cell whose answer breaks its rule.</param>
internal sealed class Round(TableCluster cluster, State state, IReadOnlyList<Cell> cells, Action<Cell, string> fail) : IAsyncDisposable
{
    private const string After = "after";
    private const string Recent = "recent";

    /// <summary>Refusals wait for a deadline, so many calls are in flight at a time.</summary>
    private const int MaxCalls = 24;

    /// <summary>For an answer that a busy machine delays, and for a revocation to reach a node.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>Their values are in no change log of a sharded node, which would serve them from there.</summary>
    private static readonly Operation[] s_aged =
    [
        Operation.Get, Operation.GetLarge, Operation.GetUnread, Operation.GetElsewhere, Operation.GetLinearizable, Operation.Scan,
        Operation.LoadAndFollow,
    ];

    private readonly Rows _rows = new(state, cluster.Admin);
    private readonly ConcurrentDictionary<(Node, Caller, Credential), Lazy<ICaller>> _callers = [];
    private Identity _rightful = null!;
    private Identity _revoked = null!;
    private Mark _mark = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async Task RunAsync()
    {
        var states = new States(cluster);
        await PrepareAsync();

        // A node that stays connected must learn of it in its state. The other states have no hub that takes the write, or would drop it.
        var revokesLater = state is State.Healthy or State.WarmingUp or State.Paused or State.LowOnDisk or State.HubLowOnDisk or State.Moving;
        if (!revokesLater)
        {
            await RevokeAsync();
        }

        if (Rules.IsCutOff(state))
        {
            await RunAsync(cell => Rules.Of(cell).Refusal is null, cell => cell with { State = State.Healthy }, follows: false);
        }

        await states.EnterAsync(state, () => _rows.WriteAsync(After, s_aged));
        try
        {
            await (revokesLater ? RevokeAsync() : Task.CompletedTask);
            if (state == State.Restored)
            {
                await MarkAsync();
            }

            var checking = StatusCheck.RunAsync(cluster, state, cells, _rightful, fail);

            // What the hub answers moves the caller's session past a node that does not apply, so that comes later.
            await RunAsync(cell => !cell.IsRevoked && !cell.NeedsLeader, cell => cell, Rules.Flows(state));
            await RunAsync(cell => !cell.IsRevoked && cell.NeedsLeader, cell => cell, follows: false);
            await checking;

            // Clients that were refused connect again and again until the round ends. Beside dozens, other calls would miss their deadline.
            await RunAsync(cell => cell.IsRevoked, cell => cell, follows: false);
        }
        finally
        {
            await states.LeaveAsync(state);
        }
    }

    private async Task PrepareAsync()
    {
        var name = state.ToString().ToLowerInvariant();
        (_rightful, _revoked) = (await Identity.CreateAsync(cluster, $"{name}-app"), await Identity.CreateAsync(cluster, $"{name}-old"));
        await Identity.GrantAsync(cluster, _rightful, _revoked);
        await _rows.ClearAsync();
        await _rows.WriteAsync(Rows.Before, s_aged);
        if (state != State.Empty)
        {
            await cluster.SettleAsync();
            foreach (var node in new[] { Node.Owner, Node.Edge, Node.CacheOnly })
            {
                cluster[node].Store.CutLog(cluster[node].Status.Position.Revision.Next, Stop);
            }

            // Before the next write: a sharded upstream has no snapshot for them, and its log starts here.
            await Task.WhenAll(Embedded.Select(replica => replica.FillAsync(cluster.AddressOf(Node.Hub), cluster.Admin.Session!.Value.Position)));
        }

        await MarkAsync();
    }

    private IEnumerable<EmbeddedCaller> Embedded =>
        cells.Where(cell => cell is { Caller: Caller.Embedded, Credential: Credential.Rightful }).Select(CallerOf).Distinct().Cast<EmbeddedCaller>();

    /// <summary>Notes where watches resume, and then makes the change that they and the history must deliver.</summary>
    private async Task MarkAsync()
    {
        await cluster.Admin.Keyspace(Rows.Data).PutAsync("mark", $"{state}", cancellation: Stop);
        var cursor = (await cluster.Admin.Keyspace(Rows.Data).WatchAsync(cancellation: Stop).FirstAsync(Stop)).Cursor;
        await using var consul = new ConsulCaller(cluster.AddressOf(Node.Hub), _rightful);
        _mark = new(cursor, await consul.IndexAsync("mark", Stop));
        await _rows.WriteAsync(Recent, Operation.Watch, Operation.History);
        if (state != State.Empty)
        {
            await cluster.SettleAsync();
            await Task.WhenAll(Embedded.Select(replica => replica.LevelAsync(cluster.Admin.Session!.Value.Position)));
        }
    }

    /// <summary>Uses an identity at every node, and revokes it. Returns when all refuse it, or have had enough time; the cells tell which.</summary>
    private async Task RevokeAsync()
    {
        if (state == State.Empty)
        {
            await _revoked.RevokeAsync(cluster, _rightful);
            return;
        }

        await Task.WhenAll(Enum.GetValues<Node>().Select(async node =>
        {
            await using var http = new HttpCaller(cluster.AddressOf(node), _revoked);
            await http.GetAsync(Rows.Data, "mark", Stop);
        }));
        await _revoked.RevokeAsync(cluster, _rightful);
        var start = TimeProvider.System.GetTimestamp();
        await Task.WhenAll(Enum.GetValues<Node>().Select(async node =>
        {
            await using var http = new HttpCaller(cluster.AddressOf(node), _revoked);
            await Eventually.TrueAsync(
                async () => TimeProvider.System.GetElapsedTime(start) > Patience || await http.IsRevokedAsync(Stop), $"the revocation at {node}", Stop);
        }));
    }

    private Identity IdentityOf(Cell cell)
    {
        var identity = cell.IsRevoked ? _revoked : _rightful;
        return cell.IsOutside ? identity.AsOutside(ofSeveral: cell.Credential == Credential.TokenOfSeveral) : identity;
    }

    private ICaller CallerOf(Cell cell) => _callers.GetOrAdd((cell.Node, cell.Caller, cell.Credential), _ => new(() =>
    {
        var (at, identity) = (cluster.AddressOf(cell.Node), IdentityOf(cell));
        return cell.Caller switch
        {
            Caller.SdkWithCertificate => SdkCaller.WithCertificate(at, identity),
            Caller.SdkWithCredentials => SdkCaller.WithCredentials(at, identity),
            Caller.SdkOverFrames => SdkCaller.OverFrames(at, identity),
            Caller.Http => new HttpCaller(at, identity),
            Caller.SecondStream => new HttpCaller(at, identity) { Stream = WatchHeaders.Second },
            Caller.Grpc => new GrpcCaller(at, identity),
            Caller.Consul => new ConsulCaller(at, identity),
            Caller.Ofrep => new OfrepCaller(at, identity),
            Caller.Configuration => new ConfigurationCaller(at, identity),
            Caller.LiveTable => new LiveTableCaller(at, identity),
            Caller.Embedded => new EmbeddedCaller(at, identity, cell.Node, cluster.PathOf("embedded")),
            _ => throw new ArgumentOutOfRangeException(nameof(cell)),
        };
    })).Value;

    /// <param name="judgedAs">The cell whose rule counts.</param>
    private Task RunAsync(Func<Cell, bool> isIncluded, Func<Cell, Cell> judgedAs, bool follows) => Parallel.ForEachAsync(
        cells.Where(isIncluded), new ParallelOptions { MaxDegreeOfParallelism = MaxCalls, CancellationToken = Stop },
        async (cell, _) =>
        {
            // A read before the state must not fill the cache with the key that is to stay unread.
            if (cell.Operation == Operation.GetUnread && judgedAs(cell) != cell)
            {
                return;
            }

            if (await ProblemOfAsync(cell, Rules.Of(judgedAs(cell)), follows) is { } problem)
            {
                fail(cell, judgedAs(cell) == cell ? problem : $"before the state: {problem}");
            }
        });

    /// <summary>Repeats a call only after an error that a busy machine can cause.</summary>
    private async Task<string?> ProblemOfAsync(Cell cell, Rule rule, bool follows)
    {
        for (var start = TimeProvider.System.GetTimestamp(); ;)
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(Stop);
            limit.CancelAfter(Patience);
            try
            {
                var wrong = await CallAsync(cell, follows && rule.Refusal is null, limit.Token);
                return rule.Refusal is null ? wrong : $"was served ({wrong ?? "rightly"}); expected {rule.Refusal}";
            }
            catch (QuicksilverException e) when (e.Code == rule.Refusal && e.Outcome != WriteOutcome.Unknown)
            {
                return null;
            }
            catch (QuicksilverException e) when (e.IsTransient && TimeProvider.System.GetElapsedTime(start) < Patience)
            {
                // The next attempt follows.
            }
            catch (Exception e) when (!Stop.IsCancellationRequested)
            {
                var got = e switch
                {
                    QuicksilverException refusal => $"{refusal.Code} ({refusal.Message})",
                    _ when limit.IsCancellationRequested => $"no answer ({WhereOf(e)})",
                    _ => $"{e.GetType().Name} ({e.GetBaseException().Message})",
                };
                return $"got {got}; expected {rule.Answer}";
            }
        }
    }

    /// <summary>The lines of the callers at which a call has waited.</summary>
    private static string WhereOf(Exception e) => string.Join(
        ", ", new StackTrace(e, fNeedFileInfo: true).GetFrames()
            .Where(frame => frame.GetFileName()?.EndsWith("Caller.cs", StringComparison.Ordinal) == true)
            .Select(frame => $"{Path.GetFileName(frame.GetFileName())}:{frame.GetFileLineNumber()}"));

    /// <summary>Returns what is wrong with the answer, or null.</summary>
    private async Task<string?> CallAsync(Cell cell, bool follows, CancellationToken stop)
    {
        var (caller, keyspace, prefix) = (CallerOf(cell), Rows.KeyspaceOf(cell.Caller, cell.Operation), _rows.PrefixOf(cell.Caller, cell.Operation));
        var key = prefix + Rows.Listed[0];
        switch (cell.Operation)
        {
            case Operation.GetAbsent:
                return Compare(null, await caller.GetAsync(keyspace, key, stop));
            case Operation.GetLinearizable:
                var atHub = state is State.Paused or State.LowOnDisk ? After : Rows.Before;
                return Compare(Rows.ValueOf(key, atHub), await caller.GetLinearizableAsync(keyspace, key, stop));
            case Operation.Scan:
                return Compare(prefix, await caller.ScanAsync(keyspace, prefix, stop));
            case Operation.Watch:
                return Compare(Rows.ValueOf(key, Recent), await caller.WatchAsync(keyspace, key, _mark, stop));
            case Operation.History:
                return Compare(Rows.ValueOf(key, Recent), await caller.HistoryAsync(keyspace, key, stop));
            case Operation.LoadAndFollow:
                return await FollowAsync(caller, keyspace, prefix, follows ? $"{prefix}z{cell.Node}{cell.Credential}" : null, stop);
            case Operation.GetStaged when cell.Caller == Caller.Consul:
                var served = await StagedConsulPort.GetAsync(cluster, cell.Node, IdentityOf(cell), key, stop);
                return Compare(Rows.ValueOf(key, Staging.VersionFor(cell)), served);
            case Operation.GetStaged:
                return Compare(Rows.ValueOf(key, Staging.VersionFor(cell)), await caller.GetAsync(keyspace, key, stop));
            case Operation.GetStagedLinearizable:
                return Compare(Rows.ValueOf(key, Staging.VersionFor(cell)), await caller.GetLinearizableAsync(keyspace, key, stop));
            case Operation.Write or Operation.WriteStaged:
                var own = $"{prefix}{cell.Node}.{cell.Credential}";
                await caller.PutAsync(keyspace, own, own, stop);
                return Compare(own, (await cluster.Admin.Keyspace(keyspace).GetAsync(own, ReadOptions.Linearizable, stop))?.Text);
            default:
                return Compare(Rows.ValueOf(key, Rows.Before), await caller.GetAsync(keyspace, key, stop));
        }
    }

    /// <param name="changed">The key to change after the load; null if no change can arrive.</param>
    private async Task<string?> FollowAsync(ICaller caller, string keyspace, string prefix, string? changed, CancellationToken stop)
    {
        string? version = null;
        await foreach (var rows in caller.FollowAsync(keyspace, prefix, stop))
        {
            if (Compare(prefix, rows) is var wrong && (wrong is not null || changed is null))
            {
                return wrong;
            }

            if (version is null)
            {
                version = TimeProvider.System.GetTimestamp().ToString(CultureInfo.InvariantCulture);
                await _rows.PutAsync(keyspace, [changed], version);
            }
            else if (rows.GetValueOrDefault(changed) == Rows.ValueOf(changed, version))
            {
                return null;
            }
        }

        return "ended before the change";
    }

    private static string? Compare(string prefix, IReadOnlyDictionary<string, string> rows) => Rows.Listed
        .Select(name => Compare(Rows.ValueOf(prefix + name, Rows.Before), rows.GetValueOrDefault(prefix + name)))
        .FirstOrDefault(wrong => wrong is not null);

    private static string? Compare(string? expected, string? actual) =>
        expected == actual ? null : $"got '{actual?.TrimEnd('.') ?? "not found"}' instead of '{expected?.TrimEnd('.') ?? "not found"}'";

    public async ValueTask DisposeAsync() => await Task.WhenAll(_callers.Values.Select(caller => caller.Value.DisposeAsync().AsTask()));
}
