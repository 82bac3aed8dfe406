using System.Diagnostics;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>How a node waits for fresh enough state.</summary>
internal sealed record ReadHandlerOptions
{
    /// <summary>How long a read waits here for the revision it needs before the hub is asked. Default 2 s.</summary>
    public TimeSpan MaxWait { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Says why nothing is to be read from this node, or null.</summary>
    public Func<string?> Withheld { get; init; } = static () => null;

    /// <summary>How long the hub may take to answer a forwarded read. Default 2 s.</summary>
    public TimeSpan ForwardTimeout { get; init; } = TimeSpan.FromSeconds(2);
}

/// <summary>
/// Decides which View answers a read, or that the hub must. A read that asks for nothing newer than the current View passes
/// without waiting.
/// </summary>
internal sealed class ReadHandler(NodeContext node, IHubReader hub, ReadHandlerOptions options, TimeProvider time)
{
    internal const string NoData = "This node has no data yet; it replicates as soon as an upstream is reachable";

    private readonly AccessGate _access = new(node);

    /// <summary>What became of a read at the gate: a View to read (the caller disposes it), or a status, or the hub's own answer.</summary>
    private readonly record struct Admission(ReadStatus Status, View? View, bool AskHub);

    /// <summary>
    /// Answers a read: from a View of this node by <paramref name="read"/>, else from the hub by <paramref name="forward"/>,
    /// else with a status by <paramref name="refuse"/>.
    /// </summary>
    public ValueTask<TAnswer> AnswerAsync<TAnswer>(
        ReadRequirement requirement,
        Func<View, TAnswer> read,
        Func<IGrainFactory, CancellationToken, ValueTask<TAnswer>> forward,
        Func<ReadStatus, AnswerContext, string?, TAnswer> refuse,
        CancellationToken cancellation)
        where TAnswer : class =>
        RunAsync(new DelegatedRead<TAnswer>(requirement, (view, _) => read(view), forward, refuse), cancellation);

    /// <summary>Validates a read, and answers it from a View of this node, else from the hub, else with a refusal.</summary>
    internal ValueTask<TAnswer> RunAsync<TAnswer>(IRead<TAnswer> read, CancellationToken cancellation)
        where TAnswer : class
    {
        if (read.Validate() is { } problem)
        {
            return new(read.Refuse(ReadStatus.Invalid, node.Answer(node.Store.Progress), problem));
        }

        return node.Values is { } resolver && read.Values is { } need
            ? AnswerFetchingValuesAsync(read, resolver, need, cancellation)
            : AnswerOnceAsync(read, cancellation);
    }

    private async ValueTask<TAnswer> AnswerOnceAsync<TAnswer>(IRead<TAnswer> read, CancellationToken cancellation)
        where TAnswer : class
    {
        using var span = node.Serve(Traces.ServeRead);
        var requirement = read.Requirement;
        if (options.Withheld() is { } withheld)
        {
            return read.Refuse(ReadStatus.Unavailable, node.Answer(node.Store.Progress), withheld);
        }

        if (!IsKnown(requirement))
        {
            return read.Refuse(ReadStatus.Invalid, node.Answer(node.Store.Progress), $"The read asks for consistency {(byte)requirement.Consistency}, which is unknown to this version.");
        }

        var progress = node.Store.Progress;
        if (node.IsEmpty)
        {
            // Invariant: a node without data never says that something does not exist.
            return await ForwardAsync(read.ForwardAsync, cancellation).ConfigureAwait(false) ?? read.Refuse(ReadStatus.Unavailable, node.Answer(progress), NoData);
        }

        if (requirement.Consistency != ReadConsistency.Eventual && node.Store.Fence.IsDismissed(requirement.AtLeast.History))
        {
            var seen = requirement.AtLeast.History;
            var context = node.Answer(progress) with { Position = node.Store.Fence.Tell(progress), Dismissed = seen };
            return read.Refuse(ReadStatus.ForeignPosition, context, $"The session has history {seen}, of a restore that was dismissed.");
        }

        if (requirement.Consistency == ReadConsistency.Linearizable && node.Store.Fence.Unconfirmed is { } heard)
        {
            return read.Refuse(
                ReadStatus.Unavailable, node.Answer(progress),
                $"'{node.Node}' serves no linearizable reads: {heard.Report}. {heard.Advice}.");
        }

        if (IsReplaced(requirement, progress))
        {
            // At once: the data of the new history comes with a snapshot, which takes longer than a read may wait.
            return await ForwardAsync(read.ForwardAsync, cancellation).ConfigureAwait(false) ?? read.Refuse(
                ReadStatus.Unavailable, node.Answer(progress),
                "This read needs the hub that was restored from a backup. This node has the data from before, and does not reach that hub.");
        }

        if (Foreign(requirement, progress) is { } problem)
        {
            return read.Refuse(ReadStatus.ForeignPosition, node.Answer(progress), problem);
        }

        var admission = await AdmitAsync(requirement, cancellation).ConfigureAwait(false);
        if (admission.View is { } view)
        {
            return Read(view, requirement, read);
        }

        if (admission.AskHub && await ForwardAsync(read.ForwardAsync, cancellation).ConfigureAwait(false) is { } answer)
        {
            return answer;
        }

        if (admission.Status == ReadStatus.NotYet && requirement is { AllowStaleWhenCutOff: true, Consistency: ReadConsistency.Session })
        {
            return Read(node.Store.AcquireView(), requirement, read);
        }

        return read.Refuse(
            admission.Status, node.Answer(node.Store.Progress),
            admission.Status == ReadStatus.NotYet && node.PauseProblem is { } paused ? $"{paused}, and the hub did not answer in its place"
                : admission.Status != ReadStatus.Unavailable ? null
                : requirement.Consistency == ReadConsistency.Linearizable ? "This needs the hub, which has no leader or is unreachable."
                : "This hub node does not have the session's last revision yet, and the hub may have no leader.");
    }

