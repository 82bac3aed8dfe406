using System.Text;
using Quicksilver.Core;
using Quicksilver.Operator;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: an operator without the authority gets, extends and renews its Secrets. Method: a real hub with the Secret that its own
/// operator makes.
/// </summary>
public sealed class JoinedCertificatesTests : IDisposable
{
    private static readonly TlsSpec Tls = new("authority", "authorities", "store", 90);
    private static readonly TimeSpan Life = TimeSpan.FromDays(90);

    private readonly TempDirectory _directory = new();

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Certificates_follow_the_number_of_nodes_their_age_and_the_authorities_of_the_hub()
    {
        var (secret, none) = (Authority.Generate("store", Now), new Dictionary<string, byte[]>());
        using var authority = Authority.Read(secret, Tls, Now);
        var ofHub = new CertificateBundle("hub", ["hub"], [], Life) { HasAuthority = true }.Update(none, authority, Now)!;
        Mount("hub", ofHub);
        Mount("admin", new CertificateBundle(null, ["admin"], [], Life).Update(none, authority, Now)!);
        await using var live = LiveCluster.Create(
            hubs: 1, proxied: false,
            settings => LiveCluster.WithCertificate(settings, _directory.Sub("hub/hub.pem"), _directory.Sub("hub/authority")));
        await live.StartAsync("hub", Stop);
        string[] admin = ["--certificate", _directory.Sub("admin/admin.pem"), "--timeout", "60"];
        Assert.Equal(0, (await live.QsAsync("hub", ["access", "certificates", "limited", .. admin])).ExitCode);
        using var credentials = Credentials.Parse((await live.QsAsync("hub", ["access", "add", "region.us", .. admin])).Output);

        // Each round is that of a new operator, which asks the hub at once.
        Task<Dictionary<string, byte[]>?> RoundAsync(Dictionary<string, byte[]> files, params string[] holders) =>
            new JoinedCertificates([$"127.0.0.1:{live.HttpPort("hub")}"], Tls.Days, TimeProvider.System)
                .UpdateAsync(files, credentials, holders, ["localhost"], Stop);
        var first = (await RoundAsync(none, "us-0"))!;
        Assert.Null(await RoundAsync(first, "us-0"));
        var more = (await RoundAsync(first, "us-1"))!;
        Mount("us", more);
        Assert.All(["us-0", "us-1"], node => Assert.Equal(
            $"quicksilver://store/us/{node}", PeerCertificate.Load(CertificateFiles.Of(_directory.Sub($"us/{node}.pem")), Now).Name.ToString()));

        var (origin, until) = Encoding.ASCII.GetString(more["issued"]).Split(' ') is [var hash, var seconds] ? (hash, long.Parse(seconds, null)) : default;
        Assert.InRange(DateTimeOffset.FromUnixTimeSeconds(until), Now.AddDays(44), Now.AddDays(46));
        var old = new Dictionary<string, byte[]>(more) { ["issued"] = Encoding.ASCII.GetBytes($"{origin} {Now.ToUnixTimeSeconds()}") };
        Assert.NotEqual(more["us-0.pem"], (await RoundAsync(old, "us-0"))!["us-0.pem"]);

        // When the hub moves here, the nodes must not end with the credentials.
        Assert.NotEqual(more["us-0.key"], new CertificateBundle("us", ["us-0"], [], Life).Update(more, authority, Now)!["us-0.key"]);

        var next = Encoding.ASCII.GetString(Authority.Generate("store", Now)[Authority.CertificateKey]);
        using var trustingBoth = Authority.Read(secret, Tls with { AlsoTrust = next }, Now);
        Mount("hub", new CertificateBundle("hub", ["hub"], [], Life).Update(ofHub, trustingBoth, Now)!);
        Assert.Equal(trustingBoth.Trusted, Encoding.ASCII.GetString((await RoundAsync(more, "us-0"))!["ca.pem"]));
    }

    private void Mount(string name, Dictionary<string, byte[]> files)
    {
        var mount = Directory.CreateDirectory(_directory.Sub(name)).FullName;
        foreach (var (file, bytes) in files)
        {
            PrivateFiles.Replace(Path.Combine(mount, file), Encoding.ASCII.GetString(bytes), isSecret: true);
        }
    }
}
