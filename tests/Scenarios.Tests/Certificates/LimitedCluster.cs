using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>A hub, the tier <c>eu</c>, and <c>us</c> below it, with limited certificates. Region <c>ap</c> has a certificate and no node.</summary>
public sealed class LimitedCluster : IAsyncLifetime
{
    private static readonly string[][] Principals =
    [
        ["reader", "--read", "flags"], ["writer", "--read", "flags", "--write", "flags/own/"], ["operator", "--operate"], ["backup", "--backup"],
        ["root", "--read", "*", "--write", "*", "--manage", "*", "--access", "--maintain", "--backup"],
    ];

    private readonly TempDirectory _directory = new();
    private readonly List<IDisposable> _transports = [];

    public LiveCluster Cluster { get; private set; } = null!;

    public LogLines Log { get; } = new();

    public KeyspaceId Flags { get; private set; }

    public KeyspaceId Secrets { get; private set; }

    internal CertificateAuthority Authority { get; private set; } = null!;

    public string PathOf(string name) => _directory.Sub(name);

    public string CertificateOf(string name) => PathOf($"ca/{name}.pem");

    public async ValueTask InitializeAsync()
    {
        Authority = CertificateAuthority.Create(PathOf("ca"), "prod", TimeProvider.System);
        Array.ForEach(["admin", "nobody", "reader", "writer", "operator", "backup"], AddApplication);
        Authority.IssueNode("ap", "ap", [], CertificateAuthority.DefaultLife).Dispose();
        var tier = "";
        Cluster = await LiveCluster.StartAsync(CancellationToken.None, log: Log, change: settings =>
        {
            Authority.IssueNode(settings.NodeId.Value, settings.Region.Value, ["127.0.0.1"], CertificateAuthority.DefaultLife).Dispose();
            tier = settings.NodeId.Value == "eu" ? settings.GatewayText : tier;
            return settings with
            {
                Certificate = CertificateFiles.Of(CertificateOf(settings.NodeId.Value)), Upstreams = settings.NodeId.Value == "us" ? [tier] : settings.Upstreams,
                Authority = settings.Role == NodeRole.Hub ? CertificateOf("ca") : null,
            };
        });
        await using var admin = Connect("admin", "hub");
        foreach (var keyspace in new[] { "flags", "secrets" })
        {
            await admin.Catalog.CreateAsync(keyspace);
            await admin.Keyspace(keyspace).PutAsync("k", $"of {keyspace}");
        }

        (Flags, Secrets) = ((await admin.Catalog.FindAsync("flags"))!.Id, (await admin.Catalog.FindAsync("secrets"))!.Id);
        foreach (var principal in Principals)
        {
            await File.WriteAllTextAsync(PathOf($"{principal[0]}.key"), await QsAsync(["access", "add", .. principal]));
        }

        await QsAsync("access", "certificates", "limited");
        await Cluster.LevelAsync("us", CancellationToken.None);
    }

    public void AddApplication(string name) => Authority.IssueApplication(name, CertificateAuthority.DefaultLife).Dispose();

    /// <summary>Runs a command that must succeed, as the administrator at the hub.</summary>
    public async Task<string> QsAsync(params string[] args)
    {
        var run = await Cluster.QsAsync("hub", [.. args, "--certificate", CertificateOf("admin")]);
        Assert.True(run.ExitCode == 0, run.Errors);
        return run.Output;
    }

    public QuicksilverClient Connect(string certificate, string node) => new(
        new() { Gateways = { Cluster.Gateway(node) }, Certificate = CertificateOf(certificate), Deadline = Eventually.Deadline, ReportState = false },
        TimeProvider.System, NullLoggerFactory.Instance);

    internal PeerTransport TransportOf(string certificate)
    {
        var transport = ClientCertificate.Load(CertificateOf(certificate), TimeProvider.System, NullLoggerFactory.Instance)!;
        _transports.Add(transport);
        return transport;
    }

    /// <summary>For grain calls that no client would make.</summary>
    internal GatewayLink Link(string certificate, string node)
    {
        var link = new GatewayLink(
            new() { Gateways = [Cluster.Gateway(node)], Transport = TransportOf(certificate), ResponseTimeout = Eventually.Deadline },
            TimeProvider.System, NullLoggerFactory.Instance);
        link.Start();
        return link;
    }

    public async ValueTask DisposeAsync()
    {
        await Cluster.DisposeAsync();
        _transports.ForEach(transport => transport.Dispose());
        _directory.Dispose();
    }
}
