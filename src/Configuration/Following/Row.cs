using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>One version of a key. An unchanged key keeps its object from state to state, until all keys are loaded again.</summary>
/// <param name="text">Null if the value is not text.</param>
internal sealed class Row(string key, string? text, long revision)
{
    public string Key { get; private set; } = key;

    public string? Text { get; private set; } = text;

    public long Revision => revision;

    /// <summary>What the consumer made of it, so that a change parses only the changed keys.</summary>
    public object? Parsed { get; set; }

    /// <summary>True if another row is the same version. A consumer keeps that one, so this one then shares its memory.</summary>
    public bool TryShare(Row other)
    {
        var isSame = (Key, Text, Revision) == (other.Key, other.Text, other.Revision);
        if (isSame)
        {
            (Key, Text, Parsed) = (other.Key, other.Text, Parsed ?? other.Parsed);
        }

        return isSame;
    }

    public override string ToString() => $"key '{Key}' (revision {revision})";
}

/// <summary>The selected keys at exactly one revision, in byte order.</summary>
internal sealed record KeyspaceState(string Cursor, long Revision, RowSnapshot Rows)
{
    /// <summary>True if a running application gets it from a staged keyspace, whose rollout wants to know what is used.</summary>
    public bool IsTested { get; init; }
}

/// <summary>What a consumer did with a state.</summary>
/// <param name="InUse">The rows that it now serves, which any thread may enumerate later; null if it kept its earlier state.</param>
/// <param name="Problem">For the health check; never contains a value.</param>
internal readonly record struct Applied(IEnumerable<Row>? InUse, string? Problem)
{
    /// <summary>Whether the rows are fit for the cache file.</summary>
    public bool IsCached { get; init; } = true;

    /// <summary>All that is wrong, as <see cref="ReaderState.Faults"/>.</summary>
    public IEnumerable<ReaderFault> Faults { get; init; } = [];

    /// <inheritdoc cref="ReaderState.Unused"/>
    public IEnumerable<UnusedChange> Unused { get; init; } = [];
}
