namespace Quicksilver.Testing.Hosts;

/// <summary>A network namespace with one address and one service, a node.</summary>
/// <param name="place">Its number in the <see cref="MemberNetwork"/>.</param>
/// <param name="settings">The environment of its service.</param>
public sealed class Host(string name, int place, string address, string data, Dictionary<string, string> settings, Service service)
{
    public const int GatewayPort = 30_000;
    public const int HttpPort = 8_080;
    public const int RaftPort = 32_000;

    /// <summary>The node ID. Hosts that replace others have their names.</summary>
    public string Name => name;

    public string Region => name.Split('-')[0];

    public bool IsHub => Region == "hub";

    public int Place => place;

    public string Address => address;

    public string Gateway => $"{address}:{GatewayPort}";

    public string Http => $"{address}:{HttpPort}";

    /// <summary>Its data directory.</summary>
    public string Data => data;

    /// <summary>A change takes effect at the next start.</summary>
    public IDictionary<string, string> Settings => settings;

    public Service Service => service;

    /// <summary>Whether no fault keeps its process from working.</summary>
    public bool IsUp => service is { IsStarted: true, IsPaused: false };

    /// <summary>Gives it an empty disk. Its service must be down.</summary>
    public void LoseDisk()
    {
        if (Directory.Exists(data))
        {
            Directory.Delete(data, recursive: true);
        }
    }

    public override string ToString() => name;
}
