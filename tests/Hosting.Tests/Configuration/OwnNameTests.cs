using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: a node with a name waits for it, listens where it leads, and tells that address. Method: real settings, and a resolver that
/// the test owns.
/// </summary>
public sealed class OwnNameTests : IDisposable
{
    private const string Name = "eu0.example.test";

    private readonly TempDirectory _directory = new();
    private readonly LineLogger<NameWait> _log = new();
    private readonly IConfiguration _configuration = new ConfigurationBuilder().AddInMemoryCollection().Build();
    private volatile string? _address;

    public OwnNameTests()
    {
        CertificateAuthority.Create(_directory.Sub("ca"), "prod", TimeProvider.System)
            .IssueNode("eu-0", "eu", ["192.168.0.5", "127.0.1.1"], CertificateAuthority.DefaultLife).Dispose();
        HubFile.Write(_directory.Sub("hub.json"), new([new("hub-0", "127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3")]));
        var section = _configuration.GetSection("Quicksilver");
        (section["Role"], section["Region"], section["NodeId"], section["Address"]) = ("replica", "eu", "eu-0", Name);
        section["DataDirectory"] = _directory.Sub("data");
        section["Security:Certificate"] = _directory.Sub("ca/eu-0.pem");
        section["Hub:MembersFile"] = _directory.Sub("hub.json");
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Only_a_node_that_has_run_waits_until_its_name_leads_to_its_machine()
    {
        await Assert.ThrowsAsync<ConfigurationException>(() => ReadAsync(Stop));
        DataDirectory.Take(_directory.Sub("data")).Dispose();
        var waiting = ReadAsync(Stop);
        await SeeAsync($"{Name}: it cannot be resolved");
        _address = "203.0.113.1";
        await SeeAsync($"{Name}: it leads to 203.0.113.1");
        _address = "127.0.0.1";
        Assert.Equal(IPAddress.Loopback, (await waiting).Nodes[0].Address);
    }

    [Fact]
    public async Task A_stop_does_not_wait_for_a_silent_resolver()
    {
        using var stop = new CancellationTokenSource();
        var answer = new TaskCompletionSource<IPAddress[]>();
        IPAddress[] Hang(string host)
        {
            _ = stop.CancelAsync();
            return answer.Task.GetAwaiter().GetResult();
        }

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => new NameWait(Hang, TimeProvider.System, () => _log).ReadAsync(_configuration, null, stop.Token));
        answer.SetResult([IPAddress.Loopback]);
    }

    [Theory]
    [InlineData("10.0.0.5", "eu0", false)]
    [InlineData("127.0.0.2", "eu0", false)]
    [InlineData("127.0.0.1", "other", false)]
    [InlineData("127.0.1.1 10.0.0.5 fe80::1", Name, false)]
    [InlineData("127.0.1.1", "other", true)]
    [InlineData("127.0.1.1 fe80::1", Name, true)]
    [InlineData("127.0.0.1 ::1", "eu0", true)]
    [InlineData("127.0.1.1 172.17.0.1 192.168.0.5", Name, false)]
    public void A_node_listens_everywhere_only_if_its_name_does_not_tell_the_address(string found, string machine, bool isEverywhere)
    {
        var node = SettingsReader.Read(_configuration, null, _ => [.. found.Split(' ').Select(IPAddress.Parse)]).Nodes[0];
        node = node with { Name = node.Name! with { Machine = machine } };
        Assert.Equal(isEverywhere ? ListenAddress.Parse("*") : node.Address, node.Listening);
        Assert.Equal(isEverywhere ? $"{Name}:30000" : $"{node.Address}:30000", node.GatewayText);
        Assert.Equal((node.GatewayText, node.GatewayText), (node.ToRosterEntry().Gateway, node.ToRosterEntry().LocalGateway));

        NodeSettings[] closed =
            [node with { Certificate = null }, node with { KnownHub = null }, node with { AdvertisedGateway = "proxy:1" }];
        Assert.All(closed, one => Assert.Equal((node.Address, $"{node.Address}:30000"), (one.Listening, one.PeerGateway)));
    }

    [Theory]
    [InlineData("127.0.1.1 172.17.0.1 192.168.0.5", "192.168.0.5")]
    [InlineData("127.0.1.1 172.17.0.1 10.0.0.5", "10.0.0.5")]
    public void Of_several_addresses_a_node_prefers_that_of_its_certificate(string found, string expected)
    {
        var node = SettingsReader.Read(_configuration, null, _ => [.. found.Split(' ').Select(IPAddress.Parse)]).Nodes[0];
        Assert.Equal((expected, $"{expected}:30000"), ($"{node.Listening}", node.GatewayText));
    }

    private Task<ProcessSettings> ReadAsync(CancellationToken stop) =>
        new NameWait(LookUp, TimeProvider.System, () => _log).ReadAsync(_configuration, null, stop);

    private IPAddress[] LookUp(string host) =>
        _address is { } address ? [IPAddress.Parse(address)] : throw new SocketException((int)SocketError.TryAgain);

    private Task SeeAsync(string text) =>
        Eventually.TrueAsync(() => _log.Lines.Any(line => line.Contains(text, StringComparison.Ordinal)), text, Stop);

    public void Dispose() => _directory.Dispose();
}
