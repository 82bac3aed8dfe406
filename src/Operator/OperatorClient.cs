using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;

namespace Quicksilver.Operator;

/// <summary>The SDK, for the few keys that this program writes.</summary>
internal static class OperatorClient
{
    public static QuicksilverClient Open(IEnumerable<string> gateways, string? certificate, TimeProvider time, TimeSpan? deadline = null)
    {
        var options = new QuicksilverClientOptions { Certificate = certificate, ReportState = false };
        options.Deadline = deadline ?? options.Deadline;
        foreach (var gateway in gateways)
        {
            options.Gateways.Add(gateway);
        }

        return new(options, time, NullLoggerFactory.Instance);
    }

    public static async Task<IKeyspace> EnsureKeyspaceAsync(this IQuicksilverClient client, string name, CancellationToken cancellation)
    {
        if (await client.Catalog.FindAsync(name, ReadOptions.Linearizable, cancellation) is null)
        {
            await client.Catalog.CreateAsync(name, cancellation: cancellation);
        }

        return client.Keyspace(name);
    }
}
