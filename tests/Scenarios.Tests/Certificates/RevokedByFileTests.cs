using System.Text.RegularExpressions;
using Quicksilver.Core;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: revocations of nodes work alike if the hub has no rows of them. Method: certificates that were made by hand.</summary>
public sealed class RevokedByFileTests(LimitedCluster limited) : IClassFixture<LimitedCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_node_below_a_tier_learns_of_its_revocation_and_is_ready_with_a_new_key()
    {
        var cluster = limited.Cluster;
        await cluster.StopAsync("us");
        await limited.QsAsync("certificates", "revoke", limited.CertificateOf("us"));
        await cluster.StartAsync("us", Stop);
        await Eventually.TrueAsync(
            () => cluster["us"].NotReady?.Contains("is revoked", StringComparison.Ordinal) == true, "the notice", Stop);
        await Eventually.AnswerAsync(
            () => QsAsync("status"), "the cause", Stop, status => status.Errors.Contains("us is revoked", StringComparison.Ordinal));
        await limited.QsAsync("certificates", "renew", "us", "--new-key", "--directory", limited.PathOf("ca"));
        await Eventually.TrueAsync(() => cluster["us"].NotReady is null, "a ready node", Stop);
    }

    [Fact]
    public async Task The_key_of_a_member_is_revoked_only_by_force_or_after_its_replacement()
    {
        var (hub, old) = (limited.Cluster["hub"], limited.PathOf("old.pem"));
        File.Copy(limited.CertificateOf("hub"), old);
        var refused = await QsAsync("certificates", "revoke", old);
        Assert.Matches("was not revoked.*add --force", refused.Errors);
        await limited.QsAsync("certificates", "revoke", old, "--force");
        await Eventually.TrueAsync(() => hub.NotReady is not null, "a revoked member", Stop);
        await limited.QsAsync("certificates", "revoke", old, "--undo");

        await limited.QsAsync(
            [.. Regex.Match(refused.Errors, "'qs ([^']+)'").Groups[1].Value.Split(' '), "--directory", limited.PathOf("ca")]);
        hub.Settings.Transport!.Look();
        await limited.QsAsync("certificates", "revoke", old);
        await limited.Cluster.LevelAsync("eu", Stop);
    }

    [Theory]
    [InlineData("ap", "hub/hub-1", 1, true)]
    [InlineData("ap", "eu/eu", 1, false)]
    [InlineData("ap", "eu/eu", 600, true)]
    [InlineData("hub", "eu/eu", 600, false)]
    [InlineData("hub", "hub/hub-1", 600, true)]
    public void Only_a_replica_that_gets_no_changes_believes_another_replica(string own, string teller, int ageSeconds, bool believes)
    {
        using var directory = new TempDirectory();
        var time = new Microsoft.Extensions.Time.Testing.FakeTimeProvider(TimeProvider.System.GetUtcNow());
        using var transport = new PeerTransport(CertificateFiles.Of(limited.CertificateOf(own)), time, Assert.Fail);
        var age = TimeSpan.FromSeconds(ageSeconds);
        var revocation = new OwnRevocation(transport, directory.Path, () => age);
        revocation.Start();
        transport.OnProbed!(transport.Current, PeerName.Parse($"quicksilver://prod/{teller}")!, true);
        transport.OnProbed(transport.Current, PeerName.Parse("quicksilver://prod/ap/neighbour")!, false);
        revocation.Step();
        Assert.Equal(believes, revocation.Advice is not null);

        time.Advance(TimeSpan.FromSeconds(1));
        age = TimeSpan.Zero;
        revocation.Step();
        Assert.Null(revocation.Advice);
    }

    private Task<QsRun> QsAsync(params string[] args) =>
        limited.Cluster.QsAsync("hub", [.. args, "--certificate", limited.CertificateOf("admin")]);
}
