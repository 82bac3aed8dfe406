using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: after an automatic renewal under a wrong clock, the certificate works by the right one. Method: a real hub whose clock the test
/// sets, and the renewal of a replica with a clock of its own.
/// </summary>
public sealed class RenewalClockTests(RenewalClockTests.Hub hub) : IClassFixture<RenewalClockTests.Hub>
{
    public sealed class Hub() : SigningHub(network: 221);

    private sealed class SingleHub() : SigningHub(network: 222);

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_hub_of_one_works_after_a_start_with_a_clock_that_was_ahead()
    {
        SigningHub.RequireLinux();
        await using var single = new SingleHub();
        await single.InitializeAsync();
        await single.StopAsync();
        var before = await File.ReadAllTextAsync(single.Certificate, Stop);
        single.Clock.Ahead = TimeSpan.FromDays(40);
        await single.RestartAsync();
        await Eventually.TrueAsync(() => File.ReadAllText(single.Certificate) != before, "the renewal", Stop);
        await single.StopAsync();

        single.Clock.Ahead = TimeSpan.Zero;
        PeerCertificate.Load(CertificateFiles.Of(single.Certificate), Now);
        await single.RestartAsync();
        await single.RunAsync("qs keyspace create flags");
        await single.JoinAsync("eu");
    }

    [Fact]
    public async Task A_replica_keeps_a_working_certificate_whichever_clock_is_wrong_and_renews_only_once()
    {
        SigningHub.RequireLinux();
        var settings = await hub.JoinAsync("eu");
        var files = settings.Certificate!;

        // The cluster is old enough for a clock that is behind to find its certificates valid.
        var age = TimeSpan.FromDays(100);
        Reissued.Age(hub.Authority, hub.Authority, age);
        Reissued.Age(hub.Certificate, hub.Authority, age);
        Reissued.Age(files.Certificate, hub.Authority, age);
        File.Copy(hub.Authority, files.Authorities, overwrite: true);
        hub.Node.Settings.Transport!.Look();
        var due = await File.ReadAllTextAsync(files.Certificate, Stop);
        int[] days = [0, -40, 40];
        foreach (var (ofHub, ofNode) in days.SelectMany(_ => days, (one, other) => (one, other)))
        {
            PrivateFiles.Replace(files.Certificate, due, isSecret: false);
            hub.Clock.Ahead = TimeSpan.FromDays(ofHub);
            var clock = new FakeTimeProvider(Now.AddDays(ofNode));
            using var transport = new PeerTransport(files, clock, _ => { });
            var renewal = new CertificateRenewal(
                settings with { Transport = transport }, settings.KnownHub!, hub.Node.Engines.Joining.Signer, clock,
                NullLogger<CertificateRenewal>.Instance);
            await renewal.StepAsync(Stop);
            var renewed = PeerCertificate.Load(files, Now);
            Assert.InRange((renewed.Expires - Now).TotalDays, ofHub + 364, ofHub + 366);
            await renewal.StepAsync(Stop);
            Assert.Equal(renewed.Own.Thumbprint, PeerCertificate.Load(files, Now).Own.Thumbprint);
        }

        // A repeated setup does not ask to keep the start.
        using var old = new PeerTransport(files, TimeProvider.System, _ => { });
        using var http = HubHttp.Open(old.ForClient(_ => null));
        using var answer = await http.PostAsync(new Uri($"https://{hub.Address}:8080{AdmissionRequest.RenewalPath}"), null, Stop);
        var signed = JoinRows.Read<MachineFiles>(await answer.Content.ReadAsByteArrayAsync(Stop))!.Certificate;
        var term = CertificateTerm.Of(Pem.RequireCertificates(signed)[0]);
        Assert.Equal(term.IssuedAt.AddHours(-1), term.Start);
    }
}
