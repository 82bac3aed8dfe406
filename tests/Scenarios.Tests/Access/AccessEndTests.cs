using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: an operator hears of callers that will lose their access, and of those that have none. Method: a secured cluster.</summary>
public sealed class AccessEndTests(SecuredCluster secured) : IClassFixture<SecuredCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_certificate_that_ends_tomorrow_is_announced_until_it_is_renewed()
    {
        secured.Authority.IssueApplication("billing", TimeSpan.FromDays(1)).Dispose();
        var options = new QuicksilverClientOptions { Deadline = Eventually.Deadline, Certificate = secured.PathOf("billing.pem") };
        options.Gateways.Add(secured.Cluster.Gateway("eu"));
        await using var running = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
        await running.Catalog.FindAsync("flags", cancellation: Stop);

        Assert.Contains("The certificate of application billing is valid only until", await StatusAsync(), StringComparison.Ordinal);
        Assert.Contains("billing.pem is valid only until", await QsAsync("billing", "keyspace list"), StringComparison.Ordinal);
        Assert.InRange(Measure("quicksilver.access.expires", "billing certificate"), 80_000, 90_000);

        secured.Authority.Renew(options.Certificate, CertificateAuthority.DefaultLife).Dispose();
        await Eventually.TrueAsync(() => secured.Cluster["eu"].Status.AccessEnds is null, "the end of the warning", Stop);
        await running.Catalog.FindAsync("flags", cancellation: Stop);
    }

    [Fact]
    public async Task Rights_that_end_soon_are_announced()
    {
        await QsAsync("checkout", "access add guest --read flags --expires 3d");
        await QsAsync("checkout", "access add resident --read flags --expires 30d");

        var said = await StatusAsync();
        Assert.Contains("The rights of principal guest end at", said, StringComparison.Ordinal);
        Assert.DoesNotContain("resident", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Requests_are_counted_by_outcome()
    {
        await QsAsync("checkout", "keyspace create counted");
        await QsAsync("checkout", "put counted k v");
        using var handler = new HttpClientHandler { ServerCertificateCustomValidationCallback = static (_, _, _, _) => true };
        using var http = new HttpClient(handler);
        (await http.GetAsync(new Uri($"https://127.0.0.1:{secured.Cluster.HttpPort("eu")}/v1/counted/k"), Stop)).Dispose();

        Assert.Equal(1, Measure("quicksilver.requests", "admit denied"));
        Assert.NotEqual(0, Measure("quicksilver.requests", "commit ok"));
    }

    /// <summary>On a busy machine the hub can hold an election, and the status is degraded until it ends.</summary>
    private async Task<string> StatusAsync() =>
        (await Eventually.AnswerAsync(() => TryAsync("checkout", "status"), "a healthy cluster", Stop, run => run.ExitCode == 0)).Errors;

    private async Task<string> QsAsync(string caller, string line)
    {
        var run = await TryAsync(caller, line);
        Assert.True(run.ExitCode == 0, run.Errors);
        return run.Errors;
    }

    private Task<QsRun> TryAsync(string caller, string line) => QsRun.StartAsync(
        [.. line.Split(' '), "--gateway", secured.Cluster.Gateway("eu"), "--certificate", secured.PathOf($"{caller}.pem"), "--timeout", "60"]);

    /// <param name="labels">The values of the labels, separated by spaces.</param>
    private double Measure(string name, string labels)
    {
        var values = new Dictionary<string, double>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, listening) =>
        {
            if (instrument.Name == name && instrument.Meter == secured.Cluster["eu"].Engines.Meter)
            {
                listening.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) => values[$"{tags[0].Value} {tags[1].Value}"] = value);
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) => values[$"{tags[0].Value} {tags[1].Value}"] = value);
        listener.Start();
        listener.RecordObservableInstruments();
        return values[labels];
    }
}
