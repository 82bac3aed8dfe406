using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>One key of a <see cref="FlagCopy"/>.</summary>
/// <param name="Before">What the target has, which is the condition of the copy; null for no key.</param>
/// <param name="After">The source's entry, under the target's key.</param>
internal sealed record CopyStep(StoredFlag? Before, StoredFlag After)
{
    public bool IsChange => Before?.Entry.Value.Span.SequenceEqual(After.Entry.Value.Span) != true;
}

/// <summary>The plan to copy a flag and its segments to another keyspace in one transaction, for <c>qs</c> and the dashboard.</summary>
/// <param name="Steps">The flag is first.</param>
/// <param name="Warnings">Sentences about what else changes, or stays different.</param>
internal sealed record FlagCopy(IReadOnlyList<CopyStep> Steps, IReadOnlyList<string> Warnings)
{
    private static readonly ReadOptions Newest = ReadOptions.Linearizable with { WithLargeValues = false };

    /// <summary>Null if the source lacks the flag. Throws <see cref="ArgumentException"/> with a sentence for the user.</summary>
    public static async Task<FlagCopy?> PlanAsync(IKeyspace source, string name, IKeyspace target, CancellationToken cancellation)
    {
        if (await new FlagFinder(source, [], Newest).FindAsync(name, cancellation).ConfigureAwait(false) is not { } flag)
        {
            return null;
        }

        var old = await new FlagFinder(target, [], Newest).FindAsync(flag.Name, cancellation).ConfigureAwait(false);
        if (old is not null && old.Key != flag.Key)
        {
            throw new ArgumentException(
                $"'{target.Name}' has this flag as '{old.Name}'. Names of flags ignore case, so delete that one first.");
        }

        List<CopyStep> steps = [new(old, flag)];
        var warnings = new List<string>();
        foreach (var segment in flag.Read().Segments)
        {
            var (ours, theirs) =
                (await FindAsync(source, segment).ConfigureAwait(false), await FindAsync(target, segment).ConfigureAwait(false));
            if (ours is null)
            {
                var elsewhere = await FindInOtherFoldersAsync(source, flag.Name, segment, target, cancellation).ConfigureAwait(false);
                steps.AddRange(elsewhere);
                if (elsewhere is [] && theirs is not null)
                {
                    warnings.Add($"The segment '{segment}' is not copied, because '{source.Name}' lacks it.");
                }
            }
            else if (theirs?.Name.Length >= ours.Name.Length)
            {
                // The target's flag finds this key first.
                steps.Add(new(theirs, theirs with { Entry = ours.Entry }));
            }
            else
            {
                steps.Add(new(null, ours));
            }
        }

        await steps.Aggregate(new SegmentCheck(), (check, step) => check.Put(step.After.Key, step.After.Entry.Value.Span))
            .ThrowIfPartingAsync(target, cancellation).ConfigureAwait(false);
        warnings.AddRange(await CheckAsync(steps, target, cancellation).ConfigureAwait(false));
        return new([.. steps.DistinctBy(step => step.After.Key)], warnings);

        async Task<StoredFlag?> FindAsync(IKeyspace keyspace, string segment)
        {
            foreach (var key in SegmentUse.PlacesOf(flag.Name, segment))
            {
                try
                {
                    if (await keyspace.GetAsync(key, Newest, cancellation).ConfigureAwait(false) is { } entry)
                    {
                        return new(key, key, entry);
                    }
                }
                catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
                {
                    // That folder is not the caller's.
                }
            }

            return null;
        }
    }

    /// <summary>Fails its conditions if the target has changed since the plan. The target's metadata stays, as after an edit.</summary>
    public async Task<CommitResult> CommitAsync(IKeyspace target, bool overridesGuard, CancellationToken cancellation) =>
        await target.CommitAsync(
        [.. Steps.Select(step => Condition.RevisionIs(step.After.Key, step.Before?.Entry.Revision ?? Revision.None))],
        [.. Steps.Select(step => Mutation.Put(step.After.Key, step.After.Entry.Value, step.Before?.Entry.Metadata ?? default))],
        new() { OverrideGuard = overridesGuard, SkipUnchanged = true }, cancellation).ConfigureAwait(false);

    /// <summary>An application with the prefixes <c>base/</c> and <c>prod/</c> reads a flag of one with a segment of the other.</summary>
    private static async Task<List<CopyStep>> FindInOtherFoldersAsync(
        IKeyspace source, string flag, string segment, IKeyspace target, CancellationToken cancellation)
    {
        var steps = new List<CopyStep>();
        foreach (var key in (await SegmentUse.ReadAsync(source, flag, cancellation).ConfigureAwait(false)).KeysOf(segment))
        {
            var before = await target.GetAsync(key, Newest, cancellation).ConfigureAwait(false);
            if (await source.GetAsync(key, Newest, cancellation).ConfigureAwait(false) is { } after)
            {
                steps.Add(new(before is null ? null : new(key, key, before), new(key, key, after)));
            }
        }

        return steps;
    }

    private static async Task<List<string>> CheckAsync(List<CopyStep> steps, IKeyspace target, CancellationToken cancellation)
    {
        var warnings = new List<string>();
        SegmentUse? use = null;
        foreach (var step in steps)
        {
            var copied = step.After.Read();
            if (copied.Problem is { } problem)
            {
                throw new ArgumentException($"The {copied.Kind} '{copied.Name}' is invalid: {problem}. Correct it before you copy it.");
            }

            if (step.After.Entry.ExpiresAt is not null)
            {
                warnings.Add($"'{copied.Name}' expires, but its copy does not.");
            }

            if (copied.IsSegment && step.IsChange)
            {
                use ??= await SegmentUse.ReadAsync(target, copied.Name, cancellation).ConfigureAwait(false);
                if (use.FlagsOf(copied.Name).FindAll(other => other != steps[0].After.Name) is [_, ..] others)
                {
                    warnings.Add($"The copy of '{copied.Name}' also changes who has {SegmentUse.Listed(others)} in '{target.Name}'.");
                }
            }
        }

        return warnings;
    }
}
