using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Core.Tests;

/// <summary>Goal: a signature is good for one text, and names its signer. Method: certificates of several owners, and signatures of other texts.</summary>
public sealed class PeerProofTests : IDisposable
{
    private static readonly DateTimeOffset Now = TimeProvider.System.GetUtcNow();

    private readonly TempDirectory _directory = new();
    private readonly CertificateAuthority _authority;

    public PeerProofTests() => _authority = CertificateAuthority.Create(_directory.Sub("ca"), "prod", TimeProvider.System);

    public void Dispose() => _directory.Dispose();

    private PeerCertificate Node(string name, string region, string authority = "ca")
    {
        (authority == "ca" ? _authority : CertificateAuthority.Create(_directory.Sub(authority), "prod", TimeProvider.System))
            .IssueNode(name, region, [], CertificateAuthority.DefaultLife).Dispose();
        return PeerCertificate.Load(CertificateFiles.Of(_directory.Sub($"{authority}/{name}.pem")), Now);
    }

    private static string? ProblemOf(PeerProof? proof, PeerCertificate own, string text, TimeSpan later = default) =>
        PeerProof.ProblemOf(proof, text, own, Now + later, out _);

    [Fact]
    public void A_proof_is_good_for_its_text_only()
    {
        var (hub, child) = (Node("hub-0", "hub"), Node("eu-0", "eu"));
        var proof = PeerProof.Sign(child, "text");
        Assert.Null(PeerProof.ProblemOf(proof, "text", hub, Now, out var signer));
        Assert.Equal(child.Name, signer);
        Assert.Equal("its signature is wrong", ProblemOf(proof, hub, "other"));
        Assert.Contains("valid from", ProblemOf(proof, hub, "text", CertificateAuthority.DefaultLife + TimeSpan.FromDays(1)), StringComparison.Ordinal);
        Assert.Contains("authority", ProblemOf(PeerProof.Sign(Node("eu-0", "eu", "other"), "text"), hub, "text"), StringComparison.Ordinal);
    }

    /// <summary>A node logs each reason once a minute, so the reason must not change with each attempt of a caller.</summary>
    [Theory]
    [InlineData(-30, "it is not valid yet")]
    [InlineData(1_000, "it has expired")]
    public void The_reason_for_a_certificate_out_of_its_term_stays_the_same_all_day(int days, string cause)
    {
        var (hub, proof) = (Node("hub-0", "hub"), PeerProof.Sign(Node("eu-0", "eu"), "text"));
        var toMidnight = TimeSpan.FromDays(days) - Now.TimeOfDay;
        var reason = ProblemOf(proof, hub, "text", toMidnight);
        Assert.Equal(reason, ProblemOf(proof, hub, "text", toMidnight + new TimeSpan(23, 59, 59)));
        Assert.Contains($"today is {Now + toMidnight:yyyy-MM-dd}: {cause}", reason, StringComparison.Ordinal);
    }

    [Fact]
    public void What_is_no_proof_is_refused()
    {
        var (hub, child) = (Node("hub-0", "hub"), Node("eu-0", "eu"));
        var good = PeerProof.Sign(child, "eu-0");
        Assert.Equal("it does not show a certificate", ProblemOf(null, hub, "eu-0"));
        Assert.Equal("it does not show a certificate", ProblemOf(good with { Certificates = null! }, hub, "eu-0"));
        Assert.Equal("it does not show a certificate", ProblemOf(good with { Certificates = [] }, hub, "eu-0"));
        Assert.Equal("it does not show a certificate", ProblemOf(good with { Certificates = [.. Enumerable.Repeat(good.Certificates[0], 9)] }, hub, "eu-0"));
        Assert.Equal("it does not show a certificate", ProblemOf(good with { Certificates = [new(new byte[20_000])] }, hub, "eu-0"));
        Assert.Equal("its certificate cannot be read", ProblemOf(good with { Certificates = [new(new byte[100])] }, hub, "eu-0"));
        Assert.Equal("its signature is wrong", ProblemOf(good with { Signature = default }, hub, "eu-0"));
        Assert.Equal("its signature is wrong", ProblemOf(good with { Signature = new(new byte[64]) }, hub, "eu-0"));
    }
}
