using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Says what will happen to a write to the writers' copy of a staged keyspace.</summary>
internal static class WriteOutlook
{
    /// <summary>Whole sentences, or null if the keyspace is not such a copy. To be called after the write.</summary>
    /// <param name="keys">Those that were written, or the first of them; empty if they are not known.</param>
    public static async Task<string?> DescribeAsync(
        IQuicksilverClient client, string keyspace, IReadOnlyList<Key> keys, CancellationToken cancellation) =>
        RolloutNames.AsNext(keyspace) is not null
        && await new RolloutClient(client).FindAsync(keyspace, ReadOptions.Session, cancellation).ConfigureAwait(false) is var (name, state)
            ? $"Readers of '{name}' do not have {(keys.Count == 1 ? "this write" : "these writes")} yet: {RolloutWords.Describe(state)}."
            : null;
}
