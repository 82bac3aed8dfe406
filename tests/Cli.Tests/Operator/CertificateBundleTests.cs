using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Operator;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>Goal: nodes accept what the operator issues, from any authority and at any time. Method: its files are loaded as a node loads them.</summary>
public sealed class CertificateBundleTests : IDisposable
{
    private static readonly DateTimeOffset Now = TimeProvider.System.GetUtcNow();
    private static readonly TlsSpec Tls = new("authority", "authorities", "release", 90);
    private static readonly CertificateBundle Two = new("eu", ["eu-0", "eu-1"], ["localhost"], TimeSpan.FromDays(90));

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Certificates_are_renewed_at_half_of_their_life_with_the_same_key_and_more_nodes_change_none()
    {
        using var authority = Authority.Read(Authority.Generate("prod", Now), Tls, Now);
        var first = Two.Update(Files(), authority, Now)!;
        Assert.Equal("quicksilver://prod/eu/eu-1", Load(first, "eu-1", Now).Name.ToString());
        Assert.Null(Two.Update(first, authority, Now.AddDays(44)));

        var more = (Two with { Holders = ["eu-0", "eu-1", "eu-2"] }).Update(first, authority, Now.AddDays(44))!;
        Assert.All(first, file => Assert.Equal(file.Value, more[file.Key]));

        // Also that of a node which the values no longer have, and which may still run.
        var renewed = Two.Update(more, authority, Now.AddDays(46))!;
        Assert.Equal(KeyId.Of(Load(first, "eu-0", Now).Own), KeyId.Of(Load(renewed, "eu-2", Now.AddDays(135)).Own));
    }

    [Fact]
    public void What_an_authority_has_signed_stays_valid_when_it_is_renewed_or_replaced_in_steps()
    {
        var (oldSecret, newSecret) = (Authority.Generate("prod", Now), Authority.Generate("prod", Now));
        using var old = Authority.Read(oldSecret, Tls, Now);
        var first = Two.Update(Files(), old, Now)!;
        using var renewed = Authority.Read(Authority.Generate("prod", Now, old), Tls, Now);
        using var trustingBoth = Authority.Read(oldSecret, Tls with { AlsoTrust = Text(newSecret["tls.crt"]) }, Now);
        using var switched = Authority.Read(newSecret, Tls with { AlsoTrust = Text(oldSecret["tls.crt"]) }, Now);
        using var last = Authority.Read(newSecret, Tls, Now);

        var (files, earlier) = (first, old);
        foreach (var step in new[] { renewed, trustingBoth, switched, last })
        {
            Assert.Null(step.ConflictWith(earlier.Signer, earlier.Trusted));
            earlier = step;
            var before = Load(files, "eu-0", Now);
            files = Two.Update(files, step, Now)!;
            var after = Load(files, "eu-1", Now);
            Assert.Equal((null, null), (before.ProblemOf(after.Own, [], Now), after.ProblemOf(before.Own, [], Now)));
        }

        Assert.NotNull(Load(files, "eu-0", Now).ProblemOf(Load(first, "eu-0", Now).Own, [], Now));

        // A step that is left out, and another name, are refused.
        using var renamed = Authority.Read(oldSecret, Tls with { Cluster = "other" }, Now);
        Assert.Contains("do not trust the new authority yet", switched.ConflictWith(old.Signer, old.Trusted), StringComparison.Ordinal);
        Assert.Contains("still in use", last.ConflictWith(trustingBoth.Signer, trustingBoth.Trusted), StringComparison.Ordinal);
        Assert.Contains("Set tls.cluster to 'prod'", renamed.ConflictWith(old.Signer, old.Trusted), StringComparison.Ordinal);
    }

