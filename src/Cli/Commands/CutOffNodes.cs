using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>Names the nodes that a change of access rights cuts off. They are asked before the change, while they still answer.</summary>
internal static class CutOffNodes
{
    /// <summary>How long a change waits for the answers. A silent node must not hold up a revocation.</summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(2);

    /// <summary>Prepares the warning for a change that removes or revokes keys. Print it after the commit.</summary>
    /// <param name="principal">Whose keys these are.</param>
    /// <param name="keys">The IDs of the keys of machines or of credentials.</param>
    /// <param name="isRemoved">True if the whole principal is removed.</param>
    public static async Task<PendingWarning> FindAsync(
        Invocation run, string principal, IReadOnlyCollection<string> keys, bool isRemoved = false)
    {
        if (principal == CertificateRow.Regions && isRemoved)
        {
            return await AfterHeadStartAsync(DescribeReplicasAsync(run), run.Cancellation);
        }

        if (keys.Count == 0 || JoinRequest.RegionOf(principal) is not { } region || !await Trust.HiddenRights.KeyspaceExistsAsync(run))
        {
            return new(Task.FromResult<string?>(null));
        }

        var ledger = await JoinLedger.ReadAsync(run.Client.Keyspace(AccessRows.Keyspace.Value), run.Cancellation);
        return await AfterHeadStartAsync(DescribeRegionAsync(run, region, ledger, keys), run.Cancellation);
    }

    private static async Task<PendingWarning> AfterHeadStartAsync(Task<string?> text, CancellationToken cancellation)
    {
        await Task.WhenAny(text, Task.Delay(HeadStart, TimeProvider.System, cancellation));
        cancellation.ThrowIfCancellationRequested();
        return new(text);
    }

    private static async Task<string?> DescribeReplicasAsync(Invocation run)
    {
        var replicas = (await FindRunningAsync(run) ?? []).Where(node => node.Role == NodeRole.Replica);
        return Sentence("with limited certificates, this cuts off {0}, unless their regions have rights of their own.", NamesOf(replicas));
    }

    private static async Task<string?> DescribeRegionAsync(
        Invocation run, string region, JoinLedger ledger, IReadOnlyCollection<string> keys)
    {
        var machines = ledger.Unrevoked.Select(row => row.Id).Where(id => keys.Contains(id.Source) || keys.Contains(id.Key)).ToList();
        var ended = machines.Select(id => id.Key).Concat(keys).ToHashSet();
        var running = (await FindRunningAsync(run) ?? []).Where(node => node.Region.Value == region).ToList();
        var named = machines.ConvertAll(id => id.Name);
        var spared = NamesOf(running.Where(node => node.CertificateKey is { } key && !ended.Contains(key))).Intersect(named).ToList();
        var certain = NamesOf(running.Where(node => ended.Contains(node.CertificateKey ?? ""))).Concat(named.Except(spared));
        string?[] sentences =
        [
            Sentence("this cuts off {0}.", certain),
            Sentence("These nodes run with another key, and keep their access until you revoke their certificate files: {0}.", spared),
        ];
        return sentences.OfType<string>().Any() ? string.Join(' ', sentences.OfType<string>()) : null;
    }

    public static async Task WarnOfReplacedAsync(Invocation run, Invitation invitation)
    {
        if ((await FindRunningAsync(run) ?? []).Any(node => node.Node.Value == invitation.Replaces))
        {
            run.Warn($"{invitation.Replaces} is running. Stop it before the new machine joins under its name.");
        }

        var ledger = await JoinLedger.ReadAsync(run.Client.Keyspace(AccessRows.Keyspace.Value), run.Cancellation);
        if (!ledger.Machines.Any(row => (row.Id.Name, row.Machine.Region) == (invitation.Replaces, invitation.Region)))
        {
            run.Warn($"the hub has no key of {invitation.Replaces} in region {invitation.Region}, so it revokes none. "
                + "Revoke its certificate by its file.");
        }
    }

    private static IEnumerable<string> NamesOf(IEnumerable<NodeStatus> nodes) => nodes.Select(node => node.Node.Value);

    private static string? Sentence(string form, IEnumerable<string> names) => names.Any()
        ? form.Replace("{0}", string.Join(", ", names.Distinct().Order(StringComparer.Ordinal)), StringComparison.Ordinal)
        : null;

    /// <summary>Null if the caller may not see the nodes, or they do not answer. That must not hold up a revocation.</summary>
    private static async Task<IReadOnlyList<NodeStatus>?> FindRunningAsync(Invocation run)
    {
        try
        {
            return await run.MaySeeClusterAsync() ? (await run.Inspector.StatusAsync(run.Cancellation)).Nodes : null;
        }
        catch (QuicksilverException)
        {
            return null;
        }
    }
}
