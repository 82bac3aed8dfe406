using System.Net;
using System.Runtime.CompilerServices;
using Quicksilver.Api.AdminProtocol;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// Makes sessions whose grain calls go through a node. A port of the relay stands for its node, or for the target that this node chooses.
/// Any other address is a gateway that the cluster has named.
/// </summary>
internal sealed class RelayDialer(AdminRelay relay, GatewayLinkOptions options, AdminTarget target, TimeProvider time) : IGatewayDialer
{
    private readonly ConditionalWeakTable<Probe, Route> _routes = [];

    private sealed record Route(AdminEntry Entry, Reached Reached, AdminOperation Operation);

    public async Task<FoundGateway> FindAsync(IReadOnlyList<string> gateways, CancellationToken stop)
    {
        var asked = gateways.Select(gateway => AskAsync(gateway, stop)).ToList();
        if (await Probe.FirstAsync(asked, options.PreferenceGrace, time, stop).ConfigureAwait(false) is { } first)
        {
            return new(gateways[first], await asked[first].ConfigureAwait(false));
        }

        var probes = await Task.WhenAll(asked).ConfigureAwait(false);
        var problem = string.Join("; ", probes.Select(probe => probe.Detail.TrimEnd('.')).Distinct());
        var isRefused = Array.TrueForAll(probes, probe => probe.Result == ProbeResult.Closed);
        return new(null, null, problem, isRefused, isRefused) { Failure = isRefused ? $"{problem}." : null };
    }

    /// <summary>Asks one node after the other, because each that is asked keeps a link to the gateway.</summary>
    private async Task<Probe> AskAsync(string gateway, CancellationToken stop)
    {
        var connected = relay.Ports.Where(port => relay.TroubleAt(port) is null).DefaultIfEmpty(relay.Ports[0]);
        Probe? first = null;
        foreach (var port in relay.Ports.Contains(gateway) ? [gateway] : connected)
        {
            var probe = await AskAsync(gateway, port, stop).ConfigureAwait(false);
            if (probe.Result == ProbeResult.Quicksilver)
            {
                return probe;
            }

            first ??= probe;
        }

        return first!;
    }

    private async Task<Probe> AskAsync(string gateway, string port, CancellationToken stop)
    {
        var operation = target == AdminTarget.AllData ? AdminOperation.TakeBackup : AdminOperation.Connect;
        try
        {
            var entry = await relay.EnterAsync(port, options.ProbeTimeout, stop).ConfigureAwait(false);
            var request = new ReachRequest { Operation = (uint)operation, Gateway = gateway == port ? "" : gateway, Target = (uint)target };
            var reached = await entry.ReachAsync(request, stop).ConfigureAwait(false);
            if (reached.Problem.Length > 0)
            {
                return new(ProbeResult.Refused, null, reached.Problem);
            }

            var hello = new GatewayHello("", "", NodeId.Parse(reached.Node), RegionName.Parse(reached.Region), (NodeRole)reached.Role, []);
            var probe = new Probe(ProbeResult.Quicksilver, hello, "", new(IPAddress.None, 0));
            _routes.Add(probe, new(entry, reached, operation));
            return probe;
        }
        catch (QuicksilverException e)
        {
            return new(e.IsTransient ? ProbeResult.Refused : ProbeResult.Closed, null, relay.TroubleAt(port) ?? e.Message);
        }
    }

    public IGatewayConnection Create(FoundGateway found) => _routes.TryGetValue(found.Probe!, out var route)
        ? new Connection(found, route, options, time)
        : throw new ArgumentException("Another dialer has found this gateway.", nameof(found));

    private sealed class Connection(FoundGateway found, Route route, GatewayLinkOptions options, TimeProvider time) : IGatewayConnection
    {
        // Not disposed: calls may still register with it after the connection is closed.
        private readonly CancellationTokenSource _lost = new();
        private Task _heartbeat = Task.CompletedTask;

        public Task<LinkSession> OpenAsync(CancellationToken stop)
        {
            var entry = route.Entry;
            var calls = RelayedGrains.Over((call, cancellation) => entry.CallAsync(call with { Gateway = GatewayOf(call) }, cancellation));
            _heartbeat = BeatAsync();
            return Task.FromResult(new LinkSession(calls, found.Probe!.Hello!, found.Gateway!, _lost.Token));
        }

        /// <summary>Any node can describe the caller's own rights, and such a caller may have no right to reach another one.</summary>
        private string GatewayOf(AdminCall call) =>
            route.Reached.Gateway.Length > 0 || AdminMethods.Find(call.Method)!.Operation == AdminOperation.Connect
                ? route.Reached.Gateway
                : route.Reached.OwnGateway;

        private async Task BeatAsync()
        {
            await using var registration = route.Entry.Session.Lost.Register(Drop).ConfigureAwait(false);
            await Heartbeat.RunAsync(PingAsync, options, time, _lost.Token).ConfigureAwait(false);
            await _lost.CancelAsync().ConfigureAwait(false);
        }

        private async ValueTask<AnswerContext> PingAsync()
        {
            var (entry, reached, operation) = route;
            var request = new ReachRequest { Operation = (uint)operation, Gateway = reached.Gateway, IsOptional = true };
            var now = await entry.ReachAsync(request, _lost.Token).ConfigureAwait(false);
            if (now.Node != reached.Node && reached.Gateway.Length == 0)
            {
                // A load balancer has chosen another node.
                now = await entry.ReachAsync(new(request) { Gateway = reached.OwnGateway }, _lost.Token).ConfigureAwait(false);
            }

            return now.Node == reached.Node ? default : throw new IOException($"{reached.Node} is not reached any more.");
        }

        public void Drop() => _ = _lost.CancelAsync();

        public async ValueTask DisposeAsync()
        {
            await _lost.CancelAsync().ConfigureAwait(false);
            await _heartbeat.ConfigureAwait(false);
        }
    }
}
