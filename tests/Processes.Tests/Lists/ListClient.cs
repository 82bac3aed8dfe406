using System.Collections.Concurrent;
using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Processes.Tests;

/// <summary>Writes and reads a list, which is one key of the history. A read of a mixture has a value that no write explains.</summary>
internal sealed class ListClient(
    IKeyspace keyspace, int client, ConcurrentQueue<Operation> history, ConcurrentQueue<AcknowledgedWrite> acknowledged)
{
    public const string Keyspace = "list";

    /// <summary>It reads between its writes, until the history has grown by so many operations.</summary>
    private const int OperationsPerWrite = 4_000;

    private static readonly VersionedList s_list = new(Limits.MaxMutations + 1, 16);

    /// <param name="clients">How many write the list; they have the numbers from 0 on.</param>
    public async Task RunAsync(int clients, CancellationToken enough)
    {
        for (var (version, due) = (client + 1, 0); !enough.IsCancellationRequested;)
        {
            var asked = new Operation(
                -1 - client, Keyspace, OperationKind.Get, null, default, OperationResult.Unknown, null, default,
                TimeProvider.System.GetTimestamp(), 0);
            try
            {
                if (history.Count < due)
                {
                    var read = await ListReading.GetAsync(keyspace, s_list, ReadOptions.Linearizable, CancellationToken.None);
                    asked = asked with { Result = OperationResult.Done, Value = read.Value, Revision = read.Revision };
                }
                else
                {
                    (version, due) = (version + clients, history.Count + OperationsPerWrite);
                    asked = asked with { Kind = OperationKind.Put, Argument = version.ToString(CultureInfo.InvariantCulture) };
                    var result = await keyspace.CommitAsync([], s_list.ChangesOf(version), cancellation: CancellationToken.None);
                    asked = asked with { Result = OperationResult.Done, Revision = result.Revision };
                    acknowledged.Enqueue(new(result.OperationId, result.Revision));
                }
            }
            catch (QuicksilverException e) when (e.Outcome == WriteOutcome.NotCommitted)
            {
                continue;
            }
            catch (QuicksilverException)
            {
                // The outcome is unknown, or a read has no answer.
            }

            history.Enqueue(asked with { Returned = TimeProvider.System.GetTimestamp() });
        }
    }
}
