using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>The keys and the static secrets of a principal, which share <see cref="AccessRule.Keys"/>, as they were at one revision.</summary>
internal sealed record PrincipalKeys(string Name, AccessRule Rule, Revision Revision)
{
    public static List<string> KeyIds(IEnumerable<string> keys) => [.. keys.Where(key => StaticSecret.IdOf(key) is null).Select(KeyId.Of)];

    public static List<string> SecretIds(IEnumerable<string> keys) => [.. keys.Select(StaticSecret.IdOf).OfType<string>()];

    /// <summary>Null if the principal does not exist.</summary>
    public static async Task<PrincipalKeys?> FindAsync(Invocation run, string name)
    {
        try
        {
            var entry = await run.Client.Keyspace(AccessPolicy.Keyspace.Value).GetAsync(AccessPolicy.PrincipalPrefix + name, ReadOptions.Linearizable, run.Cancellation);
            return entry is { } row && AccessRule.TryParse(row.Value.Span, out var rule, out _) ? new(name, rule, row.Revision) : null;
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.KeyspaceNotFound)
        {
            await Trust.HiddenRights.ThrowIfHiddenAsync(run);
            return null;
        }
    }

    /// <summary>Prints one ID per line, and returns the exit code.</summary>
    /// <param name="property">The name of an ID in JSON.</param>
    public static async Task<int> ListAsync(Invocation run, string name, Func<IEnumerable<string>, List<string>> idsOf, string property)
    {
        run.EndWithReader();
        if (await FindAsync(run, name) is not { } found)
        {
            return NotFound(run, name);
        }

        foreach (var id in idsOf(found.Rule.Keys))
        {
            if (run.Json)
            {
                run.WriteJson(json => json.WriteString(property, id));
            }
            else
            {
                run.WriteLine(id);
            }
        }

        return ExitCodes.Ok;
    }

    public static int NotFound(Invocation run, string name) => Removal.NotFound(run, $"'{name}' does not exist. See qs access list.");

    /// <summary>Null if the principal has changed since it was read.</summary>
    public Task<CommitResult?> TryReplaceAsync(Invocation run, IReadOnlyList<string> keys) => TryWriteAsync(run, Rule with { Keys = keys });

    /// <inheritdoc cref="PrincipalChange"/>
    /// <param name="next">Null removes the principal.</param>
    /// <returns>Null if the principal has changed since it was read.</returns>
    public async Task<CommitResult?> TryWriteAsync(Invocation run, AccessRule? next)
    {
        var rows = run.Client.Keyspace(AccessPolicy.Keyspace.Value);
        var cutOff = await CutOffNodes.FindAsync(run, Name, KeyIds(Rule.Keys.Except(next?.Keys ?? [])), isRemoved: next is null);
        var result = await PrincipalChange.CommitAsync(rows, Name, (Rule.Keys, Revision), next, run.Cancellation);
        if (result.Status == CommitStatus.ConditionFailed)
        {
            return null;
        }

        await cutOff.PrintAsync(run);
        return result;
    }
}
