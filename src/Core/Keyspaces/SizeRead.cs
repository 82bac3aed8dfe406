using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Asks for the size of a keyspace. Each request lets the node count a further part of it.</summary>
internal static class SizeRead
{
    private static readonly TimeSpan CountingTime = TimeSpan.FromSeconds(2);

    public static async ValueTask<KeyspaceSize> RunAsync(
        KeyspaceClient keyspace, string prefix, ReadOptions options, CancellationToken cancellation)
    {
        options.ThrowIfUnusable(nameof(options));
        var bytes = Encoding.UTF8.GetBytes(prefix);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes.Length, Limits.MaxKeyBytes, nameof(prefix));
        var time = keyspace.Client.Requests.Time;
        var deadline = keyspace.Client.Requests.Begin(options.Deadline);
        var size = await AskAsync(keyspace, bytes, options, deadline, cancellation).ConfigureAwait(false);
        var (began, limit) = (time.GetTimestamp(), deadline.Left / 2 < CountingTime ? deadline.Left / 2 : CountingTime);
        while (size.IsCounting && time.GetElapsedTime(began) < limit)
        {
            size = await AskAsync(keyspace, bytes, options, deadline, cancellation).ConfigureAwait(false);
        }

        return new(size.Keys, size.Bytes, size.IsExact);
    }

    private static async ValueTask<MeasuredSize> AskAsync(
        KeyspaceClient keyspace, byte[] prefix, ReadOptions options, Deadline deadline, CancellationToken cancellation)
    {
        var answer = await keyspace.ReadAsync(
            (found, node) => node.ScanAsync(
                found.Id, new(keyspace.Client.SessionState.Require(options), new(prefix), default, default, 1, default) { Flags = ScanFlags.Size }),
            options, deadline, cancellation).ConfigureAwait(false);
        return MeasuredSize.Read(answer.Rows.Span);
    }
}
