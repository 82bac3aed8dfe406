using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>Goal: the rules below revocation. Method: each part alone: apply, the stream of the Raft port, and what a restore keeps.</summary>
public sealed class RevocationRuleTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Hub_takes_revocations_from_feature_level_4_on()
    {
        using var hub = new HubStore(_directory.Sub("hub"));
        CommitKind Put(string key) => hub.ApplyOne(hub.Commands.Put(HubStore.Access, key, "quicksilver://prod/web")).Kind;
        hub.JudgePrincipals();
        hub.RaiseTo(3);
        Assert.Equal(CommitKind.Denied, Put("certificate/0123456789abcdef"));
        hub.RaiseTo(4);
        Assert.Equal(CommitKind.Committed, Put("certificate/0123456789abcdef"));
        Assert.Equal(CommitKind.Denied, Put("certificate/web"));
    }

    [Fact]
    public async Task Revocation_closes_the_open_Raft_connection_of_that_member_only_and_voids_its_proofs()
    {
        var authority = CertificateAuthority.Create(_directory.Sub("ca"), "prod", TimeProvider.System);
        PeerTransport Member(string name)
        {
            authority.IssueNode(name, "hub", [], CertificateAuthority.DefaultLife).Dispose();
            return new(CertificateFiles.Of(_directory.Sub($"ca/{name}.pem")), TimeProvider.System, Assert.Fail);
        }

        using PeerTransport own = Member("hub-0"), revoked = Member("hub-1"), other = Member("hub-2");
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var (sockets, refusals) = (new List<Socket>(), new List<string>());
        async Task<(Stream? Accepted, Stream Dialed)> ConnectAsync(PeerTransport member)
        {
            sockets.Add(new(SocketType.Stream, ProtocolType.Tcp));
            await sockets[^1].ConnectAsync(listener.LocalEndpoint, Stop);
            var dialing = PeerStream.ConnectAsync(sockets[^1], member, _ => null, Stop).AsTask();
            sockets.Add(await listener.AcceptSocketAsync(Stop));
            return (await PeerStream.AcceptAsync(sockets[^1], own, _ => null, refusals.Add, Stop), await dialing);
        }

        var (first, second) = (await ConnectAsync(revoked), await ConnectAsync(other));
        own.Revoke(new HashSet<string> { KeyId.Of(revoked.Current.Own) });
        Assert.Equal(0, await first.Accepted!.ReadAsync(new byte[1], Stop).AsTask().WaitAsync(Eventually.Deadline, Stop));
        await second.Dialed.WriteAsync(new byte[1], Stop);
        Assert.Equal(1, await second.Accepted!.ReadAsync(new byte[1], Stop));

        // A renewal has the same key.
        authority.Renew("hub-1.pem", CertificateAuthority.DefaultLife).Dispose();
        revoked.Look();
        Assert.Null((await ConnectAsync(revoked)).Accepted);
        Assert.EndsWith("is revoked", Assert.Single(refusals), StringComparison.Ordinal);
        var proof = PeerProof.Sign(revoked.Current, "text");
        Assert.EndsWith("is revoked", PeerProof.ProblemOf(proof, "text", own.Current, TimeProvider.System.GetUtcNow(), out _), StringComparison.Ordinal);
        sockets.ForEach(socket => socket.Dispose());
    }

    [Fact]
    public void Removal_of_an_authority_closes_its_connections_within_3_seconds()
    {
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        CertificateAuthority.Create(_directory.Sub("new"), "prod", time).IssueNode("hub-0", "hub", [], CertificateAuthority.DefaultLife).Dispose();
        using var old = CertificateAuthority.Create(_directory.Sub("old"), "prod", time).IssueApplication("shop", CertificateAuthority.DefaultLife);
        var files = CertificateFiles.Of(_directory.Sub("new/hub-0.pem"));
        var onlyNew = File.ReadAllText(files.Authorities);
        File.AppendAllText(files.Authorities, File.ReadAllText(_directory.Sub("old/ca.pem")));
        using var node = new PeerTransport(files, time, Assert.Fail);
        var isClosed = false;
        Assert.True(node.IsAdmitted(old, null, _ => null, null, new(() => isClosed = true, () => isClosed)));
        node.Look();
        Assert.False(isClosed);

        File.WriteAllText(files.Authorities, onlyNew);
        time.Advance(TimeSpan.FromSeconds(3));
        Assert.True(isClosed);
    }

    [Theory]
    [InlineData("key a|key b|read flags", "key b|key c|read flags", "key b|read flags")]
    [InlineData("read flags|write flags", "read flags|access", "read flags")]
    [InlineData("read *", "read flags/shop/|write flags", "read flags/shop/")]
    [InlineData("role readers", "read flags/shop/", "read flags/shop/")]
    [InlineData("role readers|operate", "role readers", "role readers")]
    [InlineData("read flags", "read flags|expires 7", "read flags|expires 7")]
    [InlineData("read flags", "role readers", null)]
    [InlineData("key a|read flags/shop/|expires 7", "key a|key b|read *|expires 9", null)]
    public void Restore_keeps_what_a_principal_had_at_both_revisions(string restored, string latest, string? expected)
    {
        static string Row(string lines) => lines.Replace('|', '\n') + "\n";
        static Dictionary<string, string> Rows(string lines) => new() { ["role/readers"] = "read flags\n", ["principal/web"] = Row(lines) };
        Assert.Equal(expected is null ? [] : [new PolicyChange("principal/web", Row(expected))], KeptRevocations.Between(Rows(restored), Rows(latest)));
    }

    [Fact]
    public void Restore_keeps_later_sign_outs()
    {
        var (again, first, same) = (SignOutRows.KeyOf("i", "a"), SignOutRows.KeyOf("i", "b"), SignOutRows.KeyOf("i", "c"));
        var changes = KeptRevocations.Between(
            new Dictionary<string, string> { [again] = "1", [same] = "1" },
            new Dictionary<string, string> { [again] = "2", [first] = "3", [same] = "1" });
        Assert.Equal([new PolicyChange(again, "2"), new PolicyChange(first, "3")], changes.OrderBy(change => change.Value));
    }

    [Theory]
    [InlineData(null, "limited", "certificates principal/region")]
    [InlineData("limited", "all", "")]
    [InlineData("limited", null, "")]
    public void A_restore_keeps_the_stricter_mode_of_certificates_with_the_principal_of_regions(string? restored, string? latest, string kept)
    {
        static Dictionary<string, string> RowsOf(string? mode) => mode is null ? [] : new() { ["certificates"] = mode };
        var later = RowsOf(latest);
        later["principal/region"] = "read *\noperate\n";
        Assert.Equal(kept, string.Join(' ', KeptRevocations.Between(RowsOf(restored), later).Select(change => change.Key)));
    }
}
