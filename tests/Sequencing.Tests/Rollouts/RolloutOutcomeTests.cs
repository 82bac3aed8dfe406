using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: a rollout can be steered when the disk is low, and no order is lost. Method: the driver, the disk gate and a real store, whose
/// free space the test sets.
/// </summary>
public sealed class RolloutOutcomeTests : ISequencer, IAsyncDisposable
{
    private const long MinFree = 100 << 20;

    private static readonly RolloutPlan Plan = new(["-", "-"], TimeSpan.Zero) { Quiet = default };

    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly Lock _gate = new();
    private readonly HubStore _hub;
    private readonly RolloutDriver _driver;
    private long _free = 10 * MinFree;
    private Action? _afterCommit;

    public RolloutOutcomeTests()
    {
        var options = StoreOptions.For(NodeId.Parse("hub-0"), () => Volatile.Read(ref _free)) with
        {
            MinFreeDiskBytes = MinFree, Time = _time,
        };
        _hub = new(_directory.Sub("hub"), options: options);
        _hub.RaiseTo(6);
        _hub.ApplyOne(_hub.Commands.Create(RolloutNames.Keyspace.Value));
        Put("flags", "large", new('x', 1 << 20));
        var numbers = 1UL << 40;
        _driver = new(_hub.Store, this, new DirectSequencer.Clock(_hub), () => ++numbers, _time, NullLogger.Instance);
    }

    Leadership ISequencer.Leadership { get; } = new(true, new(1), NodeId.Parse("hub-0"));

    private RolloutState State =>
        RolloutState.Read(Encoding.UTF8.GetBytes(Get(RolloutNames.Keyspace.Value, "flags/state") ?? "{}"))!;

    [Fact]
    public async Task Set_refuses_copies_that_do_not_fit()
    {
        SetFree(MinFree + (3 << 20));
        _driver.Start();
        var state = await OrderAsync(new(OrderKind.Set) { Plan = Plan }, state => state.IsSettled);
        Assert.Contains("3 more copies of 'flags' would take about 7 MiB", state.Refusal, StringComparison.Ordinal);
        Assert.Null(IdOf("flags.next"));
    }

    [Theory]
    [InlineData(MinFree - 1)]
    [InlineData(MinFree / 4)]
    public async Task Set_deletes_its_copies_when_the_disk_becomes_full(long left)
    {
        _afterCommit = () =>
        {
            if (IdOf("flags.ring2") is not null)
            {
                SetFree(left);
            }
        };
        _driver.Start();
        var state = await OrderAsync(new(OrderKind.Set) { Plan = Plan }, state => state.IsSettled);
        Assert.Contains("became full", state.Refusal, StringComparison.Ordinal);
        Assert.Equal((RolloutPhase.Off, null, null), (state.Phase, IdOf("flags.next"), IdOf("flags.ring2")));
    }

    [Fact]
    public async Task A_copy_that_waits_for_disk_space_takes_a_push_and_an_abort()
    {
        _driver.Start();
        await OrderAsync(new(OrderKind.Set) { Plan = Plan }, state => state.IsSettled);
        Put("flags.next", "mode", "new");
        await ReachAsync(state => state.Phase == RolloutPhase.Baking);
        var written = Put("flags.next", "switch", "off").Revision.Value;
        SetFree(MinFree - 1);
        await OrderAsync(RolloutDecisions.Skip(State), state => state.Phase == RolloutPhase.Copying);

        await OrderAsync(new(OrderKind.Push) { Keys = [new("switch"u8.ToArray(), written)] }, state => state.Push is null);
        Assert.Equal(("off", "off", null), (Get("flags", "switch"), Get("flags.ring2", "switch"), Get("flags.ring2", "mode")));
        await OrderAsync(new(OrderKind.Abort), state => state.Phase == RolloutPhase.Held);
        Assert.Equal(("off", null), (Get("flags.ring1", "switch"), Get("flags.ring1", "mode")));
    }

    [Fact]
    public void An_abort_does_not_replace_a_push_that_waits()
    {
        Assert.True(Send(new(OrderKind.Push)).IsSuccess);
        Assert.Equal(CommitKind.Overloaded, Send(new(OrderKind.Abort)).Kind);
        Assert.Contains("Push", Get(RolloutNames.Keyspace.Value, "flags/order"), StringComparison.Ordinal);
    }

    ValueTask<CommitOutcome[]> ISequencer.CommitAsync(IReadOnlyList<ReadOnlyMemory<byte>> commands, CancellationToken cancellation)
    {
        CommitOutcome[] outcomes;
        lock (_gate)
        {
            outcomes = DiskGate.Judge(commands, _hub.Store) is [{ } refusal] ? [refusal] : _hub.Apply(commands);
        }

        _afterCommit?.Invoke();
        return new(outcomes);
    }

    ValueTask<Revision?> ISequencer.ReadBarrierAsync(CancellationToken cancellation) => new(_hub.Store.Progress.Position.Revision);

    private void SetFree(long bytes)
    {
        Volatile.Write(ref _free, bytes);
        _time.Advance(TimeSpan.FromMilliseconds(300));
    }

    private CommitOutcome Send(RolloutOrder order) =>
        Put(RolloutNames.Keyspace.Value, "flags/order", Encoding.UTF8.GetString(order.ToBytes()));

    private Task<RolloutState> OrderAsync(RolloutOrder order, Func<RolloutState, bool> isDone)
    {
        var sent = Send(order).Revision.Value;
        return ReachAsync(state => state.Order == sent && isDone(state));
    }

    private async Task<RolloutState> ReachAsync(Func<RolloutState, bool> isWanted)
    {
        await Eventually.TrueAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromMilliseconds(300));
                return isWanted(State);
            },
            "a state", TestContext.Current.CancellationToken, found: () => $"{State.Phase} {State.Refusal}");
        return State;
    }

    private CommitOutcome Put(string keyspace, string key, string value)
    {
        lock (_gate)
        {
            return _hub.ApplyOne(_hub.Commands.Put(IdOf(keyspace)!.Value, key, value));
        }
    }

    private string? Get(string keyspace, string key)
    {
        using var view = _hub.Store.AcquireView();
        using var row = view.Get(IdOf(keyspace)!.Value, Key.From(key).Span);
        return row.Found ? Encoding.UTF8.GetString(row.Row.Value) : null;
    }

    private KeyspaceId? IdOf(string keyspace)
    {
        using var view = _hub.Store.AcquireView();
        return view.FindKeyspace(KeyspaceName.Parse(keyspace))?.Id;
    }

    public async ValueTask DisposeAsync()
    {
        await _driver.DisposeAsync();
        _hub.Dispose();
        _directory.Dispose();
    }
}
