using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Operator;

/// <summary>Asks each member of a spread hub at the address that the values give it, as the members of other clusters do.</summary>
internal static class SpreadObserver
{
    /// <summary>Returns the members that do not serve there.</summary>
    /// <param name="certificate">Path of the operator's own.</param>
    public static async Task<Dictionary<string, Silence>> ReadAsync(
        SetSpec hub, string certificate, TimeProvider time, CancellationToken cancellation)
    {
        using var transport = ClientCertificate.Load(certificate, time, NullLoggerFactory.Instance);
        var answers = await Task.WhenAll(hub.Spread.Select(async member =>
        {
            var (name, address) = member;
            var probe = await GatewayProbe.AskAsync(
                address, NodePorts.Gateway, ClusterWalk.ConnectTimeout, time, transport, cancellation);
            return (Name: name, Silence: SilenceOf(name, address, probe) ?? await CheckRaftPortAsync(name, address, time, cancellation));
        }));
        return answers.Where(answer => answer.Silence is not null).ToDictionary(answer => answer.Name, answer => answer.Silence!);
    }

    /// <summary>Two followers do not need each other's port until the leader is lost.</summary>
    private static async Task<Silence?> CheckRaftPortAsync(string name, string address, TimeProvider time, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(ClusterWalk.ConnectTimeout, time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(IPAddress.Parse(address), NodePorts.Raft, bound.Token);
            return null;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            return new($"{name} does not answer at port {NodePorts.Raft} of {address}. Open it between all clusters.", IsStarting: false);
        }
    }

    private static Silence? SilenceOf(string name, string address, Probe probe) => probe switch
    {
        { Starting: { } step } => new($"{name} is starting: {step}", IsStarting: true),
        { Hello.Node.Value: var other } => other == name
            ? null
            : new($"hub.spread has {address} for {name}, but {other} answers there. Correct the list.", IsStarting: false),
        { Result: ProbeResult.Closed } => new(
            $"{name} does not answer at {address} ({probe.Detail}). All releases need the same authority.", IsStarting: false),
        _ => new(
            $"{name} does not answer at {address} ({probe.Detail}). Check its release, the address of its Service, and the network.",
            IsStarting: false),
    };
}
