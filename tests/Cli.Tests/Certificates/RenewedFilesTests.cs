using System.Runtime.Versioning;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Operator;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: no renewal leaves files with which a node cannot start, and warnings go by the lifetime. Method: wrong clocks, wrong answers
/// and interruptions, after which the files are loaded as a node loads them.
/// </summary>
public sealed class RenewedFilesTests : IDisposable
{
    private static readonly DateTimeOffset s_now = DateTimeOffset.FromUnixTimeSeconds(TimeProvider.System.GetUtcNow().ToUnixTimeSeconds());
    private static readonly TimeSpan s_year = CertificateAuthority.DefaultLife;

    private readonly TempDirectory _directory = new();
    private readonly CertificateFiles _files;

    public RenewedFilesTests()
    {
        CertificateAuthority.Create(_directory.Sub("ca"), "prod", Clock(-1_000));
        CertificateAuthority.Create(_directory.Sub("other"), "prod", Clock(-1_000));
        At(-100).IssueNode("eu-0", "eu", ["lb.example"], s_year).Dispose();
        _files = CertificateFiles.Of(_directory.Sub("ca/eu-0.pem"));
    }

    public static TheoryData<int> WrongDays => [-900, -400, -40, 0, 40, 400];

    public void Dispose() => _directory.Dispose();

    [Theory]
    [MemberData(nameof(WrongDays))]
    [InlineData(-20_000)]
    public void A_renewal_by_hand_works_after_the_clock_is_corrected(int days)
    {
        var before = Load().Expires;
        At(days).RenewAuthority();
        At(days).Renew("eu-0.pem", s_year).Dispose();
        Assert.True(Load().Expires >= before);
    }

    [Theory]
    [MemberData(nameof(WrongDays))]
    [InlineData(2_000)]
    public void A_renewal_by_the_operator_works_after_the_clock_is_corrected(int days)
    {
        var (tls, secret) = (new TlsSpec("authority", "authorities", "prod", 90), Authority.Generate("prod", s_now.AddDays(-1_000)));
        using var old = Authority.Read(secret, tls, s_now);
        using var renewed = Authority.Read(Authority.Generate("prod", s_now.AddDays(days), old), tls, s_now.AddDays(days));
        var bundle = new CertificateBundle("eu", ["eu-0"], [], TimeSpan.FromDays(90));
        var first = bundle.Update(new Dictionary<string, byte[]>(), old, s_now)!;
        foreach (var (name, bytes) in bundle.Update(first, renewed, s_now.AddDays(days))!)
        {
            PrivateFiles.Replace(_directory.Sub($"ca/{name}"), Encoding.ASCII.GetString(bytes), isSecret: true);
        }

        Assert.True(Load().Expires >= s_now.AddDays(90));
    }

    [Fact]
    public void Years_of_renewals_keep_the_lifetime_and_stay_within_the_limit_of_browsers()
    {
        for (var day = 0; day < 2_000; day += 300)
        {
            var term = CertificateTerm.Of(At(day).Renew("eu-0.pem", s_year));
            Assert.Equal(s_year, term.Life);
            Assert.InRange((term.End - term.Start).Days, 365, 824);
        }
    }

    [Fact]
    public void An_answer_that_cannot_replace_the_certificate_is_rejected()
    {
        var (ours, other) = (File.ReadAllText(_files.Authorities), File.ReadAllText(_directory.Sub("other/ca.pem")));
        new RenewedFiles(Sign("other"), ours + other).CheckReplaces(Load(), s_now);
        (string Certificate, string Authorities, string Problem)[] answers =
        [
            (Sign(day: 40), ours, "not valid yet"), (Sign(day: -400), ours, "has expired"), (Sign(day: -300), ours, "Check the clocks"),
            (Sign(), other, ChainProblems.OtherAuthority), (Sign("other"), other, "none of the authorities"),
            (Sign(host: "else.example"), ours, "lacks the host lb.example"), (Sign(key: "new.key"), ours, "another name or key"),
            (Sign(name: "eu/eu-1"), ours, "another name"), (Sign(name: "us/eu-0"), ours, "another name"),
        ];
        Assert.All(answers, answer => Assert.Contains(
            answer.Problem,
            Assert.Throws<IOException>(() => new RenewedFiles(answer.Certificate, answer.Authorities).CheckReplaces(Load(), s_now)).Message,
            StringComparison.Ordinal));
    }

    /// <summary>A folder in the place of a file's temporary name ends the renewal just before that file.</summary>
    [Theory]
    [InlineData("ca.pem")]
    [InlineData("eu-0.key")]
    [InlineData("eu-0.pem")]
    public void An_interrupted_change_of_key_and_authority_leaves_usable_files_and_can_be_repeated(string file)
    {
        var renewed = new RenewedFiles(
            Sign("other", key: "new.key"), File.ReadAllText(_directory.Sub("other/ca.pem")), File.ReadAllText(_directory.Sub("new.key")));
        var obstacle = Directory.CreateDirectory(_directory.Sub($"ca/{file}.partial"));
        Assert.Throws<UnauthorizedAccessException>(() => renewed.Install(_files));
        var before = Load();
        obstacle.Delete();
        renewed.Install(_files);
        Assert.NotEqual(KeyId.Of(before.Own), KeyId.Of(Load().Own));
        Assert.Equal(renewed.Authorities, File.ReadAllText(_files.Authorities));
    }

    [Fact]
    public void A_crash_between_the_certificate_and_its_new_key_leaves_usable_files()
    {
        PrivateFiles.Replace(_files.Certificate, Sign(key: "ca/eu-0.key.partial"), isSecret: false);
        var key = KeyId.Of(Load().Own);
        At(0).Renew("eu-0.pem", s_year).Dispose();
        Assert.Equal((key, null), (KeyId.Of(Load().Own), PrivateFiles.FindStaged(_files.Key)));
    }

