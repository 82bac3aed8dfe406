using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>TLS on the ports of a node, and who may speak at each. Raft's is secured where it is opened.</summary>
internal static partial class NodeSecurity
{
    /// <summary>
    /// For how long a node that has run looks again at a certificate that cannot be used: its files are being replaced, or the clock of a machine that
    /// starts is not set yet.
    /// </summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>Loads the certificate of a node; null for one without. Throws <see cref="ConfigurationException"/> where it cannot be used, or is another node's.</summary>
    public static async Task<PeerTransport?> LoadAsync(NodeSettings settings, bool hasRun, TimeProvider time, ILoggerFactory loggers, CancellationToken cancellation)
    {
        if (settings.Certificate is not { } files)
        {
            return null;
        }

        var logger = loggers.CreateLogger(typeof(NodeSecurity).FullName!);
        PeerTransport? transport = null;
        void OnExpires(DateTimeOffset end)
        {
            if (transport is not null)
            {
                LogExpires(logger, files.Certificate, end.UtcDateTime, transport.RenewalAdvice);
            }
        }

        for (long? start = null; transport is null; )
        {
            try
            {
                transport = new(files, time, problem => LogNotReplaced(logger, problem), OnExpires)
                {
                    AllowsPlain = settings.AllowsPlain, OnClosed = (peer, why, count) => LogClosed(logger, count, peer, why),
                };
            }
            catch (CertificateException e)
            {
                if (hasRun && await ClockWait.TryWaitAsync(files, time, logger, cancellation))
                {
                    start = null;
                    continue;
                }

                if (!hasRun || (start is { } first && time.GetElapsedTime(first) >= Patience))
                {
                    var advice = settings.KnownHub is null || e.HasAdvice ? "" : $" {CertificateAdvice.ForMachine(files.Certificate)}.";
                    throw new ConfigurationException("Quicksilver:Security", e.File, e.Message + advice);
                }

                if (start is null)
                {
                    start = time.GetTimestamp();
                    LogNotUsable(logger, (int)Patience.TotalSeconds, e.Message.TrimEnd('.'));
                }

                await Task.Delay(Pause, time, cancellation);
            }
        }

        var name = transport.Current.Name;
        if (name.Region == settings.Region && name.Name == settings.NodeId)
        {
            return transport;
        }

        transport.Dispose();
        throw new ConfigurationException(
            "Quicksilver:Security:Certificate", files.Certificate, $"it is for {name}, this is node {settings.NodeId} of region {settings.Region}. Make one with qs certificates node.");
    }

    /// <summary>
    /// All nodes and trusted applications reach the gateway. The silo has no other silo to talk to, and Orleans would not check the rights
    /// of one, so it closes each such connection.
    /// </summary>
    public static void SecureSilo(ISiloBuilder silo, NodeSettings settings, TimeProvider time)
    {
        silo.Configure<SiloConnectionOptions>(o =>
        {
            o.ConfigureSiloInboundConnection(Close);
            o.ConfigureSiloOutboundConnection(Close);
            if (settings.Transport is { } transport)
            {
                o.ConfigureGatewayInboundConnection(connections => SecureGateway(connections, transport, time));
            }
        });

        static void Close(IConnectionBuilder connections) => connections.Use(static _ => static _ => Task.CompletedTask);
    }

    private static void SecureGateway(IConnectionBuilder connections, PeerTransport transport, TimeProvider time)
    {
        var refusals = new Refusals(connections.ApplicationServices, "gateway", time);
        new PlainTextGuard(from => refusals.AddPlain(from, transport), PeerStream.Closed.ToArray(), time)
            .Guard(connections, () => connections.UsePeerServerTls(transport, refusals.Add));
    }