    /// <summary>On a sharded node: fetches the values that a read finds only as stubs, and makes the read again.</summary>
    private async ValueTask<TAnswer> AnswerFetchingValuesAsync<TAnswer>(
        IRead<TAnswer> read, ValueResolver resolver, ValueNeed need, CancellationToken cancellation)
        where TAnswer : class
    {
        StubRead? stubs = null;
        var attempt = new DelegatedRead<TAnswer>(
            read.Requirement, (view, _) => view.Progress.HasStubs ? (stubs ??= new(resolver, need)).Run(view, read.Read) : read.Read(view, null),
            read.ForwardAsync, read.Refuse);
        while (true)
        {
            var answer = await AnswerOnceAsync(attempt, cancellation).ConfigureAwait(false);
            if (stubs is not { HasMissing: true })
            {
                return answer;
            }

            if (!await stubs.FetchAsync(isPaused: node.PauseProblem is not null, cancellation).ConfigureAwait(false))
            {
                return need.MayDefer ? answer : read.Refuse(stubs.Refusal.Status, node.Answer(node.Store.Progress), stubs.Refusal.Problem);
            }
        }
    }

    private TAnswer Read<TAnswer>(View view, in ReadRequirement requirement, IRead<TAnswer> read)
        where TAnswer : class
    {
        using (view)
        {
            if (!Fits(requirement, view.Progress))
            {
                return read.Refuse(ReadStatus.Unavailable, node.Answer(view.Progress), "The history of this node changed while the read waited.");
            }

            try
            {
                return _access.RefusesCredential(view, requirement)
                    ? read.Refuse(ReadStatus.CredentialRefused, node.Answer(view.Progress), CredentialId.Refusal)
                    : read.Read(view, null);
            }
            catch (StorageException e)
            {
                // Said as an answer: as an exception it would look like a lost call, and be tried again until the deadline.
                return read.Refuse(ReadStatus.Damaged, node.Answer(view.Progress), e.Message);
            }
        }
    }

    /// <summary>False for a consistency of a later version, or none: to answer it as some other one could be less than was asked for.</summary>
    private static bool IsKnown(in ReadRequirement requirement) =>
        requirement.Consistency is ReadConsistency.Session or ReadConsistency.Eventual or ReadConsistency.Linearizable;

    private bool Fits(in ReadRequirement requirement, StoreProgress progress) => !IsReplaced(requirement, progress) && Foreign(requirement, progress) is null;

    /// <summary>True if the caller or this node knows that the hub was restored after this data, and the read must not be answered from it.</summary>
    private bool IsReplaced(in ReadRequirement requirement, StoreProgress progress)
    {
        if (requirement.Consistency == ReadConsistency.Eventual || progress.Cluster.IsNone
            || (!requirement.Cluster.IsNone && requirement.Cluster != progress.Cluster))
        {
            return false;
        }

        var (own, seen) = (progress.Position.History, requirement.AtLeast.History);
        if (seen.Replaces(own))
        {
            return true;
        }

        // Until a restore is confirmed, this data is the best there is for a session that has not seen the restored hub.
        var fence = node.Store.Fence;
        return fence.IsReplaced
            && (requirement.Consistency == ReadConsistency.Linearizable
                || (fence.Unconfirmed is null && !(requirement.IsContinuation && seen == own)));
    }

    /// <summary>The position asked for is of another cluster or history: what to say, or null.</summary>
    private static string? Foreign(in ReadRequirement requirement, StoreProgress progress)
    {
        if (progress.Cluster.IsNone)
        {
            return null;
        }

        if (!requirement.Cluster.IsNone && requirement.Cluster != progress.Cluster)
        {
            return $"The session belongs to cluster {requirement.Cluster}, this node to {progress.Cluster}.";
        }

        return requirement.Consistency == ReadConsistency.Session && requirement.AtLeast.Revision != Revision.None
            && (requirement.AtLeast.History != progress.Position.History || requirement.AtLeast.Log != progress.Position.Log)
            ? $"The session has history {requirement.AtLeast.History}, this node has {progress.Position.History}."
            : null;
    }

