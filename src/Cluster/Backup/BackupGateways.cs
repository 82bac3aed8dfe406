using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>The gateways at which a run looks for the node that has its state.</summary>
/// <param name="Connect">
/// Makes a new connection to a gateway, under a name, and ends the one that it made before. Throws <see cref="QuicksilverException"/>.
/// </param>
internal sealed record BackupGateways(IReadOnlyList<string> All, Func<string, NodeId, CancellationToken, Task<BackupSource>> Connect)
{
    /// <summary>Null if no gateway leads to the node now.</summary>
    public async Task<BackupSource?> FindAsync(NodeId node, NodeId name, CancellationToken cancellation)
    {
        foreach (var gateway in All)
        {
            try
            {
                if (await Connect(gateway, name, cancellation).ConfigureAwait(false) is var found && found.Node == node)
                {
                    return found;
                }
            }
            catch (QuicksilverException)
            {
                // The run has another gateway that works.
            }
        }

        return null;
    }
}
