using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;

namespace Quicksilver.Operator;

/// <summary>The SDK, for the few keys that this program writes.</summary>
internal static class OperatorClient
{
    public static QuicksilverClient Open(IEnumerable<string> gateways, string certificate, TimeProvider time, TimeSpan? deadline = null)
    {
        var options = new QuicksilverClientOptions { Certificate = certificate, ReportState = false };
        options.Deadline = deadline ?? options.Deadline;
        foreach (var gateway in gateways)
        {
            options.Gateways.Add(gateway);
        }

        return new(options, time, NullLoggerFactory.Instance);
    }
}
