using System.Security.Cryptography;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Asks a real hub to admit machines that are only a number with a key.</summary>
internal sealed class Admissions(LimitedCluster limited) : IAsyncDisposable
{
    private readonly QuicksilverClient _client = limited.Connect("admin", "hub");
    private readonly Dictionary<int, ECDsa> _keys = [];

    public IKeyspace Rows => _client.Keyspace(AccessRows.Keyspace.Value);

    public MachineRegistry Registry => limited.Cluster["hub"].Engines.Joining.Machines;

    public string History => limited.Cluster["hub"].Status.Position.History.ToString();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public ECDsa KeyOf(int machine) =>
        _keys.TryGetValue(machine, out var key) ? key : _keys[machine] = ECDsa.Create(ECCurve.NamedCurves.nistP256);

    public string IdOf(int machine) => KeyId.Of(Convert.ToBase64String(KeyOf(machine).ExportSubjectPublicKeyInfo()));

    /// <summary>Writes the row that <c>qs invite</c> of version 0.6 writes.</summary>
    public async Task<JoinToken> InviteAsync(string region, string? replaces = null)
    {
        var secret = JoinToken.NewSecret();
        var invitation = new Invitation(region, JoinToken.HashOf(secret), TimeProvider.System.GetUtcNow().AddHours(1), History)
        {
            Replaces = replaces, MaxUses = replaces is not null || region == "hub" ? 1 : null,
        };
        invitation = region == "hub" ? invitation.SignedBy(limited.TransportOf("admin").Current) : invitation;
        await Rows.PutAsync(JoinRows.InvitationPrefix + JoinToken.IdOf(secret), JoinRows.Write(invitation), cancellation: Stop);
        var pin = JoinToken.PinOf(PeerCertificate.ReadAll(limited.CertificateOf("ca"))[0]);
        return new(region, [$"127.0.0.1:{limited.Cluster.HttpPort("hub")}"], [pin], secret);
    }

    /// <param name="hosts">Separated by spaces.</param>
    public AdmissionRequest RequestOf(int machine, JoinToken token, string hosts, string? name = null)
    {
        var all = hosts.Split(' ');
        return new(token.Secret, token.Region, OwnKey.Of(KeyOf(machine), JoinToken.IdOf(token.Secret)), all)
        {
            Name = name, Member = token.Region == "hub" ? new("node", $"{all[0]}:32000", $"{all[0]}:30000", $"{all[0]}:8080") : null,
        };
    }

    /// <summary>Returns the name. A hub machine goes through the route, which approves it as a member.</summary>
    public async Task<string> JoinAsync(int machine, JoinToken token, string hosts, string? name = null)
    {
        var request = RequestOf(machine, token, hosts, name);
        if (token.Region != "hub")
        {
            return await Registry.AdmitByTokenAsync(request, Stop);
        }

        // One attempt has 5 s to connect, which a busy machine can exceed. 'quicksilver join' also retries while the hub is unavailable.
        var files = await Eventually.AnswerAsync(
            () => new HubHttp(TimeProvider.System).AdmitAsync(token, request, Stop), "the hub's answer to a join", Stop);
        return PeerName.Of(Pem.RequireCertificates(files.Certificate)[0])!.Name.Value;
    }

    public async Task RefuseAsync(string why, int machine, JoinToken token, string hosts, string? name = null)
    {
        var refusal = await Assert.ThrowsAsync<QuicksilverException>(() => JoinAsync(machine, token, hosts, name));
        Assert.Contains(why, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(QuicksilverErrorCode.AccessDenied, refusal.Code);
    }

    /// <summary>Writes a machine's row without an admission.</summary>
    public async Task RecordAsync(int machine, string source, string name, string region, string hosts) => await Rows.PutAsync(
        new MachineKey(source, IdOf(machine), name).ToString(),
        JoinRows.Write(new Machine(region, hosts.Split(' '), TimeProvider.System.GetUtcNow(), History)), cancellation: Stop);

    public async ValueTask DisposeAsync()
    {
        _keys.Values.ToList().ForEach(key => key.Dispose());
        await _client.DisposeAsync();
    }
}
