using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;
using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Dashboard;

/// <summary>The dashboard with a web server of its own. It needs no node to start, to show its page, and to let people in.</summary>
internal sealed class DashboardServer : IAsyncDisposable
{
    /// <summary>For requests that are being answered when it stops.</summary>
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(2);

    private readonly WebApplication _app;
    private readonly PeerTransport? _transport;
    private readonly DashboardOptions _options;

    private DashboardServer(WebApplication app, PeerTransport? transport, DashboardOptions options) => (_app, _transport, _options) = (app, transport, options);

    /// <summary>Where it answers. If it listens on all addresses, the host is one of its certificate.</summary>
    public Uri Address { get; private set; } = null!;

    internal IServiceProvider Services => _app.Services;

    /// <summary>
    /// Starts it. Other addresses than loopback need <see cref="DashboardOptions.Certificate"/>, which secures the port then, and its names are
    /// <see cref="DashboardOptions.Hosts"/>. Throws <see cref="ArgumentException"/> for options that are not usable, and <see cref="IOException"/> where it
    /// cannot listen there.
    /// </summary>
    /// <param name="endpoint">Port 0 for a free one.</param>
    public static Task<DashboardServer> StartAsync(DashboardOptions options, IPEndPoint endpoint, CancellationToken cancellation) =>
        StartAsync(options, endpoint, static _ => { }, cancellation);

    /// <param name="change">Of its services, before those of the dashboard are added.</param>
    internal static async Task<DashboardServer> StartAsync(DashboardOptions options, IPEndPoint endpoint, Action<WebApplicationBuilder> change, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(endpoint);
        PeerTransport? transport = null;
        if (!IPAddress.IsLoopback(endpoint.Address) && !options.UsesPlainHttp)
        {
            transport = ClientCertificate.Load(options.Certificate, TimeProvider.System, NullLoggerFactory.Instance)
                ?? throw new ArgumentException($"The dashboard can listen on {endpoint.Address} only with a certificate: others could read what is sent.");
            foreach (var name in transport.Current.Own.Extensions.OfType<X509SubjectAlternativeNameExtension>().SelectMany(names => names.EnumerateDnsNames()))
            {
                options.Hosts.Add(name);
            }
        }

        var server = new DashboardServer(Build(options, endpoint, transport, change), transport, options);
        try
        {
            await server._app.StartAsync(cancellation).ConfigureAwait(false);
            var bound = new Uri(server.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First());
            var isOnAll = endpoint.Address.Equals(IPAddress.Any) || endpoint.Address.Equals(IPAddress.IPv6Any);
            var host = transport is null ? $"{IPAddress.Loopback}" : HostOf(transport.Current.Own);
            server.Address = isOnAll ? new UriBuilder(bound) { Host = host }.Uri : bound;
            return server;
        }
        catch (Exception e)
        {
            await server.DisposeAsync().ConfigureAwait(false);

            // Only a port that is taken is an IOException already.
            if (e is SocketException socket)
            {
                throw new IOException($"Cannot listen on {endpoint}: {socket.Message.TrimEnd('.')}.", e);
            }

            throw;
        }
    }

    /// <summary>The host of a certificate by which browsers most likely reach it.</summary>
    private static string HostOf(X509Certificate2 certificate) => certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
        .SelectMany(names => names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(address => $"{address}")))
        .Where(host => host is not ("0.0.0.0" or "::") && Uri.CheckHostName(host) != UriHostNameType.Unknown)
        .OrderBy(host => host is "localhost" or "127.0.0.1" or "::1").FirstOrDefault("localhost");

    private static WebApplication Build(DashboardOptions options, IPEndPoint endpoint, PeerTransport? transport, Action<WebApplicationBuilder> change)
    {
        // Empty: no configuration files, and no watchers for them.
        var builder = WebApplication.CreateEmptyBuilder(new()
        {
            ApplicationName = "quicksilver-dashboard", EnvironmentName = Environments.Production, ContentRootPath = AppContext.BaseDirectory,
        });
        builder.Services.Replace(ServiceDescriptor.Singleton<IHostLifetime, OwnedHostLifetime>());
        builder.Services.Configure<HostOptions>(o => o.ShutdownTimeout = StopTime);
        ConfigureLogging(builder.Logging);
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxRequestLineSize = Api.HttpRules.MaxRequestLineBytes;
            kestrel.Listen(endpoint, listener => Secure(listener, transport));
        });
        change(builder);
        builder.Services.AddQuicksilverDashboard(options);
        var app = builder.Build();
        app.MapQuicksilverDashboard();
        return app;
    }

    /// <summary>Who changed what, and what is wrong, on standard error.</summary>
    private static void ConfigureLogging(ILoggingBuilder logging)
    {
        logging.AddSimpleConsole(console =>
        {
            console.SingleLine = true;
            console.UseUtcTimestamp = true;
            console.TimestampFormat = "yyyy-MM-dd'T'HH:mm:ss.fff'Z' ";
            console.ColorBehavior = LoggerColorBehavior.Disabled;
        });
        logging.Services.Configure(static (ConsoleLoggerOptions o) =>
            (o.LogToStandardErrorThreshold, o.QueueFullMode) = (LogLevel.Trace, ConsoleLoggerQueueFullMode.DropWrite));
        logging.SetMinimumLevel(LogLevel.Warning);
        logging.AddFilter(AuditLog.Category, LogLevel.Information);

        // What keeps the server from starting is thrown.
        logging.AddFilter("Microsoft.Extensions.Hosting", LogLevel.None);

        // Tell of each try to reach a gateway that is gone. The page says it better.
        logging.AddFilter("Orleans", LogLevel.Critical);
        logging.AddFilter("Quicksilver.Core", LogLevel.Error);
        logging.AddFilter("Quicksilver.Client", LogLevel.Error);
        logging.AddFilter("Quicksilver.Cluster", LogLevel.Error);
    }

    private static void Secure(ListenOptions listener, PeerTransport? transport)
    {
        if (transport is null)
        {
            return;
        }

        // Browsers have no certificate of the cluster. A replaced one of this side is taken for new connections.
        listener.UseHttps(new TlsHandshakeCallbackOptions
        {
            OnConnection = _ => new(new SslServerAuthenticationOptions
            {
                ServerCertificateContext = transport.Current.Context, EnabledSslProtocols = Tls.OfClients, CipherSuitesPolicy = Tls.ModernSuites,
            }),
        });
    }

    /// <summary>An address that lets a user in. It has his key: only he may see it.</summary>
    public Uri AddressOf(DashboardUser user)
    {
        ArgumentNullException.ThrowIfNull(user);
        return new(Address, $"#{user.Key}");
    }

    /// <summary>An address that lets the first user in once, within a minute: for the command line of a browser, which others on this machine can read.</summary>
    public Uri AddressForOnce() => new(Address, $"#{_app.Services.GetRequiredService<SignIn>().NewTicket(_options.Users[0].Name)}");

    public async ValueTask DisposeAsync()
    {
        using (var limit = new CancellationTokenSource(StopTime))
        {
            await _app.StopAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await _app.DisposeAsync().ConfigureAwait(false);
        _transport?.Dispose();
    }
}
