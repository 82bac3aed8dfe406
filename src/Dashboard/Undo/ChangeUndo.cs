using System.Security.Cryptography;
using System.Text;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>The plan of <see cref="ChangePlanner"/> for the keys that the caller may edit, with what its preview warns of.</summary>
/// <param name="Contested">The keys that another write has changed or pushed since the change began, with its author if that is known.</param>
internal sealed record ChangeUndo(UndoPlan Plan, Dictionary<Key, string?> Contested)
{
    /// <summary>The preview lists every key.</summary>
    public const int MaxKeys = 250_000;

    /// <inheritdoc cref="UnservedValues"/>
    public List<Key> Unserved { get; private init; } = [];

    /// <inheritdoc cref="UndoEffects.Warnings"/>
    public List<string> Warnings { get; private init; } = [];

    /// <summary>False if the caller's rights may hide a kill switch from <see cref="Contested"/>.</summary>
    public bool SeesPushes { get; private init; }

    /// <param name="overwrites">Whether the plan includes the contested keys.</param>
    public static async Task<ChangeUndo> PlanAsync(
        LoggedClient client, KeyspaceSummary keyspace, LoggedChange change, bool overwrites, DateTimeOffset now,
        CancellationToken cancellation)
    {
        var (whole, contested, seesPushes, staged) = await new ChangePlanner(client, client.HistoryOf(keyspace.Source), cancellation)
            .RunAsync(change, UndoRights.EditablePrefixes(keyspace), MaxKeys).ConfigureAwait(false);
        var steps = whole.Steps.Where(step => overwrites || !contested.ContainsKey(step.Key)).ToList();
        var effects = await UndoEffects.ReadAsync(client, keyspace.Source, steps, now, cancellation).ConfigureAwait(false);
        var plan = whole with { Steps = effects.Steps };
        return new(plan, contested)
        {
            Warnings = effects.Warnings,
            SeesPushes = seesPushes,
            Unserved = staged is null ? [] : await new UnservedValues(client, staged, cancellation).FindAsync(plan).ConfigureAwait(false),
        };
    }

    /// <summary>Equal for plans that write the same versions over the same versions, with the same warnings.</summary>
    /// <param name="history">Of the cluster. A restored hub assigns the same revisions again.</param>
    public string Digest(string history)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(Encoding.UTF8.GetBytes(string.Join('\n', Warnings.Prepend(history))));
        foreach (var step in Plan.Steps)
        {
            hash.AppendData(Encoding.UTF8.GetBytes($"{step.ChangedAt} {step.IsThere} {step.Version} {step.Key.Span.Length} "));
            hash.AppendData(step.Key.Span);
        }

        return Convert.ToHexString(hash.GetHashAndReset());
    }
}
