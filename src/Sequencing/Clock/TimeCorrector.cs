using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <param name="By">How far the hub's time is set back; zero if it is right, or with a refusal.</param>
internal readonly record struct TimeVerdict(TimeSpan By, string? Refusal = null)
{
    /// <summary>
    /// The caller's clock is a second witness. A correction to clocks that are behind would be a jump ahead when they are set right.
    /// </summary>
    /// <param name="members">Null if the clocks of no majority agree.</param>
    public static TimeVerdict Of((LogTime Wall, TimeSpan Skew)? members, LogTime caller)
    {
        if (members is not var (wall, skew))
        {
            return Refused("The clocks of the hub members disagree, or too few members answer. Set the clocks, and check 'qs status'.");
        }

        if (TimeSpan.FromMilliseconds(wall.Value - caller.Value) is var apart && ClockSkew.IsTooLarge(apart))
        {
            return Refused(
                $"The clocks of the hub members are {ClockSkew.Describe(apart)} the clock of this machine. Set the wrong ones first.");
        }

        return !ClockSkew.IsTooLarge(skew) ? default
            : skew < TimeSpan.Zero ? Refused($"The hub's time is {ClockSkew.Describe(skew)} its clocks. It catches up by itself.")
            : new(skew);
    }

    private static TimeVerdict Refused(string why) => new(TimeSpan.Zero, why);
}

/// <summary>On the leader: sets the hub's time back to the clocks of its members, by adding to the <see cref="TimeCorrections"/>.</summary>
internal sealed class TimeCorrector(NodeStore store, HubLogClock clock, ClockWatch clocks, RolloutWriter writer)
{
    /// <summary>To be called after a read barrier. If it throws, the outcome is unknown; it may be repeated.</summary>
    public async Task<TimeVerdict> CorrectAsync(LogTime caller, CancellationToken cancellation)
    {
        // Order matters: if an earlier attempt is applied after this read, the condition fails, and the skew is not subtracted twice.
        var (corrections, unchanged) = Read();
        var isAgreed = await clocks.CheckAsync().ConfigureAwait(false);
        var measured = clock.Measure();
        var verdict = TimeVerdict.Of(isAgreed ? measured : null, caller);
        if (verdict.By == TimeSpan.Zero)
        {
            return verdict;
        }

        if (FindKeyspace() is null)
        {
            await writer.CreateAsync(RolloutNames.Keyspace.Value, KeyspaceSettings.Default, cancellation).ConfigureAwait(false);
        }

        var put = Mutation.Put(TimeCorrections.RowKey, Encoding.ASCII.GetBytes(corrections.With(measured.Wall, verdict.By).Text!));
        await writer.CommitAsync(FindKeyspace().GetValueOrDefault(), [unchanged], [put], cancellation).ConfigureAwait(false);
        clock.TakeCorrections();
        return verdict;
    }

    private KeyspaceId? FindKeyspace()
    {
        using var view = store.AcquireView();
        return view.FindKeyspace(RolloutNames.Keyspace)?.Id;
    }

    private (TimeCorrections Corrections, Condition Unchanged) Read()
    {
        using var view = store.AcquireView();
        var key = Key.From(TimeCorrections.RowKey);
        if (view.Corrections.IsEmpty)
        {
            return (TimeCorrections.None, Condition.Absent(key));
        }

        using var row = view.Get(view.FindKeyspace(RolloutNames.Keyspace)!.Id, key.Span);
        return (view.Corrections, Condition.RevisionIs(key, row.Row.Revision));
    }
}
