using System.Net.NetworkInformation;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Reports a program that has opened a gateway port of the development cluster too. The listeners of Orleans allow that, so an
/// application's silo on the default port starts without an error, and gets some of the cluster's connections.
/// </summary>
internal static class SharedPortWatch
{
    private static readonly LoopKind s_kind = new("port-check", "some connections to this cluster reach another program on the same port");

    /// <summary>The loop stops with the node.</summary>
    public static void Start(NodeHost node, TimeProvider time) =>
        new BackgroundLoop(s_kind, TimeSpan.FromSeconds(3), time).Start(node.Store.Loops, () => Check(node.Settings));

    private static void Check(NodeSettings node)
    {
        var listeners = IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners();
        if (listeners.Count(open => open.Port == node.Ports.Gateway && open.Address.Equals(node.Address)) > 1)
        {
            throw new IOException(
                $"Another program, such as an Orleans silo, also listens on port {node.Ports.Gateway}. "
                + "Give it another gateway port, or start it before this cluster, which then moves from its default ports.");
        }
    }
}
