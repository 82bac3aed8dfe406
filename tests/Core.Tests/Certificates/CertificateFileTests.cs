using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: certificates, keys and credentials work as other tools make and save them, and each refusal names its own cause. Method: files made without our
/// authority, with one mistake each.
/// </summary>
public sealed class CertificateFileTests : IDisposable
{
    private static readonly DateTimeOffset Now = TimeProvider.System.GetUtcNow();
    private static readonly Lazy<string> RsaKey = new(() =>
    {
        using var rsa = RSA.Create(2048);
        return rsa.ExportRSAPrivateKeyPem();
    });

    private readonly TempDirectory _directory = new();
    private readonly CertificateFiles _files;
    private readonly Made _root = Make("CN=prod", null, isAuthority: true);

    public CertificateFileTests() => _files = CertificateFiles.Of(_directory.Sub("hub-0.pem"));

    public void Dispose() => _directory.Dispose();

    private sealed record Made(X509Certificate2 Certificate, AsymmetricAlgorithm Key)
    {
        public string Text => Certificate.ExportCertificatePem() + "\n";
    }

    private static Made Make(string subject, Made? issuer, bool isAuthority = false, string? name = "quicksilver://prod/hub/hub-0", int fromDay = -1, int toDay = 9, AsymmetricAlgorithm? key = null)
    {
        key ??= ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(new X500DistinguishedName(subject), new PublicKey(key), HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isAuthority, false, 0, true));
        if (!isAuthority && name is not null)
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddUri(new(name));
            request.CertificateExtensions.Add(names.Build());
        }

        var signing = issuer?.Key ?? key;
        var signer = signing is RSA rsa ? X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1) : X509SignatureGenerator.CreateForECDsa((ECDsa)signing);
        return new(request.Create(issuer?.Certificate.SubjectName ?? request.SubjectName, signer, Now.AddDays(fromDay), Now.AddDays(toDay), RandomNumberGenerator.GetBytes(8)), key);
    }

    private void Write(Made own, string? certificate = null, string? key = null, string? authorities = null)
    {
        File.WriteAllText(_files.Certificate, certificate ?? own.Text);
        File.WriteAllText(_files.Key, key ?? own.Key.ExportPkcs8PrivateKeyPem());
        File.WriteAllText(_files.Authorities, authorities ?? _root.Text);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(_files.Key, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }
    }

    private void AssertRefused(string file, string cause)
    {
        var refusal = Assert.Throws<CertificateException>(() => PeerCertificate.Load(_files, Now));
        Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(file, refusal.File);
    }

    [Fact]
    public void Rsa_keys_in_both_formats_load_and_sign_proofs()
    {
        var own = Make("CN=hub-0", _root, key: Pem.ReadKey(RsaKey.Value));
        foreach (var key in new[] { RsaKey.Value, own.Key.ExportPkcs8PrivateKeyPem() })
        {
            Write(own, key: key);
            var loaded = PeerCertificate.Load(_files, Now);
            var proof = PeerProof.Sign(loaded, "text");
            Assert.Null(PeerProof.ProblemOf(proof, "text", loaded, Now, out _));
            Assert.Equal("its signature is wrong", PeerProof.ProblemOf(proof, "other", loaded, Now, out _));
            Assert.Equal("its signature is wrong", PeerProof.ProblemOf(proof with { Signature = default }, "text", loaded, Now, out _));
        }
    }

    [Fact]
    public void An_authority_of_another_tool_issues_certificates_and_is_not_overwritten()
    {
        var root = Make("CN=prod, O=Example", null, isAuthority: true, key: Pem.ReadKey(RsaKey.Value));
        File.WriteAllText(_files.Authorities, root.Text);
        File.WriteAllText(_directory.Sub("ca.key"), RsaKey.Value);
        var authority = CertificateAuthority.Open(_directory.Path, TimeProvider.System);
        authority.IssueNode("hub-0", "hub", [], CertificateAuthority.DefaultLife).Dispose();
        Assert.Equal("quicksilver://prod/hub/hub-0", PeerCertificate.Load(_files, Now).Name.ToString());
        Assert.Contains("not made by qs", Assert.Throws<IOException>(authority.RenewAuthority).Message, StringComparison.Ordinal);
        Assert.Equal(root.Text, File.ReadAllText(_files.Authorities));
    }

    [Fact]
    public void Each_file_is_read_however_it_was_saved()
    {
        var own = Make("CN=hub-0", _root);
        Write(own);
        foreach (var file in new[] { _files.Certificate, _files.Key, _files.Authorities })
        {
            Assert.All(SavedText.WriteEach(file, File.ReadAllText(file)), _ => Assert.Equal(own.Certificate.RawData, PeerCertificate.Load(_files, Now).Own.RawData));
        }

        using var credentials = Credentials.Create("shop", new(1, 2), [_root.Certificate]);
        foreach (var form in SavedText.WriteEach(_directory.Sub("shop.key"), credentials.ToString()))
        {
            using var read = Credentials.Read(_directory.Sub("shop.key"));
            Assert.Equal((form, credentials.ToString()), (form, read.ToString()));
        }
    }

    [Fact]
    public void No_certificate_of_joined_files_is_lost()
    {
        File.WriteAllBytes(_files.Authorities, [.. Encoding.Latin1.GetBytes("# Müller\n"), .. Encoding.UTF8.GetBytes($"{_root.Text}\uFEFF{_root.Text.TrimEnd()}{_root.Text}# {_root.Text.Replace("\n", "\n# ")}")]);
        Assert.Equal(3, PeerCertificate.ReadAll(_files.Authorities).Count);
    }

    [Fact]
    public void Each_mistake_in_a_file_has_its_message()
    {
        var own = Make("CN=hub-0", _root);
        foreach (var (key, cause) in new[]
        {
            (_root.Key.ExportPkcs8PrivateKeyPem(), "is not the private key of"),
            (RsaKey.Value, "is not the private key of"),
            (RSA.Create(1024).ExportPkcs8PrivateKeyPem(), "has 1024 bits"),
            (own.Key.ExportEncryptedPkcs8PrivateKeyPem("word", new(PbeEncryptionAlgorithm.Aes128Cbc, HashAlgorithmName.SHA256, 1)), "is encrypted"),
            (RsaKey.Value.Replace("KEY-----\n", "KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\n"), "is encrypted"),
            (PemEncoding.WriteString("PRIVATE KEY", [.. Convert.FromHexString("302e020100300506032b657004220420"), .. new byte[32]]), "Ed25519"),
            (own.Key.ExportSubjectPublicKeyInfoPem(), "line 1 starts a block PUBLIC KEY"),
            ($"{own.Key.ExportPkcs8PrivateKeyPem()}\n{RsaKey.Value}", "second private key in line 6"),
            (PemEncoding.WriteString("PRIVATE KEY", own.Key.ExportPkcs8PrivateKey().AsSpan(0, 60)), "key in line 1 is corrupted"),
            (own.Key.ExportPkcs8PrivateKeyPem()[..100], "key in line 1 is incomplete"),
        })
        {
            Write(own, key: key);
            AssertRefused(_files.Key, cause);
        }

        File.Delete(_files.Key);
        AssertRefused(_files.Key, "Could not find");
        Write(own, certificate: $"\n{own.Text[..200]}");
        AssertRefused(_files.Certificate, "certificate in line 2 is incomplete");
        Write(own, certificate: $"{_root.Text[..200]}\n{own.Text}");
        AssertRefused(_files.Certificate, "certificate in line 1 is incomplete");
        File.WriteAllBytes(_files.Certificate, Encoding.Unicode.GetBytes(own.Text));
        AssertRefused(_files.Certificate, "UTF-16 without a byte-order mark");
        Write(own, certificate: own.Text.Insert(100, "!"));
        AssertRefused(_files.Certificate, "certificate in line 1 is incomplete or corrupted");
        Write(own, certificate: _root.Text + own.Text);
        AssertRefused(_files.Certificate, "must be the first");
        File.WriteAllBytes(_files.Certificate, own.Certificate.RawData);
        AssertRefused(_files.Certificate, "DER");
    }

    [Fact]
    public void Each_reason_to_reject_a_chain_has_its_message()
    {
        var (middle, old, plain) = (Make("CN=middle", _root, isAuthority: true), Make("CN=old", null, isAuthority: true, fromDay: -9, toDay: -1), Make("CN=plain", _root));
        foreach (var (own, sent, authorities, cause) in new (Made, Made?, Made, string)[]
        {
            (Make("CN=a", _root, fromDay: -9, toDay: -1), null, _root, "it has expired"),
            (Make("CN=a", _root, fromDay: 1), null, _root, "it is not valid yet"),
            (Make("CN=a", old), null, old, "the authority 'CN=old' is valid from"),
            (Make("CN=a", middle), null, _root, "issued by 'CN=middle'"),
            (Make("CN=a", middle), null, middle, "'CN=middle' is an intermediate one"),
            (Make("CN=a", plain), plain, _root, "an authority needs CA:true"),
            (Make("CN=a", _root, name: "spiffe://prod/hub-0"), null, _root, "needs exactly one subject alternative name"),
        })
        {
            Write(own, own.Text + sent?.Text, authorities: authorities.Text);
            AssertRefused(_files.Certificate, cause);
        }

        var good = Make("CN=a", middle);
        Write(good, good.Text + middle.Text);
        Assert.Single(PeerCertificate.Load(_files, Now).Between);
    }
}
