using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>A port that this node needs is taken, or cannot be opened.</summary>
internal sealed class PortInUseException(string setting, IPEndPoint endpoint, SocketError error)
    : Exception(error switch
    {
        SocketError.AddressAlreadyInUse => $"Port {endpoint.Port} on {endpoint.Address} is in use ({setting}). Stop the process that uses it, or set another port.",
        SocketError.AccessDenied => $"Cannot listen on {endpoint} ({setting}): permission denied. Set a port from 1024 on, or permit this process to use lower ones.",
        _ => $"Cannot listen on {endpoint} ({setting}): {error}. Use an address of this machine.",
    })
{
    private string? Advice { get; init; }

    /// <inheritdoc/>
    public override string Message => Advice is null ? base.Message : $"Port {Endpoint.Port} on {Endpoint.Address} is in use. {Advice}";

    internal string Setting { get; } = setting;

    internal IPEndPoint Endpoint { get; } = endpoint;

    /// <summary>Whether this machine has no such address, or does not have it yet.</summary>
    internal bool HasNoAddress { get; } = error == SocketError.AddressNotAvailable;

    internal bool IsTaken { get; } = error == SocketError.AddressAlreadyInUse;

    /// <summary>For a port in use whose setting would not help. Other errors stay as they are.</summary>
    internal PortInUseException WithAdvice(string advice) =>
        IsTaken ? new(Setting, Endpoint, SocketError.AddressAlreadyInUse) { Advice = advice } : this;
}

/// <summary>
/// Looks at all ports before anything starts. Orleans' listeners allow reuse, so a second silo on the same port would start
/// without any error and take half of the connections of the first.
/// </summary>
internal static partial class PortCheck
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ComplainPeriod = TimeSpan.FromSeconds(30);

    /// <summary>For the Raft port of a hub member that has data.</summary>
    public static string RaftAdvice =>
        $"It is the Raft port: stop the process that uses it. To use another port, set it in {KnownSettings.HubMembers.Name}, "
        + "start the node and run 'qs hub move'. On a machine of init or join, set it by repeating that command with --raft-port.";

    public static bool IsFree(IPEndPoint endpoint)
    {
        try
        {
            Require([("", endpoint)]);
            return true;
        }
        catch (PortInUseException)
        {
            return false;
        }
    }

    /// <param name="host">An IP address, or a name.</param>
    public static bool HasAddress(string host)
    {
        try
        {
            return Array.Exists(Dns.GetHostAddresses(host), HasAddress);
        }
        catch (SocketException)
        {
            return false;
        }
    }

    public static bool HasAddress(IPAddress address)
    {
        try
        {
            Require([("", new(address, 0))]);
            return true;
        }
        catch (PortInUseException e)
        {
            return !e.HasNoAddress;
        }
    }

    public static void Require(IEnumerable<(string Setting, IPEndPoint Endpoint)> ports)
    {
        // All are held until the last was tried, so that one port for two uses is found as well.
        var held = new List<Socket>();
        try
        {
            foreach (var (setting, endpoint) in ports)
            {
                var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                held.Add(socket);
                try
                {
                    if (endpoint.Address.Equals(IPAddress.IPv6Any))
                    {
                        socket.DualMode = true;
                    }

                    socket.Bind(endpoint);
                    socket.Listen(1);
                }
                catch (SocketException e)
                {
                    throw new PortInUseException(setting, endpoint, e.SocketErrorCode);
                }
            }
        }
        finally
        {
            held.ForEach(socket => socket.Dispose());
        }
    }

    /// <summary>
    /// The same for a node that <paramref name="hasRun"/>, and had the right address once: it waits for it, because a machine that starts may be given it
    /// later, as by DHCP or a VPN.
    /// </summary>
    public static async Task RequireAsync(
        IReadOnlyList<(string Setting, IPEndPoint Endpoint)> ports, bool hasRun, TimeProvider time, ILogger logger, CancellationToken cancellation)
    {
        for (long? complained = null; ; await Task.Delay(Pause, time, cancellation))
        {
            try
            {
                Require(ports);
                return;
            }
            catch (PortInUseException e) when (hasRun && e.IsTaken && e.Setting == KnownSettings.HubMembers.Name)
            {
                throw e.WithAdvice(RaftAdvice);
            }
            catch (PortInUseException e) when (hasRun && e.HasNoAddress)
            {
                if (complained is not { } last || time.GetElapsedTime(last) >= ComplainPeriod)
                {
                    complained = time.GetTimestamp();
                    LogNoAddress(logger, e.Endpoint, e.Setting);
                }
            }
        }
    }

    [LoggerMessage(1, LogLevel.Warning, "Cannot listen on {Endpoint} ({Setting}): this machine does not have the address. This node starts when it has. If the address will not come, correct the setting")]
    private static partial void LogNoAddress(ILogger logger, IPEndPoint endpoint, string setting);
}