    [Fact]
    [UnsupportedOSPlatform("windows")]
    public void A_renewal_keeps_links_and_modes()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows has no file modes.");
        const UnixFileMode Mode = UnixFileMode.UserRead | UnixFileMode.GroupRead;
        string[] names = ["ca.pem", "eu-0.pem", "eu-0.key"];
        foreach (var name in names)
        {
            File.Move(_directory.Sub($"ca/{name}"), _directory.Sub(name));
            File.SetUnixFileMode(_directory.Sub(name), Mode);
            File.CreateSymbolicLink(_directory.Sub($"ca/{name}"), $"../{name}");
        }

        At(0).RenewAuthority();
        At(0).ReplaceKey("eu-0.pem", s_year, out _).Dispose();
        Assert.Equal(s_now + s_year, PeerCertificate.Load(CertificateFiles.Of(_directory.Sub("eu-0.pem")), s_now).Expires);
        foreach (var name in names)
        {
            Assert.Equal(
                ($"../{name}", Mode), (new FileInfo(_directory.Sub($"ca/{name}")).LinkTarget, File.GetUnixFileMode(_directory.Sub(name))));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_intermediate_authority_signs_by_hand_for_nodes_that_have_only_the_root(bool hasRoot)
    {
        using var rootKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var key = KeyFile.ReadOrMake(_directory.Sub("ca/ca.key"));
        using var root = RequestFor("CN=Root", rootKey).CreateSelfSigned(s_now.AddDays(-9), s_now.AddDays(900));
        using var middle = RequestFor("CN=prod", key).Create(root, s_now.AddDays(-9), s_now.AddDays(900), [1]);
        File.WriteAllText(_files.Authorities, SigningAuthority.PemOf(hasRoot ? [middle, root] : [middle]));
        At(0).Renew("eu-0.pem", s_year).Dispose();
        File.WriteAllText(_files.Authorities, root.ExportCertificatePem());
        Assert.Single(Load().Between);

        static CertificateRequest RequestFor(string name, ECDsa key) => new(name, key, HashAlgorithmName.SHA256)
        {
            CertificateExtensions = { new X509BasicConstraintsExtension(true, false, 0, critical: true) },
        };
    }

    [Fact]
    public async Task An_authority_that_ends_is_announced_despite_renewals_and_the_advice_renews_it_first()
    {
        Reissued.Age(_files.Authorities, _files.Authorities, CertificateAuthority.AuthorityLife - TimeSpan.FromDays(999));
        At(-10).Renew("eu-0.pem", s_year).Dispose();
        Assert.True(PeerCertificate.Load(_files, s_now.AddDays(-10)).EndsSoon(s_now.AddDays(-10), CertificateEnd.Notice));
        foreach (var command in CertificateAdviceTests.CommandsIn(Assert.Throws<CertificateException>(Load).Message))
        {
            Assert.Equal(0, (await QsRun.StartAsync(command.Split(' ')[1..])).ExitCode);
        }

        Assert.True(Load().Expires > s_now.AddDays(300));
    }

    /// <summary>cert-manager renews latest, after two thirds of the lifetime.</summary>
    [Theory]
    [InlineData("4m")]
    [InlineData("1d")]
    [InlineData("2d")]
    [InlineData("40d")]
    public void A_short_lived_certificate_is_announced_only_when_its_renewal_is_overdue(string lifetime)
    {
        var life = Durations.Parse(lifetime);
        using var authority = SigningAuthority.Read(_files.Authorities);
        using var key = KeyFile.ReadOrMake(_files.Key);
        File.WriteAllText(
            _files.Certificate,
            authority.Sign(
                Load().Name, key, [], s_now, life, own: null, mark: null, CertificateOrigin.Operator, CertificateTerm.Of(Load().Own)));
        foreach (var (share, isOverdue) in new[] { (0, false), (0.7, false), (0.8, true) })
        {
            var (now, isLogged) = (s_now + (life * share), false);
            using var transport = new PeerTransport(_files, new FakeTimeProvider(now), Assert.Fail, _ => isLogged = true);
            transport.Look();
            var own = transport.Current;
            Assert.Equal(
                (life, isOverdue, isOverdue, isOverdue),
                (own.Life, isLogged, own.EndsSoon(now, CertificateEnd.Notice), now >= CertificateEnd.AnnouncedFrom(own.Own, own.Expires)));
        }
    }

    [Fact]
    public void The_stamp_keeps_its_format() => Assert.Matches(
        "^5153310501020304.{24}$",
        Convert.ToHexString(
            new CertificateStamp(CertificateOrigin.Operator, DateTimeOffset.FromUnixTimeSeconds(0x01020304)).NewSerialNumber()));

    private static FakeTimeProvider Clock(int day) => new(s_now.AddDays(day));

    private CertificateAuthority At(int day) => CertificateAuthority.Open(_directory.Sub("ca"), Clock(day));

    private PeerCertificate Load() => PeerCertificate.Load(_files, s_now);

    private string Sign(string by = "ca", int day = 0, string name = "eu/eu-0", string host = "lb.example", string key = "ca/eu-0.key")
    {
        using var authority = SigningAuthority.Read(_directory.Sub($"{by}/ca.pem"));
        using var own = KeyFile.ReadOrMake(_directory.Sub(key));
        return authority.Sign(PeerName.Parse($"quicksilver://prod/{name}")!, own, [host], s_now.AddDays(day), s_year, own: null);
    }
}
