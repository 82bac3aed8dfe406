using Quicksilver.Storage.Native;

namespace Quicksilver.Testing;

/// <summary>What RocksDB counts for one thread, so that the number does not depend on the machine's speed.</summary>
internal static class DatabaseCounts
{
    private const int CountsOnly = 2;
    private const int Off = 1;

    /// <summary>The sum of some counts that <paramref name="act"/> added to on this thread.</summary>
    public static long During(Action act, params ReadOnlySpan<int> counts)
    {
        var api = NativeCall.Api;
        api.rocksdb_set_perf_level(CountsOnly);
        var context = api.rocksdb_perfcontext_create();
        try
        {
            api.rocksdb_perfcontext_reset(context);
            act();
            var sum = 0UL;
            foreach (var count in counts)
            {
                sum += api.rocksdb_perfcontext_metric(context, count);
            }

            return (long)sum;
        }
        finally
        {
            api.rocksdb_perfcontext_destroy(context);
            api.rocksdb_set_perf_level(Off);
        }
    }
}
