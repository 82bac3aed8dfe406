using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Reads the settings at a start. A node that has run before waits until its name leads to this machine: after a power failure or a
/// move, DNS may be late. At the first start, the name is more likely mistyped.
/// </summary>
internal sealed partial class NameWait(Func<string, IPAddress[]> lookUp, TimeProvider time, Func<ILogger> logger)
{
    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(1);

    private readonly OncePerMinute _told = new(time);

    public static bool HasRun(IConfiguration configuration) =>
        configuration[KnownSettings.DataDirectory.Name] is { Length: > 0 } directory && DataDirectory.WasTaken(directory);

    /// <summary>Throws <see cref="ConfigurationException"/>.</summary>
    public async Task<ProcessSettings> ReadAsync(IConfiguration configuration, string? environment, CancellationToken stop)
    {
        for (var hasRun = HasRun(configuration); ; await Task.Delay(s_pause, time, stop))
        {
            string why;
            try
            {
                // The resolver cannot be cancelled, and a silent DNS server must not delay a stop.
                var settings = await Task.Run(() => SettingsReader.Read(configuration, environment, lookUp), stop).WaitAsync(stop);
                if (!hasRun || settings.Nodes is not [{ Name: not null, BindAddress: null } node] || PortCheck.HasAddress(node.Listening))
                {
                    return settings;
                }

                why = $"it leads to {node.Address}, and this machine does not have the address";
            }
            catch (ConfigurationException e) when (hasRun && e.Cause is SocketException cause)
            {
                why = $"it cannot be resolved ({cause.Message})";
            }

            if (_told.IsNew(why))
            {
                LogWaiting(logger(), configuration[KnownSettings.Address.Name], why);
            }
        }
    }

    [LoggerMessage(1, LogLevel.Warning, "Waiting for the name {Host}: {Why}. This node starts when the name leads to this machine. Check DNS, or correct Quicksilver:Address and restart the node")]
    private static partial void LogWaiting(ILogger logger, string? host, string why);
}
