using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Testing;
using Yarp.ReverseProxy.Forwarder;

namespace Quicksilver.Scenarios.Tests.Readers;

/// <summary>A reverse proxy that speaks only HTTP/1.1 on both sides, and passes on no upgrade. It has one port for each node.</summary>
internal sealed class Http1Proxy : IAsyncDisposable
{
    private static readonly ForwarderRequestConfig s_http1 = new()
    {
        Version = HttpVersion.Version11, VersionPolicy = HttpVersionPolicy.RequestVersionExact,
    };

    private readonly List<(int Port, string Url)> _nodes;
    private readonly string _path;
    private readonly X509Certificate2? _certificate;
    private readonly X509Certificate2Collection _chain = [];
    private readonly HttpMessageInvoker _http;
    private readonly WebApplication _app;

    private Http1Proxy(IEnumerable<string> nodes, string path, Tls? tls)
    {
        (_nodes, _path) = ([.. nodes.Select(url => (Ports.Free(), url))], path);
        var handler = new SocketsHttpHandler { UseProxy = false, UseCookies = false, AllowAutoRedirect = false };
        if (tls is not null)
        {
            var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
            policy.CustomTrustStore.ImportFromPemFile(tls.Authorities);
            handler.SslOptions.CertificateChainPolicy = policy;
            _certificate = X509Certificate2.CreateFromPemFile(tls.Certificate, Path.ChangeExtension(tls.Certificate, "key"));
            _chain.ImportFromPemFile(tls.Certificate);
        }

        _http = new(handler);
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddHttpForwarder();
        builder.WebHost.UseKestrel(kestrel => _nodes.ForEach(node => kestrel.Listen(IPAddress.Loopback, node.Port, Configure)));
        _app = builder.Build();
        _app.Run(ForwardAsync);
    }

    /// <summary>In the order of the nodes.</summary>
    public string[] Urls => [.. _nodes.Select(node => $"{(_certificate is null ? "http" : "https")}://127.0.0.1:{node.Port}{_path}")];

    /// <summary>The requests that the nodes have answered, each as its path and its status.</summary>
    public ConcurrentQueue<string> Answered { get; } = new();

    /// <param name="path">The nodes are below this path, and nowhere else.</param>
    public static async Task<Http1Proxy> StartAsync(IEnumerable<string> nodes, string path = "", Tls? tls = null)
    {
        var proxy = new Http1Proxy(nodes, path, tls);
        await proxy._app.StartAsync(TestContext.Current.CancellationToken);
        return proxy;
    }

    private void Configure(ListenOptions port)
    {
        port.Protocols = HttpProtocols.Http1;
        if (_certificate is not null)
        {
            port.UseHttps(_certificate, https => https.ServerCertificateChain = _chain);
        }
    }

    private async Task ForwardAsync(HttpContext context)
    {
        var request = context.Request;
        if (!request.Path.StartsWithSegments(_path, out var rest))
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        request.Path = rest;
        request.Headers.Remove("Upgrade");
        var node = _nodes.Find(node => node.Port == context.Connection.LocalPort).Url;
        if (await _app.Services.GetRequiredService<IHttpForwarder>().SendAsync(context, node, _http, s_http1) == ForwarderError.None)
        {
            Answered.Enqueue($"{rest.Value} {context.Response.StatusCode}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        _http.Dispose();
        _certificate?.Dispose();
    }

    /// <summary>The PEM files of the proxy's own certificate, with its key beside it, and of the authorities of the nodes.</summary>
    public sealed record Tls(string Certificate, string Authorities);
}