    /// <summary>
    /// The View that answers a read at once; null where it has to wait, to be asked elsewhere or to be refused, as <see cref="AnswerAsync"/> does. The
    /// caller disposes it.
    /// </summary>
    public View? TryAdmit(in ReadRequirement requirement)
    {
        var view = options.Withheld() is null && IsKnown(requirement) && !node.IsEmpty ? AcquireFreshEnough(requirement) : null;
        if (view is null || Fits(requirement, view.Progress))
        {
            return view;
        }

        view.Dispose();
        return null;
    }

    private ValueTask<Admission> AdmitAsync(in ReadRequirement requirement, CancellationToken cancellation)
    {
        if (AcquireFreshEnough(requirement) is { } view)
        {
            return new(new Admission(ReadStatus.Ok, view, false));
        }

        if (requirement.Consistency != ReadConsistency.Linearizable)
        {
            if (node.Steering is { } steering && (steering.Paused is not null || node.Store.Disk.Room != DiskRoom.Enough))
            {
                // The revision will not come, so the read does not wait for it.
                return new(new Admission(ReadStatus.NotYet, null, AskHub: true));
            }

            if (requirement.AllowStaleWhenCutOff && node.FindStaleness() == Staleness.CutOff)
            {
                // Otherwise each read of the application would wait for as long as the outage lasts.
                return new(new Admission(ReadStatus.NotYet, null, AskHub: node.Role != NodeRole.Hub));
            }

            return node.Role == NodeRole.Hub && !requirement.AllowStaleWhenCutOff
                ? AdmitSessionAtHubAsync(requirement.AtLeast.Revision, cancellation)
                : AdmitAfterWaitAsync(requirement.AtLeast.Revision, cancellation);
        }

        return node.Role == NodeRole.Hub
            ? AdmitLinearizableAsync(cancellation)
            : new(new Admission(ReadStatus.Unavailable, null, AskHub: true));
    }

    /// <summary>The current View, where it is what the read asks for without any wait.</summary>
    private View? AcquireFreshEnough(in ReadRequirement requirement)
    {
        if (requirement.Consistency == ReadConsistency.Linearizable)
        {
            return null;
        }

        var view = node.Store.AcquireView();
        if (requirement.Consistency == ReadConsistency.Eventual || view.Position.Revision >= requirement.AtLeast.Revision)
        {
            return view;
        }

        view.Dispose();
        return null;
    }

    private async ValueTask<Admission> AdmitLinearizableAsync(CancellationToken cancellation)
    {
        if (await hub.ReadBarrierAsync(cancellation).ConfigureAwait(false) is not { } barrier)
        {
            return new(ReadStatus.Unavailable, null, false);
        }

        // A leader that dies after it named the barrier leaves its followers waiting for the next one to commit. The read is then
        // to be asked again, with a barrier of the new leader: it is not the caller who asked for too much.
        var admission = await AdmitAfterWaitAsync(barrier, cancellation).ConfigureAwait(false);
        return admission.Status == ReadStatus.NotYet ? new(ReadStatus.Unavailable, null, false) : admission;
    }

    /// <summary>
    /// A follower is behind while a leader is elected, and a read that is asked again soon has its answer. Not yet is what is beyond the hub's last revision.
    /// </summary>
    private async ValueTask<Admission> AdmitSessionAtHubAsync(Revision revision, CancellationToken cancellation)
    {
        var admission = await AdmitAfterWaitAsync(revision, cancellation).ConfigureAwait(false);
        return admission.Status == ReadStatus.NotYet && !(await hub.ReadBarrierAsync(cancellation).ConfigureAwait(false) < revision)
            ? new(ReadStatus.Unavailable, null, false)
            : admission;
    }

    private async ValueTask<Admission> AdmitAfterWaitAsync(Revision revision, CancellationToken cancellation) =>
        await node.Store.Waiters.WaitAsync(revision, options.MaxWait, time, cancellation).ConfigureAwait(false) switch
        {
            WaitResult.Reached => new(ReadStatus.Ok, node.Store.AcquireView(), false),
            WaitResult.Full => new(ReadStatus.Overloaded, null, AskHub: false),
            _ => new(ReadStatus.NotYet, null, AskHub: node.Role != NodeRole.Hub),
        };

    /// <summary>The hub's answer; null where it cannot be asked.</summary>
    public async ValueTask<TAnswer?> ForwardAsync<TAnswer>(
        Func<IGrainFactory, CancellationToken, ValueTask<TAnswer>> forward, CancellationToken cancellation)
        where TAnswer : class
    {
        using var span = Traces.StartBelow(Traces.Forward, ActivityKind.Client);
        CarriedTrace.SetCurrent();
        using var limit = new CancellationTokenSource(options.ForwardTimeout, time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        return await hub.ForwardAsync(forward, bound.Token).ConfigureAwait(false);
    }
}
