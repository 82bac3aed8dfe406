using System.Collections.Concurrent;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// A cluster with certificates for the tests of one class or collection, with the application <c>admin</c>, and what its nodes log of
/// refusals.
/// </summary>
public sealed class AuditedCluster : IAsyncLifetime
{
    private readonly TempDirectory _directory = new();
    private readonly AuditLines _log = new();

    public LiveCluster Cluster { get; private set; } = null!;

    public string Certificate => PathOf("ca/admin.pem");

    public IReadOnlyCollection<string> Refusals => _log.Lines;

    public string PathOf(string file) => _directory.Sub(file);

    public string HttpPort(string node) => $"127.0.0.1:{Cluster.HttpPort(node)}";

    public async ValueTask InitializeAsync()
    {
        var authority = CertificateAuthority.Create(PathOf("ca"), "prod", TimeProvider.System);
        authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
        Cluster = await LiveCluster.StartAsync(CancellationToken.None, change: settings =>
        {
            authority.IssueNode(settings.NodeId.Value, settings.Region.Value, ["127.0.0.1"], CertificateAuthority.DefaultLife).Dispose();
            return LiveCluster.WithConsul(settings, "routes") with { Certificate = CertificateFiles.Of(PathOf($"ca/{settings.NodeId}.pem")) };
        }, log: _log);
    }

    /// <summary>For the HTTP port of a node, with a secret or token, with the certificate, or with neither.</summary>
    public HttpClient Http(string node, string? bearer = null, bool hasCertificate = false)
    {
        var handler = new SocketsHttpHandler { SslOptions = new() { RemoteCertificateValidationCallback = (_, _, _, _) => true } };
        if (hasCertificate)
        {
            handler.SslOptions.ClientCertificateContext = SslStreamCertificateContext.Create(X509Certificate2.CreateFromPemFile(Certificate, PathOf("ca/admin.key")), null, offline: true);
        }

        var client = new HttpClient(handler) { BaseAddress = new($"https://{HttpPort(node)}") };
        client.DefaultRequestHeaders.Authorization = bearer is null ? null : new("Bearer", bearer);
        return client;
    }

    public async ValueTask DisposeAsync()
    {
        await Cluster.DisposeAsync();
        _directory.Dispose();
    }

    private sealed class AuditLines : ILoggerProvider, ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public ILogger CreateLogger(string categoryName) => categoryName == "Quicksilver.Audit" ? this : NullLogger.Instance;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue(formatter(state, exception));

        public void Dispose()
        {
            // Shared by the nodes.
        }
    }
}

[CollectionDefinition(Name)]
public sealed class Audited : ICollectionFixture<AuditedCluster>
{
    public const string Name = "audited cluster";
}
