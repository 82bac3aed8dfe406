using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests.Joining;

/// <summary>
/// Goal: a cluster that was joined by tokens needs nobody to look after its certificates or its lists of members, whatever happens to
/// the hub. Method: certificates that are renewed every 20 s, and an application whose calls must all succeed.
/// </summary>
[Collection(Alone.Name)]
public sealed class RenewalTests : IAsyncDisposable
{
    private const string Hub0 = "10.0.0.1", Hub1 = "10.0.0.2", Hub2 = "10.0.0.3", Eu0 = "10.1.0.1", Eu1 = "10.1.0.2", Eu2 = "10.1.0.3";

    private readonly Machines _machines = new(network: 202);
    private readonly TempDirectory _safe = new();
    private int _changes;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Nodes_renew_through_an_outage_a_revocation_the_loss_of_the_first_machine_and_a_restore()
    {
        // The region joins a hub of one.
        await InitAsync("--Quicksilver:Security:CertificateLife=4m");
        await _machines.JoinAsync(Eu1, "--region eu", at: Hub0);
        await _machines.JoinAsync(Hub1, "--hub", at: Hub0);
        await _machines.JoinAsync(Hub2, "--hub", at: Hub0);
        await using var reader = Connect();
        await using var reads = Paced(_ => reader.Keyspace("flags").GetAsync("change", ReadOptions.Eventual, Stop).AsTask());
        await using (var writer = Connect())
        await using (var writes = Paced(number => writer.Keyspace("flags").PutAsync("load", $"{number}", cancellation: Stop).AsTask()))
        {
            await RenewAsync(3, Hub0, Hub1, Hub2, Eu0, Eu1);
            await writes.ProgressAsync(10, Stop);
            await writes.StopAsync();
        }

        await _machines.KillAsync(Hub0, Hub1, Hub2);
        await _machines.SeeAsync(
            Hub0, $"qs status -g {Eu0}:30000", status => status.Errors.Contains("is not renewed", StringComparison.Ordinal));
        await _machines.StartAsync(Hub0, Hub1, Hub2);
        await RenewAsync(1, Hub0, Hub1, Hub2, Eu0, Eu1);

        await _machines.RunAsync(Hub0, "qs certificates revoke eu-1");
        var last = SerialOf(Eu1);
        const string Renew = "cd node/certificates; curl -fsS --noproxy '*' -d '' --cacert ca.pem --cert node.pem --key node.key "
            + $"https://{Hub0}:8080/join/renewal";
        await _machines.RunAsync(Eu0, Renew);
        Assert.NotEqual(0, (await _machines.TryAsync(Eu1, Renew)).Code);
        await RenewAsync(2, Eu0);
        Assert.Equal(last, SerialOf(Eu1));

        await _machines.LoseAsync(Hub0, Eu1);
        await _machines.JoinAsync(Eu2, "--region eu", at: Hub1);
        await RenewAsync(1, Hub1, Hub2, Eu0, Eu2);
        await FollowAsync(Hub1, Eu0, Eu2);

        var early = (await _machines.RunAsync(Hub1, "qs invite --region eu")).Trim();
        await _machines.RunAsync(Hub1, $"qs backup {_safe.Sub("backup")}");
        await _machines.LoseAsync(Hub1, Hub2);
        await _machines.RunAsync(Hub2, $"qs restore {_safe.Sub("backup")} node/hub-0 --accept-loss");
        await _machines.RunAsync(Hub2, $"quicksilver init prod --address {Hub2} --authority-key {_safe.Sub("ca.key")}");
        await FollowAsync(Hub2, Eu0, Eu2);
        await Eventually.TrueAsync(
            () => Read(Eu0, own => own.NotAfter - own.NotBefore).Days > 300, "a certificate of the restored hub", Stop);
        Assert.Contains(
            "before a restore", (await _machines.TryAsync(Eu1, early.Replace(" ADDRESS", $" {Eu1}"))).Errors, StringComparison.Ordinal);
        await _machines.JoinAsync(Hub0, "--hub", at: Hub2);
        await reads.ProgressAsync(10, Stop);
        await reads.StopAsync();
    }

