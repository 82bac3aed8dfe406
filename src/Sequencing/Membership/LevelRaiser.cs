using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>What a hub member reports of its program.</summary>
/// <param name="SupportedLevel">The highest feature level that it can apply.</param>
internal sealed record MemberBuild(string Version, int SupportedLevel);

/// <summary>
/// On the leader: raises an old hub to <see cref="FeatureLevels.Baseline"/> (docs/internals/design/feature-levels.md). Owns one loop.
/// Invariant: the level changes only through the log, and only after every voter has reported that it can apply it.
/// </summary>
/// <param name="supportedLevel">The highest level that this member applies.</param>
internal sealed partial class LevelRaiser(
    NodeId self, int supportedLevel, NodeStore store, ISequencer sequencer, IHubMembership membership, TimeProvider time, ILogger logger)
    : IAsyncDisposable
{
    /// <summary>Short, because writes may be waiting.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);

    /// <summary>A member that restarts during an upgrade is back within this time, so a shorter wait is not reported as a failure.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly BackgroundLoop _loop = new(LoopKind.FeatureLevel, Period, time, logger);
    private volatile string? _obstacle;
    private long? _waitsSince;

    // Reading all schemas is too much work for each step.
    private (ChainHash Chain, string[] Changed)? _guards;

    /// <summary>Asks another member; the result is null if it does not respond.</summary>
    public Func<NodeId, Task<MemberBuild?>> Ask { get; set; } = static _ => Task.FromResult<MemberBuild?>(null);

    /// <summary>For people: why the last attempt has not raised the level; null if there was none.</summary>
    public string? Obstacle => _obstacle;

    public void Start() => _loop.Start(store.Loops, TimeSpan.Zero, StepAsync);

    /// <summary>Says why the hub must not be raised to a level; null if all the members can apply it.</summary>
    public static async Task<string?> FindUnableAsync(IEnumerable<NodeId> members, int level, Func<NodeId, Task<MemberBuild?>> ask)
    {
        var answers = await Task.WhenAll(members.Select(async member => (member, await ask(member).ConfigureAwait(false)))).ConfigureAwait(false);
        foreach (var (member, build) in answers)
        {
            if (build is null)
            {
                return $"Member '{member}' does not respond at its gateway port, so it is not known what its build can do. "
                    + $"Start it first. If its data or its machine is lost, run 'qs hub repair {member}' or 'qs hub remove {member}'.";
            }

            if (build.SupportedLevel < level)
            {
                return $"Member '{member}' runs version {build.Version}, which would stop. Upgrade it first.";
            }
        }

        return null;
    }

    /// <summary>Commits all steps in one entry, so a crash leaves the hub at no level in between. Returns null, or what went wrong.</summary>
    public static async Task<string?> RaiseAsync(ISequencer sequencer, int from, int to, CancellationToken cancellation)
    {
        var outcomes = await sequencer.CommitAsync([.. CommandsFor(from, to)], cancellation).ConfigureAwait(false);
        return outcomes.Where(outcome => !outcome.IsSuccess)
            .Select(outcome => outcome.Problem ?? "the leader could not commit the change").FirstOrDefault();
    }

    /// <summary>Apply raises the level by one at a time.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> CommandsFor(int from, int to)
    {
        for (var level = from + 1; level <= to; level++)
        {
            var command = new ByteWriter();
            CommandWriter.WriteRaiseFeatureLevel(command, default, level);
            yield return command.WrittenMemory;
        }
    }

    private async ValueTask<TimeSpan> StepAsync(CancellationToken cancellation)
    {
        var level = store.Progress.FeatureLevel;
        if (level >= FeatureLevels.Baseline || supportedLevel < FeatureLevels.Baseline)
        {
            return TimeSpan.MaxValue;
        }

        var isDue = level > 0 && sequencer.Leadership.IsLeader && !store.Fence.IsReplaced;
        var obstacle = _obstacle = isDue ? await TryRaiseAsync(cancellation).ConfigureAwait(false) : null;
        _waitsSince = obstacle is null ? null : _waitsSince ?? time.GetTimestamp();
        return _waitsSince is { } since && time.GetElapsedTime(since) >= Patience
            ? throw new QuicksilverException(QuicksilverErrorCode.Unavailable, obstacle!)
            : Period;
    }

    /// <summary>Returns the obstacle. Null also if the attempt was overtaken by another change, and must be repeated.</summary>
    private async Task<string?> TryRaiseAsync(CancellationToken cancellation)
    {
        // Before the lock: a silent member takes time, in which its repair must be possible.
        var asked = membership.Agreed.Members;
        var others = asked.Select(member => member.Node).Where(node => node != self);
        if (await FindUnableAsync(others, FeatureLevels.Baseline, Ask).ConfigureAwait(false) is { } unable)
        {
            return unable;
        }

        try
        {
            return await membership.AloneAsync(() => RaiseIfUnchangedAsync(asked, cancellation), cancellation).ConfigureAwait(false);
        }
        catch (InvalidOperationException) when (!sequencer.Leadership.IsLeader)
        {
            // The next leader does it.
            return null;
        }
    }

    /// <summary>Runs after a read barrier, so the members, the level and the guards are the committed ones.</summary>
    private async Task<string?> RaiseIfUnchangedAsync(IReadOnlyList<HubMember> asked, CancellationToken cancellation)
    {
        var level = store.Progress.FeatureLevel;
        if (level >= FeatureLevels.Baseline || !membership.Agreed.Members.SequenceEqual(asked))
        {
            return null;
        }

        if (level < FeatureLevels.FullSchemas && FindChangedGuards() is { } keyspaces)
        {
            return $"The schemas of these keyspaces use '$ref', and may accept more values afterwards: {keyspaces}. "
                + "Run 'qs hub upgrade' to accept that. Then run 'qs guard set' with each schema, and read its warnings.";
        }

        if (await RaiseAsync(sequencer, level, FeatureLevels.Baseline, cancellation).ConfigureAwait(false) is null)
        {
            LogRaised(level, FeatureLevels.Baseline);
        }

        return null;
    }

    private string? FindChangedGuards()
    {
        using var view = store.AcquireView();
        if (view.FindKeyspace(GuardPolicy.Keyspace) is not { } found || view.FindKeyspace(found.Id) is not { } rows)
        {
            return null;
        }

        if (_guards?.Chain != rows.Chain)
        {
            _guards = (rows.Chain, [.. PolicyRows.Read<GuardPolicy>(view, rows.Id).WithOldReferences.Order(StringComparer.Ordinal)]);
        }

        return _guards.Value.Changed is [_, ..] names ? string.Join(", ", names) : null;
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    [LoggerMessage(60, LogLevel.Information, "Raised the feature level of the hub from {From} to {To}")]
    private partial void LogRaised(int from, int to);
}
