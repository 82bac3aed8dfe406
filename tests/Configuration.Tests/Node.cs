using System.Net;
using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>A hub of one node in this process, which can be stopped and restored.</summary>
public class Node : IAsyncLifetime
{
    private readonly TempDirectory _directory = new();
    private NodeSettings _settings = null!;
    private NodeHost? _host;
    private QuicksilverClient _client = null!;

    public int Port => _settings.Ports.Http;

    public string Url => $"http://127.0.0.1:{Port}";

    public string Gateway => _settings.GatewayText;

    protected virtual bool IsSecured => false;

    public string PathOf(string file) => _directory.Sub(file);

    public async ValueTask InitializeAsync()
    {
        if (IsSecured)
        {
            var authority = CertificateAuthority.Create(PathOf("ca"), "prod", TimeProvider.System);
            authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
            authority.IssueNode("hub", "hub", [], CertificateAuthority.DefaultLife).Dispose();
        }

        _settings = new()
        {
            Role = NodeRole.Hub, NodeId = NodeId.Parse("hub"), Region = RegionName.Parse("hub"), DataDirectory = PathOf("data"), HotRows = 20_000,
            Ports = new(Ports.Free(), Ports.Free(), Ports.Free()), HubMembers = [new(NodeId.Parse("hub"), new(IPAddress.Loopback, Ports.Free()))],
            Patience = Eventually.Deadline, Certificate = IsSecured ? CertificateFiles.Of(PathOf("ca/hub.pem")) : null,
        };
        await StartAsync();
    }

    public async Task StartAsync(string data = "data")
    {
        _host = await NodeHost.StartAsync(_settings with { DataDirectory = PathOf(data) }, TimeProvider.System, log => log.SetMinimumLevel(LogLevel.None), default);
        await Eventually.TrueAsync(() => _host.NotReady is null, "a ready node", default);
        _client = new(
            new() { Deadline = Eventually.Deadline, Gateways = { _settings.GatewayText }, Certificate = IsSecured ? PathOf("ca/admin.pem") : null },
            TimeProvider.System, NullLoggerFactory.Instance);
    }

    public async Task StopAsync()
    {
        await _client.DisposeAsync();
        await _host!.DisposeAsync();
        _host = null;
    }

    /// <summary>One transaction; creates the keyspace if it is missing.</summary>
    public async Task PutAsync(string keyspace, params (string Key, string Value)[] rows)
    {
        if (await _client.Catalog.FindAsync(keyspace, ReadOptions.Linearizable) is null)
        {
            await _client.Catalog.CreateAsync(keyspace);
        }

        await Keyspace(keyspace).CommitAsync([], [.. rows.Select(row => Mutation.Put(row.Key, Encoding.UTF8.GetBytes(row.Value)))]);
    }

    public IKeyspace Keyspace(string name) => _client.Keyspace(name);

    public async Task<string> QsAsync(params string[] args)
    {
        var (code, output, errors) = await RunQsAsync(args);
        Assert.True(code == 0, errors);
        return output;
    }

    public async Task<(int ExitCode, string Output, string Errors)> RunQsAsync(params string[] args)
    {
        using var output = new MemoryStream();
        await using var errors = new StringWriter();
        string[] at = args[0] == "restore" ? [] : ["--gateway", _settings.GatewayText, "--timeout", "60"];
        var code = await QsCommand.RunAsync([.. args, .. at, .. IsSecured ? ["--certificate", PathOf("ca/admin.pem")] : (string[])[]], output, errors);
        return (code, Encoding.UTF8.GetString(output.ToArray()), errors.ToString());
    }

    public async ValueTask DisposeAsync()
    {
        if (_host is not null)
        {
            await StopAsync();
        }

        _directory.Dispose();
    }
}

public sealed class SecuredNode : Node
{
    protected override bool IsSecured => true;
}
