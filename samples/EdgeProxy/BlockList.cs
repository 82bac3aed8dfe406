using System.Net;
using Quicksilver.Client;

namespace Quicksilver.Samples.EdgeProxy;

/// <summary>Keeps an index of the keys of edge-blocked. Requests use the old index while a new one is built.</summary>
internal sealed partial class BlockList : IDisposable
{
    private readonly Lock _building = new();
    private readonly IDisposable _subscription;
    private volatile AddressSet _addresses = new([]);

    public BlockList(ITable<string> table, ILogger<BlockList> logger)
    {
        // The subscription comes first, so that a change during the first build is not missed.
        _subscription = table.OnChange(_ => Build(table, logger));
        Build(table, logger);
    }

    public bool Contains(IPAddress address) => _addresses.Contains(address);

    public void Dispose() => _subscription.Dispose();

    private void Build(ITable<string> table, ILogger logger)
    {
        // The table is read inside the lock, so that the first build cannot replace a newer index.
        lock (_building)
        {
            List<AddressRange> ranges = [];
            List<string> invalid = [];
            foreach (var key in table.Current.Keys)
            {
                if (AddressRange.Parse(key) is { } range)
                {
                    ranges.Add(range);
                }
                else
                {
                    invalid.Add(key);
                }
            }

            _addresses = new(ranges);
            if (invalid.Count > 0)
            {
                LogInvalidKeys(logger, invalid.Count, invalid[0]);
            }
        }
    }

    [LoggerMessage(
        LogLevel.Warning,
        "{Count} keys of edge-blocked block nothing, such as '{Key}'. Write an address, or a range such as 192.0.2.0/24")]
    private static partial void LogInvalidKeys(ILogger logger, int count, string key);
}
