using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Model;
using static Quicksilver.Copies.ScaleCluster;

namespace Quicksilver.Copies;

/// <summary>
/// What limited certificates cost. Two clusters run at once, and get their load in turn, in slices so short that a change of the
/// machine's speed hits both.
/// </summary>
internal static class CertificateRights
{
    private const string Region = "eu-0";
    private const int Keys = 1_000;
    private const int Callers = 64;

    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(150);

    /// <param name="earlier">The checkout whose certificates have all rights.</param>
    public static async Task RunAsync(string checkout, string earlier, string directory, int pairs, CancellationToken stop)
    {
        await using var before = new ScaleCluster(earlier, Path.Combine(directory, "all"), ["eu"], stop);
        await using var after = new ScaleCluster(checkout, Path.Combine(directory, "limited"), ["eu"], stop);
        await using var all = await StartAsync(before, isLimited: false, stop);
        await using var limited = await StartAsync(after, isLimited: true, stop);
        var value = new byte[100];
        (string Name, Func<IKeyspace, string, Task> Call)[] operations =
        [
            ("gets", async (keyspace, key) => await keyspace.GetAsync(key, cancellation: stop)),
            ("puts", async (keyspace, key) => await keyspace.PutAsync(key, value, cancellation: stop)),
        ];
        foreach (var (name, call) in operations)
        {
            List<(double All, double Limited)> rates = [];

            // The first half is for the compiler.
            for (var pair = 0; pair < 2 * pairs; pair++)
            {
                rates.Add((await RateAsync(all.Keyspace(Keyspace), call), await RateAsync(limited.Keyspace(Keyspace), call)));
            }

            var ratios = rates.Skip(pairs).Select(pair => pair.Limited / pair.All).Order().ToList();
            Console.WriteLine(
                $"{name} of {Callers} callers at a region, limited to all: median {ratios[pairs / 2]:0.00}, "
                + $"quartiles {ratios[pairs / 4]:0.00} and {ratios[3 * pairs / 4]:0.00}; {rates.Skip(pairs).Average(pair => pair.Limited):N0} a second");
        }
    }

    private static async Task<QuicksilverClient> StartAsync(ScaleCluster cluster, bool isLimited, CancellationToken stop)
    {
        await cluster.StartAsync(Hub);
        await cluster.StartAsync(Region);
        await cluster.QsAsync(["keyspace", "create", Keyspace]);
        await cluster.QsAsync(["access", "add", "shop", "--read", Keyspace, "--write", Keyspace]);
        await cluster.QsAsync(["access", "certificates", isLimited ? "limited" : "all"]);
        CertificateAuthority.Open(cluster.Nodes.Certificates, TimeProvider.System).IssueApplication("shop", TimeSpan.FromDays(1)).Dispose();
        var client = new QuicksilverClient(
            new() { Gateways = { cluster.Nodes[Region].Gateway }, Certificate = Path.Combine(cluster.Nodes.Certificates, "shop.pem") },
            TimeProvider.System, NullLoggerFactory.Instance);
        await client.Keyspace(Keyspace).CommitAsync([], [.. Enumerable.Range(0, Keys).Select(i => Mutation.Put($"k{i}", new byte[100]))], cancellation: stop);
        return client;
    }

    private static async Task<double> RateAsync(IKeyspace keyspace, Func<IKeyspace, string, Task> call)
    {
        var (start, count) = (TimeProvider.System.GetTimestamp(), 0);
        await Task.WhenAll(Enumerable.Range(0, Callers).Select(async _ =>
        {
            while (TimeProvider.System.GetElapsedTime(start) < Slice)
            {
                await call(keyspace, $"k{Interlocked.Increment(ref count) % Keys}");
            }
        }));
        return count / TimeProvider.System.GetElapsedTime(start).TotalSeconds;
    }
}
