using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Quicksilver.Core;

namespace Quicksilver.Client;

/// <summary>
/// Asks a gateway who it is, before any Orleans client is made: only this gives a clear answer for a mistyped port, a wrong
/// cluster, or something that is no gateway at all.
/// </summary>
internal static class GatewayProbe
{
    /// <summary>No more addresses of one name are asked.</summary>
    private const int MaxAddresses = 16;

    /// <summary>
    /// Asks what is at a host and port. Where a name stands for several addresses, all are asked at once and the first gateway among them counts:
    /// one after the other, a single address from which nothing comes back would hide those behind it.
    /// </summary>
    public static Task<Probe> AskAsync(string host, int port, TimeSpan timeout, TimeProvider time, CancellationToken cancellation) =>
        AskAsync(host, port, timeout, time, transport: null, cancellation);

    /// <param name="accepted">Is called for each connection that the other side accepts.</param>
    internal static async Task<Probe> AskAsync(
        string host, int port, TimeSpan timeout, TimeProvider time, PeerTransport? transport, CancellationToken cancellation,
        Action? accepted = null)
    {
        using var limit = new CancellationTokenSource(timeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
        Probe probe;
        try
        {
            if (!IPAddress.TryParse(host, out var literal))
            {
                // Resolving cannot be stopped everywhere; waiting for it can.
                var addresses = await GatewayHosts.ResolveAsync(host, linked.Token).WaitAsync(linked.Token).ConfigureAwait(false);
                IPEndPoint[] endpoints = [.. addresses.Take(MaxAddresses).Select(address => new IPEndPoint(address, port))];
                probe = await AskAnyAsync(endpoints, timeout, linked.Token, transport, accepted).ConfigureAwait(false);
            }
            else
            {
                probe = await AskOneAsync(new(literal, port), timeout, transport, accepted, linked.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            probe = new(ProbeResult.Refused, null, $"the name was not resolved within {timeout.TotalSeconds:0.#} s");
        }
        catch (SocketException e)
        {
            probe = new(ProbeResult.Refused, null, e.Message);
        }

        cancellation.ThrowIfCancellationRequested();
        return probe;
    }

    /// <summary>The first gateway that answers; where none does, the failure that says most.</summary>
    internal static async Task<Probe> AskAnyAsync(
        IPEndPoint[] endpoints, TimeSpan timeout, CancellationToken stop, PeerTransport? transport = null, Action? accepted = null)
    {
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var asked = endpoints.Select(endpoint => AskOneAsync(endpoint, timeout, transport, accepted, enough.Token)).ToList();
        var found = new Probe(ProbeResult.Refused, null, "the host name has no address");
        for (var isFirst = true; asked.Count > 0; isFirst = false)
        {
            var ended = await Task.WhenAny(asked).ConfigureAwait(false);
            asked.Remove(ended);
            var probe = await ended.ConfigureAwait(false);
            if (probe.Result == ProbeResult.Quicksilver)
            {
                found = probe;
                break;
            }

            found = isFirst || probe.Result > found.Result ? probe : found;
        }

        await enough.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(asked).ConfigureAwait(false);
        return found;
    }

    /// <summary>Never throws for what the other side does; stopped, it says so as a time-out.</summary>
    private static async Task<Probe> AskOneAsync(
        IPEndPoint endpoint, TimeSpan timeout, PeerTransport? transport, Action? accepted, CancellationToken stop)
    {
        var connected = false;
        try
        {
            using var client = new TcpClient(endpoint.AddressFamily) { NoDelay = true };
            await client.ConnectAsync(endpoint, stop).ConfigureAwait(false);
            connected = true;
            accepted?.Invoke();
            PeerName? name = null;
            var shown = transport?.Current;
            var stream = await PeerStream.ConnectAsync(client.Client, transport, peer => Probe.JudgeGateway(name = peer), stop).ConfigureAwait(false);
            await using var closing = stream.ConfigureAwait(false);

            await stream.WriteAsync(RequestOf(isSecured: transport is not null), stop).ConfigureAwait(false);
            var answer = await ReadAnswerAsync(stream, transport is not null, stop).ConfigureAwait(false);
            if (name is not null && answer.Hello is { } hello && (hello.Node, hello.Region, hello.Role == NodeRole.Hub) != (name.Name, name.Region, name.IsOfHub))
            {
                return new(ProbeResult.SomethingElse, null, $"it says that it is node {hello.Node} of region {hello.Region}, and its certificate is for {name}");
            }

            if (name is not null && (answer.IsRevoked || answer.Hello is not null))
            {
                transport!.OnProbed?.Invoke(shown!, name, answer.IsRevoked);
            }

            return answer with { Endpoint = endpoint, IsSecured = transport is not null };
        }
        catch (NoTlsException) when (transport is { AllowsPlain: true })
        {
            return await AskOneAsync(endpoint, timeout, transport: null, accepted: null, stop).ConfigureAwait(false);
        }
        catch (PeerRefusedException e)
        {
            return new(ProbeResult.Closed, null, e.Message);
        }
        catch (OperationCanceledException)
        {
            return new(connected ? ProbeResult.Silent : ProbeResult.Refused, null, $"no response within {timeout.TotalSeconds:0.#} s");
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            return new(connected ? ProbeResult.SomethingElse : ProbeResult.Refused, null, e.Message) { LacksTls = e is NoTlsException };
        }
    }

    private static byte[] RequestOf(bool isSecured) =>
        isSecured ? [.. GatewayStarting.Request, .. RevocationNotice.Question] : GatewayStarting.Request.ToArray();

    private static async Task<Probe> ReadAnswerAsync(Stream stream, bool isSecured, CancellationToken cancellation)
    {
        var buffer = new byte[GatewayHello.MaxBytes + 16];
        var length = 0;
        while (true)
        {
            int read;
            try
            {
                read = await stream.ReadAsync(buffer.AsMemory(length), cancellation).ConfigureAwait(false);
            }
            catch (IOException) when (isSecured && length == 0)
            {
                read = 0;
            }

            if (read == 0 && length == 0 && isSecured)
            {
                // The last word of a handshake is the gateway's, and it says no by this.
                return new(ProbeResult.Closed, null, "it does not accept the certificate of this client, for a reason that is in its log");
            }

            length += read;
            if (isSecured && buffer.AsSpan(0, length).StartsWith(RevocationNotice.Answer))
            {
                return new(ProbeResult.Closed, null, "it does not accept the certificate of this client, which is revoked")
                {
                    IsRevoked = true,
                };
            }

            switch (GatewayHello.TryDecode(buffer.AsSpan(0, length), out var hello))
            {
                case OperationStatus.Done:
                    return new(ProbeResult.Quicksilver, hello, "");
                case OperationStatus.InvalidData when buffer.AsSpan(0, length).StartsWith(PeerStream.Closed):
                    return new(
                        ProbeResult.Closed, null,
                        "it takes only clients with a certificate of its cluster. Set the option Certificate, "
                        + "or run 'qs login' with the node's HTTP port");
                case OperationStatus.InvalidData when buffer.AsSpan(0, length).StartsWith("HTTP/1."u8):
                    // A node says so in the same packet, and so do most proxies.
                    return buffer.AsSpan(0, length).IndexOf("HTTPS"u8) >= 0
                        ? new(ProbeResult.Closed, null, "it is an HTTPS port. Sign in with 'qs login', or use credentials or a token")
                        : new(ProbeResult.SomethingElse, null, "it uses another protocol, HTTP. Use the gateway port of the node");
                case OperationStatus.InvalidData when GatewayStarting.TryDecode(buffer.AsSpan(0, length), out var step):
                    if (step is not null)
                    {
                        return new(ProbeResult.Silent, null, $"starting: {step}") { Starting = step };
                    }

                    break;
                case OperationStatus.InvalidData:
                    return new(ProbeResult.SomethingElse, null, "it uses another protocol");
            }

            if (read == 0)
            {
                return new(ProbeResult.SomethingElse, null, "it closed the connection without a response, as another Orleans silo would");
            }
        }
    }
}
