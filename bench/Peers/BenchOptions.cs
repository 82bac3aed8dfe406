namespace Quicksilver.Peers;

/// <summary>What is measured, and for how long.</summary>
internal sealed record BenchOptions
{
    /// <summary>An empty directory for the data of all servers.</summary>
    public required string Data { get; init; }

    public required int Rounds { get; init; }

    public required int Keys { get; init; }

    /// <summary>Measured time of each cell.</summary>
    public required TimeSpan Duration { get; init; }

    /// <summary>Time before each cell, not measured.</summary>
    public required TimeSpan Warmup { get; init; }

    /// <summary>Time of 64 callers at a peer that has just started, before its first cell.</summary>
    public required TimeSpan Settle { get; init; }

    /// <summary>Names of the peers; empty for the usual ones.</summary>
    public required IReadOnlyList<string> Only { get; init; }

    /// <summary>Names of the cells; empty for the usual ones.</summary>
    public required IReadOnlyList<string> Cells { get; init; }

    /// <summary>The node of the peer <c>other</c>; null where there is none.</summary>
    public required string? OtherNode { get; init; }

    /// <summary>The peers to measure. Throws <see cref="UsageException"/>.</summary>
    /// <param name="usual">Those without <c>--only</c>; <c>other</c> is added where there is one.</param>
    /// <param name="more">Those that are measured only if they are named.</param>
    public List<string> Peers(string[] usual, params string[] more)
    {
        string[] known = [.. usual, "other", .. more];
        if (Only.Except(known).FirstOrDefault() is { } unknown)
        {
            throw new UsageException($"--only has '{unknown}'; this benchmark measures {string.Join(", ", known)}.");
        }

        if (OtherNode is null && Only.FirstOrDefault(IsOther) is { } other)
        {
            throw new UsageException($"--only has '{other}'; name its build with --node.");
        }

        return Only.Count > 0 ? [.. Only.Distinct()] : OtherNode is null ? [.. usual] : [.. usual, "other"];
    }

    /// <summary>The program that the nodes of a peer are started from.</summary>
    public string NodeOf(string peer) => IsOther(peer) ? OtherNode! : Programs.Node;

    public static bool IsOther(string peer) => peer.StartsWith("other", StringComparison.Ordinal);

    /// <summary>The other way round each second time: what one peer leaves behind does not always meet the same next one.</summary>
    public static IEnumerable<T> InTurn<T>(IEnumerable<T> peers, int round) => round % 2 == 1 ? peers : peers.Reverse();
}
