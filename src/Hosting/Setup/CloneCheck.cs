using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Tells a machine that has moved from a copy of one that still runs: the original answers with the same key, where the certificate
/// says that the node is.
/// </summary>
internal sealed class CloneCheck(ObservedMachine machine, TimeProvider time)
{
    /// <summary>The host of the original; null if none answers.</summary>
    public async Task<string?> FindOriginalAsync(PlannedNode node, CertificateHosts hosts)
    {
        // Behind NAT, a clone can keep the address of its original.
        List<string> places = [.. hosts.Dropped, .. node.IsTranslated ? new[] { node.Address } : []];
        if (places is [])
        {
            return null;
        }

        var (probe, port) = (new HubProbe(machine, own: null, time), node.SavedHttpPort);
        var hasKey = await Task.WhenAll(places.Select(host => probe.HasOwnKeyAsync($"{HubFile.InBrackets(host)}:{port}")));
        var answering = places.Where((_, i) => hasKey[i]).ToList();
        return answering is [_, ..] && DataArchives.IsHeld(node.Saved?.DataDirectory ?? node.DataDirectory)
            ? answering.Find(host => host != node.Address && !PortCheck.HasAddress(host))
            : answering.FirstOrDefault();
    }
}
