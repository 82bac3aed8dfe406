using System.Net;
using Quicksilver.Core;
using Quicksilver.Dashboard;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>The dashboard beside a development cluster. Whatever keeps it from starting is no reason to do without the cluster.</summary>
/// <param name="Text">Its address, or why there is none.</param>
internal sealed record DevelopmentDashboard(DashboardServer? Server, string Text) : IAsyncDisposable
{
    private const string KeyFile = "dashboard.key";

    /// <param name="port">0 for none.</param>
    public static async Task<DevelopmentDashboard?> StartAsync(IReadOnlyList<NodeSettings> nodes, int port, CancellationToken stop)
    {
        if (port == 0)
        {
            return null;
        }

        // Not in the caller's time: the nodes start meanwhile.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            var options = new DashboardOptions
            {
                MayWrite = true, MayWriteGuards = true, MayWriteAccess = true, ClusterName = "development",
                Users = { new("developer", ReadKey(Path.GetDirectoryName(nodes[0].DataDirectory)!)) },
                DevelopmentNodes = [.. nodes.Select(node => new DevelopmentNode(node.Region.Value, node.GatewayText, $"http://{node.Address}:{node.Ports.Http}"))],
            };
            foreach (var node in nodes)
            {
                options.Gateways.Add(node.GatewayText);
            }

            var server = await DashboardServer.StartAsync(options, new(IPAddress.Loopback, port), stop);
            return new(server, server.AddressOf(options.Users[0]).AbsoluteUri);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            return new(null, $"not started: {e.Message.TrimEnd('.')}. {KnownSettings.DashboardPort.Name} sets another port.");
        }
    }

    /// <summary>The same at each start, so that a page that is open goes on.</summary>
    private static string ReadKey(string directory)
    {
        var file = Path.Combine(directory, KeyFile);
        if (!File.Exists(file))
        {
            Directory.CreateDirectory(directory);
            using var written = new StreamWriter(PrivateFiles.Open(file, new() { Mode = FileMode.CreateNew, Access = FileAccess.Write }));
            written.Write(DashboardUser.NewKey());
        }

        return TextFile.Read(file, isStrict: false).Trim();
    }

    public ValueTask DisposeAsync() => Server?.DisposeAsync() ?? ValueTask.CompletedTask;
}
