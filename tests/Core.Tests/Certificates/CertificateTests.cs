using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: both ends of a connection know whom they speak to, and nobody else gets in; replaced files are taken without a restart. Method: certificates of
/// real authorities, and handshakes over loopback.
/// </summary>
public sealed class CertificateTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly CertificateAuthority _authority;
    private readonly List<string> _problems = [];

    public CertificateTests() => _authority = CertificateAuthority.Create(_directory.Sub("prod"), "prod", _time);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private CertificateFiles Files(string name, string cluster = "prod") =>
        new(_directory.Sub($"{cluster}/{name}.pem"), _directory.Sub($"{cluster}/{name}.key"), _directory.Sub($"{cluster}/ca.pem"));

    private PeerTransport Load(string name, string cluster = "prod") => new(Files(name, cluster), _time, _problems.Add);

    private PeerTransport Node(string name = "hub-0", string region = "hub")
    {
        _authority.IssueNode(name, region, ["10.0.0.1", "hub-0.example"], CertificateAuthority.DefaultLife).Dispose();
        return Load(name);
    }

    /// <summary>Connects one to the other; what each says of a refusal, the one that was connected to first.</summary>
    private static async Task<(string? Server, string? Client)> MeetAsync(PeerTransport server, PeerTransport client, Func<PeerName, string?>? judge = null)
    {
        string? atServer = null;
        string? atClient = null;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var dialed = new TcpClient();
        await dialed.ConnectAsync((IPEndPoint)listener.LocalEndpoint, Stop);
        using var accepted = await listener.AcceptTcpClientAsync(Stop);
        await using var near = new SslStream(accepted.GetStream());
        await using var far = new SslStream(dialed.GetStream());
        var failures = await Task.WhenAll(
            EndAsync(accepted, async () =>
            {
                await near.AuthenticateAsServerAsync(server.ForServer(judge ?? (_ => null), problem => atServer = problem), Stop);
                await near.WriteAsync(new byte[] { 1 }, Stop);
                await near.ReadExactlyAsync(new byte[1], Stop);
            }),
            EndAsync(dialed, async () =>
            {
                await far.AuthenticateAsClientAsync(client.ForClient(_ => null, problem => atClient = problem), Stop);
                await far.ReadExactlyAsync(new byte[1], Stop);
                await far.WriteAsync(new byte[] { 1 }, Stop);
            }));

        // Each failure has its reason at one end.
        Assert.Equal(failures.Any(failure => failure is not null), (atServer ?? atClient) is not null);
        return (atServer, atClient);
    }

    private static async Task<Exception?> EndAsync(TcpClient end, Func<Task> speak)
    {
        try
        {
            await speak();
            return null;
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            // The other end hears of it by this only.
            end.Close();
            return e;
        }
    }

    [Fact]
    public async Task Nodes_and_applications_of_one_cluster_know_each_other_by_their_names()
    {
        using var hub = Node();
        using var eu = Node("eu-0", "eu");
        _authority.IssueApplication("checkout", CertificateAuthority.DefaultLife).Dispose();
        using var application = Load("checkout");
        Assert.Equal(["quicksilver://prod/hub/hub-0", "quicksilver://prod/eu/eu-0", "quicksilver://prod/checkout"], new[] { hub, eu, application }.Select(peer => peer.Current.Name.ToString()));
        Assert.Equal((null, null), await MeetAsync(hub, eu));
        Assert.Equal((null, null), await MeetAsync(hub, application));
        var (refusal, _) = await MeetAsync(hub, eu, peer => peer.Region == RegionName.Parse("hub") ? null : $"{peer} is not a node of the hub");
        Assert.Equal("quicksilver://prod/eu/eu-0 is not a node of the hub", refusal);
    }

    [Fact]
    public async Task A_certificate_of_another_authority_is_refused_also_where_it_has_the_same_names()
    {
        using var hub = Node();
        CertificateAuthority.Create(_directory.Sub("other"), "prod", _time).IssueNode("hub-1", "hub", [], CertificateAuthority.DefaultLife).Dispose();
        using var stranger = Load("hub-1", "other");
        Assert.Equal("the certificate is not from this cluster's authority", (await MeetAsync(stranger, hub)).Client);
        Assert.NotEqual((null, null), await MeetAsync(hub, stranger));
    }

    [Fact]
    public async Task A_certificate_that_is_over_is_refused_and_one_that_is_renewed_with_the_same_key_is_not()
    {
        using var hub = Node();

        // Seconds: each transport reads its files again for every two that pass.
        _authority.IssueNode("hub-1", "hub", [], TimeSpan.FromSeconds(5)).Dispose();
        using var old = Load("hub-1");
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Contains("valid from", (await MeetAsync(old, hub)).Client, StringComparison.Ordinal);
        Assert.Contains("valid from", Assert.Throws<CertificateException>(() => Load("hub-1")).Message, StringComparison.Ordinal);
        var key = await File.ReadAllTextAsync(Files("hub-1").Key, Stop);
        _authority.Renew("hub-1.pem", CertificateAuthority.DefaultLife).Dispose();
        Assert.Equal(key, await File.ReadAllTextAsync(Files("hub-1").Key, Stop));
        using var renewed = Load("hub-1");
        Assert.Equal((null, null), await MeetAsync(renewed, hub));
    }

    [Fact]
    public async Task An_authority_that_is_over_is_renewed_and_what_it_made_stays_good()
    {
        Node().Dispose();
        _time.Advance(CertificateAuthority.AuthorityLife);
        Assert.Throws<CertificateException>(() => Load("hub-0"));
        _authority.RenewAuthority();
        _authority.Renew("hub-0.pem", CertificateAuthority.DefaultLife).Dispose();
        using var renewed = Load("hub-0");
        Assert.Equal((null, null), await MeetAsync(renewed, renewed));
    }

    [Fact]
    public void Replaced_files_are_taken_once_they_fit_together()
    {
        using var hub = Node();
        var before = hub.Current;
        File.WriteAllText(Files("hub-0").Certificate, "half a file");
        hub.Look();
        hub.Look();
        Assert.Same(before, hub.Current);
        Assert.Contains("hub-0.pem", Assert.Single(_problems), StringComparison.Ordinal);

        // Somebody else's are not taken: this node would lose its place.
        _authority.IssueNode("hub-1", "hub", [], CertificateAuthority.DefaultLife).Dispose();
        var key = File.ReadAllText(Files("hub-0").Key);
        File.Copy(Files("hub-1").Certificate, Files("hub-0").Certificate, overwrite: true);
        File.Copy(Files("hub-1").Key, Files("hub-0").Key, overwrite: true);
        hub.Look();
        Assert.Same(before, hub.Current);
        Assert.Contains("quicksilver://prod/hub/hub-1", _problems[^1], StringComparison.Ordinal);

        File.Delete(Files("hub-0").Certificate);
        File.WriteAllText(Files("hub-0").Key, key);
        hub.Look();
        Assert.Same(before, hub.Current);
        _authority.IssueNode("hub-0", "hub", [], TimeSpan.FromDays(2)).Dispose();
        hub.Look();
        Assert.Equal(_time.GetUtcNow().AddDays(2), hub.Current.Expires);
    }

    [Fact]
    public void The_end_of_a_certificate_is_told_once_a_day_also_after_the_clock_was_ahead()
    {
        _authority.IssueNode("hub-0", "hub", [], TimeSpan.FromDays(20)).Dispose();
        var clock = new SetClock { Now = _time.GetUtcNow().AddDays(19) };
        var told = 0;
        using var hub = new PeerTransport(Files("hub-0"), clock, _problems.Add, _ => told++);
        hub.Look();
        clock.Now = _time.GetUtcNow().AddDays(16);
        hub.Look();
        Assert.Equal(1, told);
        clock.Passed = TimeSpan.FromDays(1);
        hub.Look();
        hub.Look();
        Assert.Equal(2, told);
        Assert.Empty(_problems);
    }

    /// <summary>A wall clock that is set to any time, and what passed meanwhile. Its timers never fire.</summary>
    private sealed class SetClock : TimeProvider
    {
        public DateTimeOffset Now { get; set; }

        public TimeSpan Passed { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override DateTimeOffset GetUtcNow() => Now;

        public override long GetTimestamp() => Passed.Ticks;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    [Fact]
    public void Files_behind_a_symbolic_link_are_taken_when_the_link_is_changed()
    {
        Node().Dispose();
        Directory.CreateSymbolicLink(_directory.Sub("current"), _directory.Sub("prod"));
        foreach (var file in new[] { "hub-0.pem", "hub-0.key", "ca.pem" })
        {
            File.CreateSymbolicLink(Path.Combine(Directory.CreateDirectory(_directory.Sub("mounted")).FullName, file), _directory.Sub($"current/{file}"));
        }

        using var hub = Load("hub-0", "mounted");
        Directory.CreateDirectory(_directory.Sub("next"));
        foreach (var file in new[] { "hub-0.key", "ca.pem", "ca.key" })
        {
            File.Copy(_directory.Sub($"prod/{file}"), _directory.Sub($"next/{file}"));
        }

        CertificateAuthority.Open(_directory.Sub("next"), _time).IssueNode("hub-0", "hub", [], TimeSpan.FromDays(2)).Dispose();
        Directory.Delete(_directory.Sub("current"));
        Directory.CreateSymbolicLink(_directory.Sub("current"), _directory.Sub("next"));
        hub.Look();
        Assert.Equal(_time.GetUtcNow().AddDays(2), hub.Current.Expires);
    }

    [Fact]
    public async Task While_the_authority_changes_certificates_of_both_are_good_and_renewal_keeps_both()
    {
        using var old = Node();
        var next = CertificateAuthority.Create(_directory.Sub("next"), "prod", _time);
        next.IssueNode("hub-1", "hub", [], CertificateAuthority.DefaultLife).Dispose();
        var both = await File.ReadAllTextAsync(_directory.Sub("next/ca.pem"), Stop) + await File.ReadAllTextAsync(_directory.Sub("prod/ca.pem"), Stop);
        await File.WriteAllTextAsync(_directory.Sub("prod/ca.pem"), both, Stop);
        await File.WriteAllTextAsync(_directory.Sub("next/ca.pem"), both, Stop);
        _authority.RenewAuthority();
        _authority.Renew("hub-0.pem", CertificateAuthority.DefaultLife).Dispose();
        Assert.Equal(2, CertificateAuthority.ReadAll(_directory.Sub("prod/ca.pem")).Count);
        old.Look();
        using var changed = Load("hub-1", "next");
        Assert.Equal((null, null), await MeetAsync(old, changed));
        Assert.Empty(_problems);
    }

    [Fact]
    public void An_interrupted_creation_of_an_authority_can_be_repeated()
    {
        File.Delete(_directory.Sub("prod/ca.pem"));
        Assert.Contains("no authority", Assert.Throws<IOException>(() => CertificateAuthority.Open(_directory.Sub("prod"), _time)).Message, StringComparison.Ordinal);
        Assert.Equal("prod", CertificateAuthority.Create(_directory.Sub("prod"), "prod", _time).Cluster);
    }

    [Fact]
    public void Keys_are_for_their_owner_only_and_one_that_others_may_read_is_refused()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows has no file modes.");
        Node().Dispose();
        foreach (var key in new[] { "ca.key", "hub-0.key" })
        {
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(_directory.Sub($"prod/{key}")));
        }

        File.SetUnixFileMode(Files("hub-0").Key, UnixFileMode.UserRead | UnixFileMode.OtherRead);
        Assert.Contains("chmod 600", Assert.Throws<CertificateException>(() => Load("hub-0")).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_certificate_cannot_have_the_name_of_its_cluster() => Assert.Contains(
        "that of the cluster", Assert.Throws<IOException>(() => _authority.IssueApplication(_authority.Cluster, CertificateAuthority.DefaultLife)).Message, StringComparison.Ordinal);

    [Fact]
    public void Names_that_would_share_files_are_refused()
    {
        Node().Dispose();
        Assert.Throws<IOException>(() => _authority.IssueApplication("ca", CertificateAuthority.DefaultLife));
        Assert.Throws<IOException>(() => _authority.IssueApplication("hub-0", CertificateAuthority.DefaultLife));
        Assert.Throws<IOException>(() => _authority.IssueNode("hub-0", "eu", [], CertificateAuthority.DefaultLife));
        Assert.Throws<IOException>(() => CertificateAuthority.Create(_directory.Sub("prod"), "prod", _time));
        Assert.Throws<IOException>(() => CertificateAuthority.Open(_directory.Sub("nothing"), _time));
    }

    [Theory]
    [InlineData("quicksilver://prod/hub/hub-0", true)]
    [InlineData("quicksilver://a.b_c-1/x_y.z/n_0", true)]
    [InlineData("quicksilver://prod/checkout", true)]
    [InlineData("quicksilver://prod", false)]
    [InlineData("quicksilver://prod/", false)]
    [InlineData("quicksilver://prod/hub/hub-0/", false)]
    [InlineData("quicksilver://prod/hub/hub%2d0", false)]
    [InlineData("spiffe://prod/hub/hub-0", false)]
    public void Only_whole_names_are_names(string text, bool isName) => Assert.Equal(isName ? text : null, PeerName.Parse(text)?.ToString());

    public void Dispose() => _directory.Dispose();
}
