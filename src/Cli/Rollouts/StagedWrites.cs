using Quicksilver.Cli.Commands;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Rollouts;

/// <summary>What a command has written to the writers' copy of a staged keyspace. However it ends, it says what happens to that.</summary>
internal sealed class StagedWrites(Invocation run)
{
    private const int MaxKeys = WriteOutlook.MaxKeys + 1;

    private readonly HashSet<Key> _keys = [];
    private string? _keyspace;

    /// <summary>Also for a write that changed nothing: readers may still lack the value.</summary>
    /// <param name="keys">Empty if they are not known.</param>
    public void Add(string keyspace, IEnumerable<Key> keys)
    {
        if (RolloutNames.AsNext(keyspace) is not null)
        {
            _keyspace = keyspace;
            _keys.UnionWith(keys.Take(MaxKeys - _keys.Count));
        }
    }

    /// <summary>A failure only warns: the write is done.</summary>
    public async Task ReportAsync()
    {
        try
        {
            if (_keyspace is not null && await WriteOutlook.DescribeAsync(run.Client, _keyspace, [.. _keys], run.Cancellation) is { } text)
            {
                await run.Errors.WriteLineAsync($"qs: {text}");
                await ScheduleWarnings.ReportAsync(run, _keyspace, _keys);
            }
        }
        catch (Exception e) when (e is QuicksilverException or MalformedDataException or OperationCanceledException)
        {
            run.Warn($"it is not known when readers get what is in '{_keyspace}': {e.Message.TrimEnd('.')}. See 'qs rollout status'.");
        }
    }
}