    [Fact]
    public void An_intermediate_authority_works_as_cert_manager_stores_it_and_an_unusable_one_is_explained()
    {
        using var rootKey = RSA.Create(2048);
        using var key = RSA.Create(2048);
        using var root = RequestFor("CN=Example Root", rootKey).CreateSelfSigned(Now.AddDays(-1), Now.AddDays(400));
        using var middle = RequestFor("CN=Example Store", key).Create(root, Now.AddDays(-1), Now.AddDays(300), [1]);
        var secret = Files(("tls.crt", middle.ExportCertificatePem()), ("tls.key", key.ExportRSAPrivateKeyPem()));
        string Refusal(DateTimeOffset now) => Assert.Throws<OperatorException>(() => Authority.Read(secret, Tls, now)).Message;
        Assert.Contains("its root is missing", Refusal(Now), StringComparison.Ordinal);

        secret["ca.crt"] = [.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(root.ExportCertificatePem().ReplaceLineEndings("\r\n"))];
        using var authority = Authority.Read(secret, Tls, Now);
        var files = Two.Update(Files(), authority, Now)!;
        Assert.Equal("release", Load(files, "eu-0", Now).Name.Cluster);

        Assert.Contains("it has expired", Refusal(Now.AddDays(301)), StringComparison.Ordinal);
        secret["tls.key"] = files["eu-0.key"];
        Assert.Contains("is not the key", Refusal(Now), StringComparison.Ordinal);
        secret["tls.crt"] = files["eu-0.pem"];
        Assert.Contains("not that of an authority", Refusal(Now), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_certificate_ends_with_the_first_authority_of_its_chain_that_ends()
    {
        using var rootKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var root = Sign("CN=Root", rootKey, "CN=Root", rootKey, days: 10);
        using var authority = Below(root, rootKey, Tls);
        var end = new DateTimeOffset(root.NotAfter);
        Assert.Equal((end, end), (authority.Expires, Load(Two.Update(Files(), authority, Now)!, "eu-0", Now).Expires));
        var shown = await QsRun.StartAsync("certificates", "show", "--directory", _directory.Path);
        Assert.Contains($"eu-0  valid until {end.UtcDateTime:yyyy-MM-dd}", shown.Output, StringComparison.Ordinal);
        Assert.Contains("'cmctl renew authority'", authority.WarningAt(Now, Tls), StringComparison.Ordinal);
        var refusal = Assert.Throws<OperatorException>(() => Below(root, rootKey, Tls, afterDays: 11));
        Assert.Matches("it has expired.*cmctl renew", refusal.Message);

        Load((Two with { Region = "hub", Holders = ["hub"] }).Update(Files(), authority, Now)!, "hub", Now);
        var file = _directory.Sub("hub.pem");
        await using var live = LiveCluster.Create(hubs: 1, proxied: false, settings => LiveCluster.WithCertificate(settings, file));
        await live.StartAsync("hub", TestContext.Current.CancellationToken);
        var status = await live.QsAsync("hub", "status", "--certificate", file);
        Assert.Contains($"is valid only until {end:u}", status.Output + status.Errors, StringComparison.Ordinal);

        // Beside its renewed certificate, the old one of a root does not count.
        using var renewed = Sign("CN=Root", rootKey, "CN=Root", rootKey, days: 500);
        using var withBoth = Below(root, rootKey, Tls with { AlsoTrust = renewed.ExportCertificatePem() });
        Assert.Equal((new DateTimeOffset(renewed.NotAfter), null), (withBoth.Expires, withBoth.WarningAt(Now, Tls)));
    }

    [Fact]
    public void An_authority_whose_certificates_no_node_would_load_is_refused()
    {
        using var rootKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var middleKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var root = Sign("CN=Root", rootKey, "CN=Root", rootKey, days: 500);
        using var middle = Sign("CN=Middle", middleKey, "CN=Root", rootKey, days: 500);
        using var last = CertificateSigning.MakeAuthority("last", rootKey, Now);
        using var withoutRoot = Below(middle, middleKey, Tls);
        using var tooDeep = Below(last, rootKey, Tls);
        static string Refusal(Authority authority) => Assert.Throws<OperatorException>(() => authority.Verify(Tls, [], Now)).Message;
        Assert.Contains("put the root into tls.alsoTrust", Refusal(withoutRoot), StringComparison.Ordinal);
        Assert.Contains("must permit one more authority", Refusal(tooDeep), StringComparison.Ordinal);

        using var mended = Below(middle, middleKey, Tls with { AlsoTrust = root.ExportCertificatePem() });
        using var generated = Authority.Read(Authority.Generate("prod", Now), Tls, Now);
        foreach (var authority in new[] { mended, generated })
        {
            authority.Verify(Tls, ["*.store-hub", "127.0.0.1"], Now);
            Load(Two.Update(Files(), authority, Now)!, "eu-0", Now);
        }
    }

    /// <summary>As a CA issuer of cert-manager makes it: for five years, whatever the issuer permits.</summary>
    private static Authority Below(X509Certificate2 issuer, ECDsa issuerKey, TlsSpec tls, int afterDays = 0)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var own = Sign("CN=store", key, issuer.Subject, issuerKey, days: 5 * 365);
        var secret = Files(
            ("tls.crt", own.ExportCertificatePem()), ("tls.key", key.ExportPkcs8PrivateKeyPem()),
            ("ca.crt", issuer.ExportCertificatePem()));
        return Authority.Read(secret, tls, Now.AddDays(afterDays));
    }

    private static X509Certificate2 Sign(string name, ECDsa key, string issuer, ECDsa issuerKey, int days)
    {
        var request = new CertificateRequest(name, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, critical: true));
        var signer = X509SignatureGenerator.CreateForECDsa(issuerKey);
        return request.Create(new(issuer), signer, Now.AddDays(-1), Now.AddDays(days), RandomNumberGenerator.GetBytes(8));
    }

    private static CertificateRequest RequestFor(string name, RSA key) => new(name, key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
    {
        CertificateExtensions = { new X509BasicConstraintsExtension(true, false, 0, critical: true) },
    };

    private static Dictionary<string, byte[]> Files(params (string Name, string Text)[] files) =>
        files.ToDictionary(file => file.Name, file => Encoding.ASCII.GetBytes(file.Text));

    private static string Text(byte[] bytes) => Encoding.ASCII.GetString(bytes);

    private PeerCertificate Load(Dictionary<string, byte[]> files, string node, DateTimeOffset now)
    {
        foreach (var (name, bytes) in files)
        {
            using var file = PrivateFiles.Open(_directory.Sub(name), new() { Mode = FileMode.Create, Access = FileAccess.Write });
            file.Write(bytes);
        }

        return PeerCertificate.Load(CertificateFiles.Of(_directory.Sub($"{node}.pem")), now);
    }
}
