using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What a client knows about the staging of a keyspace without a request. Its tables share it. Safe for concurrent use.</summary>
internal sealed class KeyspaceStaging
{
    private readonly Lock _gate = new();
    private volatile Known _known = new(IsStaged: false, default);

    private sealed record Known(bool IsStaged, LogPosition Since);

    /// <summary>True for a revision that a table has found to be a staged write, and false for one that has changed a table.</summary>
    public RecentPositions<bool?> IsWrite { get; } = new();

    /// <summary>Of the writers' keyspace: revisions that stand for all earlier writes to the keys with a prefix.</summary>
    public RecentPositions<byte[]> Implied { get; } = new();

    /// <summary>Notes the result of a write that has changed nothing, or of an import. Its revision does not name the written keys.</summary>
    public static void Imply(KeyspaceClient written, LogPosition position, ReadOnlyMemory<byte> prefix)
    {
        if (written.Client.SessionState.IsOfApplication && RolloutNames.AsNext(written.Name.Value) is not null)
        {
            written.Staging.Implied.Update(position, known => known switch
            {
                null => prefix.ToArray(),
                _ when prefix.Span.StartsWith(known) => known,
                _ => known[..prefix.Span.CommonPrefixLength(known)],
            });
        }
    }

    /// <summary>Invariant: it gets the context of each successful answer to a table's watch, before the table reaches its position.</summary>
    public void Learn(in AnswerContext context)
    {
        if (context.IsOfStaged == _known.IsStaged)
        {
            return;
        }

        lock (_gate)
        {
            // A node that lags does not decide, and one that knows no rings must not overrule another at the same revision.
            var since = _known.Since;
            var isOutdated = since.History.Replaces(context.Position.History) || since.Covers(context.Position);
            if (context.IsOfStaged || !isOutdated)
            {
                _known = new(context.IsOfStaged, context.Position);
            }
        }
    }

    /// <summary>False if the keyspace is not staged, and is not known to have been so after a position.</summary>
    public bool MayBeStagedAt(LogPosition position)
    {
        var known = _known;
        return known.IsStaged || (position.Revision < known.Since.Revision && position.History == known.Since.History);
    }
}
