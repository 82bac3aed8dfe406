using System.Net;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Finds the ports of the development cluster. Its defaults are also those of Orleans and of many web servers, so a default gives way to
/// the program that has it. A port that was set never moves.
/// </summary>
internal static class DevelopmentPorts
{
    /// <summary>Not a random port: beside the same programs, each start gets the same addresses.</summary>
    public const int Step = 100;

    private const int MaxSteps = 20;

    /// <summary>Throws <see cref="PortInUseException"/>, or <see cref="StorageException"/> if the data is in use.</summary>
    public static DevelopmentLayout Choose(DevelopmentLayout wanted)
    {
        RequireUnusedData(wanted);
        var (groups, notices) = (wanted.Ports.ToArray(), new List<string>());
        for (var i = 0; i < groups.Length; i++)
        {
            var group = groups[i];
            var others = groups.Where(other => other != group).SelectMany(other => other.Numbers).ToHashSet();
            bool IsTaken(int port) => others.Contains(port) || !PortCheck.IsFree(new(IPAddress.Loopback, port));
            if (group.IsSet || group.Numbers.Where(IsTaken).ToList() is not [var taken, ..])
            {
                continue;
            }

            var candidates = Enumerable.Range(1, MaxSteps).Select(steps => group with { First = group.First + (steps * Step) });
            if (candidates.FirstOrDefault(candidate => !candidate.Numbers.Any(IsTaken)) is { } moved)
            {
                groups[i] = moved;
                notices.AddRange(Describe(taken, moved));
            }
        }

        var chosen = wanted with { Ports = groups, Notices = notices };
        RequirePorts(chosen);
        return chosen;
    }

    /// <summary>Of all nodes together, so that one port for two uses is found. The cluster starts without its dashboard.</summary>
    private static void RequirePorts(DevelopmentLayout layout) => PortCheck.Require(layout.ToSettings().Nodes.SelectMany(NodeHost.PortsOf));

    private static IEnumerable<string> Describe(int taken, PortGroup moved)
    {
        yield return $"Port {taken} is in use, so this cluster runs with --{moved.Setting.Name}={moved.First}.";
        var address = $"{IPAddress.Loopback}:{moved.First}";
        if (moved.Setting == KnownSettings.DevelopmentGatewayPort)
        {
            yield return $"  For qs, add --gateway {address}, or set QUICKSILVER_GATEWAY={address}.";
            yield return $"  For a .NET client, add \"{address}\" to the option Gateways.";
        }
        else if (moved.Setting == KnownSettings.DevelopmentHttpPort)
        {
            yield return $"  For settings, flags and other HTTP clients, use http://{address}.";
        }
    }

    /// <summary>Other ports would not help a second cluster on the same data.</summary>
    private static void RequireUnusedData(DevelopmentLayout layout)
    {
        var hub = layout.ToSettings().Nodes[0].DataDirectory;
        try
        {
            if (DataDirectory.WasTaken(hub))
            {
                DataDirectory.Take(hub).Dispose();
            }
        }
        catch (StorageException e) when (e.Fault == StorageFault.InUse)
        {
            var advice = $"The data directory '{Path.GetFullPath(layout.DataDirectory)}' is in use by another process. "
                + $"Use or stop the development cluster that runs there, or set another {KnownSettings.DevelopmentData.Name}.";
            try
            {
                RequirePorts(layout);
            }
            catch (PortInUseException taken)
            {
                // Scripts know a second start by the exit code of a port in use.
                throw taken.WithAdvice(advice);
            }

            throw new StorageException(StorageFault.InUse, advice, e);
        }
    }
}
