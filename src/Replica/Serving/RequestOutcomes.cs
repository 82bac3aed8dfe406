using System.Diagnostics.Metrics;
using System.Text.Json;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

internal enum ServedOperation
{
    /// <summary>The HTTP port checks who calls, and the limits of that caller. Only refusals are counted.</summary>
    Admit,

    /// <summary>The name of a keyspace is looked up.</summary>
    Resolve,
    Get,
    Scan,
    History,
    Commit,
}

/// <summary>Counts the requests of clients by how they end. All series exist from the start, so a first failure has a rate.</summary>
internal sealed class RequestOutcomes
{
    private static readonly ServedOperation[] s_operations = Enum.GetValues<ServedOperation>();
    private static readonly Outcome[] s_outcomes = Enum.GetValues<Outcome>();

    private readonly long[] _counts = new long[s_operations.Length * s_outcomes.Length];

    private enum Outcome
    {
        Ok,

        /// <summary>The request cannot succeed as it is, for example because its keyspace does not exist.</summary>
        Invalid,
        Denied,
        Overloaded,
        Failed,

        /// <summary>A write may have been committed.</summary>
        Unknown,
    }

    public void AddTo(Meter meter) => meter.CreateObservableCounter(
        "quicksilver.requests", Measure,
        description: "Requests of clients, by operation (admit, resolve, get, scan, history, commit) and outcome (ok, invalid, denied, overloaded, "
            + "failed, unknown). The operation admit counts only refusals of credentials and by limits. "
            + "A missing key and a failed condition are ok. Each attempt counts, also one that the HTTP port repeats by itself.");

    public void Count(ServedOperation operation, ReadStatus status) => Count(operation, status switch
    {
        ReadStatus.Ok => Outcome.Ok,
        ReadStatus.Denied or ReadStatus.CredentialRefused => Outcome.Denied,
        ReadStatus.Overloaded => Outcome.Overloaded,
        ReadStatus.Invalid or ReadStatus.KeyspaceNotFound or ReadStatus.KeyspaceDeleted or ReadStatus.KeyspaceNotHeld or ReadStatus.TooOld
            or ReadStatus.ForeignPosition => Outcome.Invalid,
        _ => Outcome.Failed,
    });

    public CommitManyAnswer Count(CommitManyAnswer answer)
    {
        foreach (var outcome in answer.Outcomes)
        {
            Count(ServedOperation.Commit, outcome.Kind switch
            {
                CommitKind.Committed or CommitKind.Unchanged or CommitKind.ConditionFailed or CommitKind.KeyspaceExists => Outcome.Ok,
                CommitKind.Denied => Outcome.Denied,
                CommitKind.Overloaded => Outcome.Overloaded,
                CommitKind.Unknown => Outcome.Unknown,
                CommitKind.Invalid or CommitKind.KeyspaceNotFound or CommitKind.OperationIdReused or CommitKind.TooManyRows => Outcome.Invalid,
                _ => Outcome.Failed,
            });
        }

        return answer;
    }

    public void CountRefusal(QuicksilverErrorCode code) => Count(ServedOperation.Admit, code switch
    {
        QuicksilverErrorCode.CredentialsNeeded or QuicksilverErrorCode.AccessDenied => Outcome.Denied,
        QuicksilverErrorCode.Overloaded => Outcome.Overloaded,
        _ => Outcome.Failed,
    });

    private void Count(ServedOperation operation, Outcome outcome) => Interlocked.Increment(ref _counts[IndexOf(operation, outcome)]);

    private static int IndexOf(ServedOperation operation, Outcome outcome) => ((int)operation * s_outcomes.Length) + (int)outcome;

    private static string NameOf(Enum value) => JsonNamingPolicy.CamelCase.ConvertName(value.ToString());

    private IEnumerable<Measurement<long>> Measure() =>
        from operation in s_operations
        from outcome in s_outcomes
        select new Measurement<long>(
            Interlocked.Read(ref _counts[IndexOf(operation, outcome)]), new("operation", NameOf(operation)), new("outcome", NameOf(outcome)));
}