    /// <summary>Health can be asked without a certificate, as load balancers do; one that is shown must be of this cluster.</summary>
    public static void SecureHttp(ListenOptions listener, NodeSettings settings, TimeProvider time, string port = "HTTP")
    {
        if (settings.Transport is not { } transport)
        {
            return;
        }

        var refusals = new Refusals(listener.ApplicationServices, port, time);
        new PlainTextGuard(from => refusals.AddPlain(from, transport), NeedsHttps, time).Guard(listener, () => listener.UseHttps(new TlsHandshakeCallbackOptions
        {
            HandshakeTimeout = PeerStream.HandshakeLimit,
            OnConnection = handshake =>
            {
                var options = transport.ForServer(
                    static _ => null, why => refusals.Add(handshake.Connection.RemoteEndPoint, why), OrleansTls.ToPeerConnection(handshake.Connection));
                var judge = options.RemoteCertificateValidationCallback!;
                options.RemoteCertificateValidationCallback = (sender, certificate, chain, errors) => certificate is null || judge(sender, certificate, chain, errors);
                return new(options.OpenToClients());
            },
        }));
    }

    private static byte[] NeedsHttps { get; } =
        "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Type: text/plain\r\nContent-Length: 23\r\n\r\nThis port needs HTTPS.\n"u8.ToArray();

    /// <summary>Whether who asks over HTTP may hear more than whether the node is ready.</summary>
    public static bool IsTrusted(HttpContext context, NodeSettings settings) =>
        settings.Transport is null or { AllowsPlain: true } || context.Connection.ClientCertificate is not null;

    /// <summary>Whose certificate a request came with; null for none.</summary>
    public static PeerName? NameOf(HttpContext context) => context.Connection.ClientCertificate is { } certificate ? PeerName.Of(certificate) : null;

    /// <summary>Says each refusal once a minute: who tries does so again and again.</summary>
    private sealed class Refusals(IServiceProvider services, string port, TimeProvider time)
    {
        private readonly ILogger _logger = ((ILoggerFactory)services.GetService(typeof(ILoggerFactory))!).CreateLogger(typeof(NodeSecurity).FullName!);
        private readonly OncePerMinute _told = new(time);

        public void Add(EndPoint? from, string why)
        {
            if (_told.IsNew(why))
            {
                LogRefused(_logger, port, AddressOf(from), why);
            }
        }

        /// <summary>Somebody without TLS; true where he may go on.</summary>
        public bool AddPlain(EndPoint? from, PeerTransport transport)
        {
            if (!transport.AllowsPlain)
            {
                Add(from, "it does not use TLS");
            }
            else if (_told.IsNew(AddressOf(from)))
            {
                LogPlain(_logger, port, AddressOf(from));
            }

            return transport.AllowsPlain;
        }

        private static string AddressOf(EndPoint? from) => (from as IPEndPoint)?.Address.ToString() ?? "another machine";
    }

    [LoggerMessage(1, LogLevel.Warning, "Refused a connection to the {Port} port from {Address}: {Why}. If that caller is yours, see docs/security.md")]
    private static partial void LogRefused(ILogger logger, string port, string address, string why);

    [LoggerMessage(6, LogLevel.Warning, "Closed {Count} connections with {Peer}: {Why}. If that peer is still wanted, give it a new certificate")]
    private static partial void LogClosed(ILogger logger, int count, PeerName? peer, string why);

    [LoggerMessage(4, LogLevel.Warning, "A connection to the {Port} port from {Address} does not use TLS. It will be refused without Security:Plain. Give that caller a certificate first")]
    private static partial void LogPlain(ILogger logger, string port, string address);

    [LoggerMessage(3, LogLevel.Warning, "The certificate {File} expires on {Date:yyyy-MM-dd}. Renew it before then. {Advice}")]
    private static partial void LogExpires(ILogger logger, string file, DateTime date, string advice);

    [LoggerMessage(5, LogLevel.Warning, "The certificate of this node cannot be used yet, trying again for {Seconds} s: {Why}. No action is needed while its files are being replaced")]
    private static partial void LogNotUsable(ILogger logger, int seconds, string why);

    [LoggerMessage(2, LogLevel.Error, "New certificate files cannot be used, the old ones stay in use: {Why}. Correct the files before the old certificate expires")]
    private static partial void LogNotReplaced(ILogger logger, string why);
}
