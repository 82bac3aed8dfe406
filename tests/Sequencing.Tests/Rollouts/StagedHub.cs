using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// A hub's store that stages <c>flags</c> with the real driver and sweeper. They run in turns, and the test moves the time.
/// </summary>
internal sealed class StagedHub : IAsyncDisposable
{
    private static readonly string[] s_copies = ["flags.next", "flags.ring1", "flags.ring2", "flags"];

    private readonly TempDirectory _directory = new();
    private readonly ExpirySweeper _sweeper;
    private ulong _numbers = 1UL << 40;

    public StagedHub(int level = EntryApplier.SupportedFeatureLevel)
    {
        Hub = new(_directory.Sub("hub"));
        Hub.JudgePrincipals();
        Hub.RaiseTo(level);
        Hub.ApplyOne(Hub.Commands.Create(RolloutNames.Keyspace.Value));
        Sequencer = new(Hub);
        _sweeper = new(
            Hub.Store, Sequencer, new DirectSequencer.Clock(Hub), () => ++_numbers, TimeProvider.System,
            NullLogger<ExpirySweeper>.Instance);
    }

    public HubStore Hub { get; }

    public DirectSequencer Sequencer { get; }

    public RolloutState State => Hub.Get("flags/state", IdOf(RolloutNames.Keyspace.Value)) is { } row
        ? RolloutState.Read(Encoding.UTF8.GetBytes(row))!
        : RolloutState.None;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>Writes as a rollout does, to make what the leader of an earlier release has left.</summary>
    public void Step(string keyspace, Mutation mutation) => Assert.True(
        Hub.ApplyOne(Hub.Commands.Transaction(IdOf(keyspace)!.Value, [mutation], options: CommandOptions.RolloutStep)).IsSuccess);

    public KeyspaceId? IdOf(string keyspace)
    {
        using var view = Hub.Store.AcquireView();
        return view.FindKeyspace(KeyspaceName.Parse(keyspace))?.Id;
    }

    /// <summary>The values in the writers' keyspace, the rings and the stable copy, as far as these exist; - for none.</summary>
    public string ValuesOf(string key) =>
        string.Join(' ', s_copies.Select(IdOf).OfType<KeyspaceId>().Select(id => Hub.Get(key, id) ?? "-"));

    /// <summary>Writes as a writer does, staged or not.</summary>
    public Revision Put(string key, string value, int? seconds = null) => Commit(
        IdOf("flags.next") ?? HubStore.Flags,
        Mutation.Put(key, Encoding.UTF8.GetBytes(value), timeToLive: seconds is { } life ? TimeSpan.FromSeconds(life) : null));

    public CommitOutcome TryCommit(string keyspace, Mutation mutation) => TryCommit(IdOf(keyspace)!.Value, mutation);

    private CommitOutcome TryCommit(KeyspaceId keyspace, Mutation mutation)
    {
        var command = new ByteWriter();
        CommandWriter.WriteTransaction(command, keyspace, new(Hub.Now, ++_numbers, 0), [], [mutation], default);
        return Hub.ApplyOne(command.WrittenMemory);
    }

    private Revision Commit(KeyspaceId keyspace, Mutation mutation)
    {
        var outcome = TryCommit(keyspace, mutation);
        Assert.True(outcome.IsSuccess, $"{outcome}");
        return outcome.Revision;
    }

    public Task StageAsync(params string[] rings) =>
        OrderAsync(
            new RolloutOrder(OrderKind.Set) { Plan = new(rings is [] ? ["eu", "us"] : rings, TimeSpan.FromDays(1)) { Quiet = default } });

    public Task OrderAsync(OrderKind kind) => OrderAsync(new RolloutOrder(kind) { Step = State.Steps is [.., var step] ? step : null });

    public async Task OrderAsync(RolloutOrder order)
    {
        var sent = Commit(IdOf(RolloutNames.Keyspace.Value)!.Value, Mutation.Put("flags/order", order.ToBytes()));
        await DriveAsync(state => state.Order == sent.Value);
        Assert.Null(State.Refusal);
    }

    /// <summary>Lets what was written enter the first ring.</summary>
    public Task BakeAsync() => DriveAsync(state => state.Phase == RolloutPhase.Baking);

    public async Task RollOutAsync()
    {
        await BakeAsync();
        await OrderAsync(RolloutDecisions.Skip(State));
        await OrderAsync(RolloutDecisions.Skip(State));
    }

    public async Task DriveAsync(Func<RolloutState, bool> until)
    {
        var time = new FakeTimeProvider();
        await using var driver = new RolloutDriver(
            Hub.Store, Sequencer, new DirectSequencer.Clock(Hub), () => ++_numbers, time, NullLogger.Instance);
        driver.Observe = static _ => Task.FromResult<IReadOnlyList<RegionEvidence>>([]);
        driver.Start();
        await Eventually.TrueAsync(
            () =>
            {
                time.Advance(TimeSpan.FromSeconds(1));
                return State is { IsSettled: true } state && until(state);
            },
            "the state", Stop, found: () => State);
    }

    public async Task PassAsync(double seconds)
    {
        Hub.Now = Hub.Now.Add(TimeSpan.FromSeconds(seconds));
        for (var rounds = 0; await _sweeper.SweepOnceAsync(Stop); rounds++)
        {
            Assert.True(rounds < 100, "The sweep does not end.");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _sweeper.DisposeAsync();
        Hub.Dispose();
        _directory.Dispose();
    }
}
