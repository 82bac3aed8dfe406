using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>Goal: a put can keep the expiry of its key, and older members never see it. Method: entries applied to a real store.</summary>
public sealed class KeptExpiryTests : IDisposable
{
    private static readonly TimeSpan s_life = TimeSpan.FromSeconds(10);

    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;

    public KeptExpiryTests() => _hub = new(_directory.Sub("hub"));

    [Fact]
    public void The_expiry_stays_within_an_entry_and_across_entries_until_the_key_is_due()
    {
        _hub.RaiseTo(FeatureLevels.KeptExpiry);
        var end = _hub.Now.Add(s_life);
        _hub.Apply(_hub.Commands.PutFor(HubStore.Flags, "k", "1", s_life), Edit("2"));
        var expiry = ExpiryOfKey();
        _hub.Now = _hub.Now.Add(s_life / 2);
        _hub.ApplyOne(Edit("3"));

        Assert.InRange(expiry.Value - end.Value, 0, 100);
        Assert.Equal(("3", expiry), (_hub.Get("k"), ExpiryOfKey()));
        _hub.Now = expiry;
        Assert.Equal(CommitKind.ConditionFailed, _hub.ApplyOne(Edit("4")).Kind);
    }

    [Fact]
    public void The_option_alone_stays_out_of_the_log_of_a_hub_that_is_not_raised_yet()
    {
        ReadOnlyMemory<byte>[] commands = [Edit("1"), Commands.As("web", Edit("2")), _hub.Commands.Put(HubStore.Flags, "k", "v")];
        Assert.Equal(
            [CommitKind.Unavailable, CommitKind.Unavailable, null],
            FeatureGate.Judge(commands, FeatureLevels.KeptExpiry - 1, null)!.Select(outcome => outcome?.Kind));
        Assert.Null(FeatureGate.Judge(commands, FeatureLevels.KeptExpiry, null));
    }

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }

    private ReadOnlyMemory<byte> Edit(string value) =>
        _hub.Commands.Transaction(HubStore.Flags, [Mutation.Put("k", value)], options: CommandOptions.KeepExpiry);

    private LogTime ExpiryOfKey()
    {
        using var view = _hub.Store.AcquireView();
        using var row = view.Get(HubStore.Flags, "k"u8);
        return row.Row.ExpiresAt;
    }
}
