using System.Text.Json;
using System.Text.Json.Serialization;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>Goal: typed values round-trip, and an update takes effect at most once. Method: the client over a real store; the test writes between its read and its write.</summary>
public sealed class JsonValueTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;
    private readonly SteeredNode _node;
    private readonly IKeyspace _flags;

    public JsonValueTests()
    {
        _hub = new(_directory.Sub("hub"));
        _node = new(_hub.Store) { OnCommit = commands => _hub.Apply(commands) };
        _flags = _node.Connect().Keyspace("flags");
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }

    private void Store(string key, string value) => _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, key, value));

    [Fact]
    public async Task A_value_comes_back_with_its_revision_by_reflection_and_by_generated_code()
    {
        Assert.Null(await _flags.GetJsonAsync<Quota>("k", cancellation: Stop));
        var put = await _flags.PutJsonAsync("k", new Quota(5), cancellation: Stop);
        Assert.Equal("""{"maxItems":5}""", _hub.Get("k"));
        Assert.Equal(new JsonEntry<Quota>(new(5), put.Revision), await _flags.GetJsonAsync<Quota>("k", cancellation: Stop));

        await _flags.PutJsonAsync("k", new(6), QuotaJson.Default.Quota, cancellation: Stop);
        Assert.Equal("""{"MaxItems":6}""", _hub.Get("k"));
        Store("k", "\uFEFF{\"MaxItems\":7}\r\n");
        Assert.Equal(new(7), (await _flags.GetJsonAsync("k", QuotaJson.Default.Quota, cancellation: Stop))!.Value);
    }

    [Theory]
    [InlineData("truehunter2")]
    [InlineData("""{"maxItems":"hunter2"}""")]
    [InlineData("")]
    public async Task A_value_of_another_form_is_reported_without_its_text_and_not_overwritten(string value)
    {
        Store("k", value);
        var e = await Assert.ThrowsAsync<JsonException>(async () => await _flags.UpdateJsonAsync<Quota>("k", _ => new(1), cancellation: Stop));
        Assert.Contains("key 'k' at revision 2", e.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", e.ToString(), StringComparison.Ordinal);
        Assert.Equal(value, _hub.Get("k"));
    }

    [Fact]
    public async Task An_update_starts_again_after_a_conflict_and_keeps_metadata()
    {
        var seen = new List<int>();
        int AddOne(int old)
        {
            seen.Add(old);
            if (seen.Count < 3)
            {
                _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, [Mutation.Put("k", System.Text.Encoding.UTF8.GetBytes($"{seen.Count}0"), "owner"u8.ToArray())]));
            }

            return old + 1;
        }

        var updated = await _flags.UpdateJsonAsync<int>("k", AddOne, cancellation: Stop);
        Assert.Equal([0, 10, 20], seen);
        var entry = (await _flags.GetAsync("k", cancellation: Stop))!;
        Assert.Equal((21, entry.Revision, "21", 5), (updated.Value, updated.Revision, entry.Text, entry.Metadata.Length));
    }

    [Fact]
    public async Task An_update_that_always_conflicts_ends_with_nothing_changed()
    {
        var attempts = 0;
        int Lose(int old)
        {
            Store("k", $"{++attempts}");
            return -1;
        }

        var hasty = _node.Connect(time: new ShortPauses()).Keyspace("flags");
        var e = await Assert.ThrowsAsync<QuicksilverException>(async () => await hasty.UpdateJsonAsync<int>("k", Lose, cancellation: Stop));
        Assert.Equal((QuicksilverErrorCode.Overloaded, WriteOutcome.NotCommitted, "32"), (e.Code, e.Outcome, _hub.Get("k")));
        await Assert.ThrowsAsync<ArgumentException>(async () => await _flags.UpdateJsonAsync<int>("k", Lose, new() { IfAbsent = true }, Stop));
    }

    [Fact]
    public async Task An_update_of_unknown_outcome_is_not_repeated()
    {
        var attempts = 0;
        _node.OnCommit = commands =>
        {
            _hub.Apply(commands);
            throw new TimeoutException("The answer is lost.");
        };
        var e = await Assert.ThrowsAsync<QuicksilverException>(
            async () => await _flags.UpdateJsonAsync<int>("k", old => old + ++attempts, new() { Deadline = TimeSpan.FromSeconds(1) }, Stop));
        Assert.Equal((WriteOutcome.Unknown, 1, "1"), (e.Outcome, attempts, _hub.Get("k")));
    }

    /// <summary>Skips the pauses after conflicts, which are shorter than the deadline of a call.</summary>
    private sealed class ShortPauses : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime > TimeSpan.Zero && dueTime.TotalSeconds < 2.1 ? TimeSpan.Zero : dueTime, period);
    }
}

internal sealed record Quota(int MaxItems);

[JsonSerializable(typeof(Quota))]
internal sealed partial class QuotaJson : JsonSerializerContext;