    [Fact(Explicit = true)]
    public async Task A_region_follows_a_new_authority()
    {
        await InitAsync("");
        await _machines.RunAsync(Hub0, "qs certificates init prod --directory new; cat new/ca.pem >> node/certificates/ca.pem");
        await _machines.RunAsync(Hub0, $"cat new/ca.pem >> {_safe.Sub("shop.key")}");
        await Eventually.TrueAsync(() => AuthoritiesOf(Eu0) == 2, "both authorities in the region", Stop);
        var before = IssuerOf(Eu0);
        await _machines.RunAsync(Hub0, $"cp new/ca.key node/certificates/ca.key; quicksilver init prod --address {Hub0}");
        await Eventually.TrueAsync(() => IssuerOf(Eu0) != before, "a certificate of the new authority", Stop);
        await _machines.RunAsync(Hub0, "cp new/ca.pem node/certificates/ca.pem");
        await Eventually.TrueAsync(() => AuthoritiesOf(Eu0) == 1, "only the new authority in the region", Stop);
        await FollowAsync(Hub0, Eu0);

        string IssuerOf(string machine) =>
            Read(machine, own => Convert.ToHexString(own.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().Single().RawData));

        int AuthoritiesOf(string machine) =>
            File.ReadAllText(_machines.PathOf(machine, "node/certificates/ca.pem")).Split("BEGIN ").Length - 1;
    }

    [Fact(Explicit = true)]
    public async Task The_first_member_is_repaired_without_forming_a_second_hub_and_another_one_moves()
    {
        await InitAsync("");
        await _machines.JoinAsync(Hub1, "--hub", at: Hub0);
        await _machines.JoinAsync(Hub2, "--hub", at: Hub0);
        await _machines.SeeAsync(
            Hub1, "qs status", status => status.Code == 0 && !status.Errors.Contains("attention", StringComparison.Ordinal));
        await _machines.KillAsync(Hub0);
        Directory.Delete(_machines.PathOf(Hub0, "node/hub-0"), recursive: true);
        var starting = _machines.StartAsync(Hub0);
        await Eventually.TrueAsync(() => _machines.LogOf(Hub0).Contains("qs hub repair", StringComparison.Ordinal), "the advice", Stop);
        await _machines.RunAsync(Hub1, "qs hub repair hub-0");
        await starting;
        await FollowAsync(Hub0, Eu0);

        await _machines.KillAsync(Hub2);
        await _machines.RunAsync(Hub2, $"sed -i 's/{Hub2}/10.0.0.9/' node/settings.json");
        await _machines.StartAsync(Hub2);
        await _machines.RunAsync(Hub0, "qs hub move -g 10.0.0.9:30000");
        await _machines.SeeAsync(Eu0, "grep 10.0.0.9:32000 node/certificates/hub.json | grep 10.0.0.9:8080", found => found.Code == 0);
    }

    private async Task InitAsync(string settings)
    {
        await _machines.RunAsync(
            Hub0, $"quicksilver init prod --address {Hub0} {settings}; cp node/certificates/ca.key {_safe.Sub("ca.key")}");
        await _machines.RunAsync(
            Hub0, $"umask 077; qs keyspace create flags; qs access add shop --read flags --write flags > {_safe.Sub("shop.key")}");
        await _machines.JoinAsync(Eu0, "--region eu", at: Hub0);
    }

    private QuicksilverClient Connect() => new(
        new() { Gateways = { _machines.Localize($"{Eu0}:8080") }, Credentials = _safe.Sub("shop.key") }, TimeProvider.System,
        NullLoggerFactory.Instance);

    /// <summary>At most 100 calls a second, which leaves the processors to the nodes that start.</summary>
    private static Load Paced(Func<int, Task> call) => new(1, (_, number) => Task.WhenAll(call(number), Task.Delay(10, Stop)));

    private T Read<T>(string machine, Func<X509Certificate2, T> read)
    {
        using var certificate = X509Certificate2.CreateFromPem(File.ReadAllText(_machines.PathOf(machine, "node/certificates/node.pem")));
        return read(certificate);
    }

    private string SerialOf(string machine) => Read(machine, own => own.SerialNumber);

    private Task RenewAsync(int times, params string[] machines) => Task.WhenAll(machines.Select(async machine =>
    {
        for (var i = 0; i < times; i++)
        {
            var before = SerialOf(machine);
            await Eventually.TrueAsync(() => SerialOf(machine) != before, $"a renewal at {machine}", Stop);
        }
    }));

    private async Task FollowAsync(string hub, params string[] replicas)
    {
        await _machines.RunAsync(hub, $"qs put flags change {++_changes}");
        foreach (var replica in replicas)
        {
            var get = $"qs get flags change --credentials {_safe.Sub("shop.key")} -g {replica}:8080";
            await _machines.SeeAsync(replica, get, read => read.Output.Trim() == $"{_changes}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _machines.DisposeAsync();
        _safe.Dispose();
    }
}
