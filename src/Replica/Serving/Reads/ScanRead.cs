using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Reads one page of a range of keys.</summary>
internal sealed class ScanRead(NodeContext node, AccessGate access, KeyspaceId keyspace, ScanRequest request) : IRead<ScanAnswer>
{
    private const string ForeignCursor =
        "The cursor does not belong to this scan: it was changed, or comes from another keyspace, range, direction or cluster.";

    public ReadRequirement Requirement => request.Requirement;

    public ValueNeed? Values => new(keyspace, IsScan: true);

    public string? Validate() => ProblemOf(request);

    public static string? ProblemOf(ScanRequest request)
    {
        if (request.Limit is < 1 or > Limits.MaxScanRows)
        {
            return $"The page limit is {request.Limit}; it must be 1 to {Limits.MaxScanRows}.";
        }

        if (DeleteLimitsReader.IsAskedBy(request))
        {
            // A region may lack the guards, and would report that there are none.
            return request.Requirement.Consistency == ReadConsistency.Linearizable ? null : "Delete limits need a linearizable read.";
        }

        if (request.Flags is not (ScanFlags.Size or ScanFlags.Rollout)
            && (request.Flags & ~(ScanFlags.KeysOnly | ScanFlags.WithMetadata | ScanFlags.Reverse)) != 0)
        {
            // The caller would believe that the answer follows the unknown flag.
            return $"The scan has flags {(byte)request.Flags}, which this node does not all support.";
        }

        return request.Prefix.Length > Limits.MaxKeyBytes || request.Start.Length > Limits.MaxKeyBytes || request.End.Length > Limits.MaxKeyBytes
            ? $"Prefix, start and end have at most {Limits.MaxKeyBytes} bytes."
            : null;
    }

    public ScanAnswer Read(View view, StubRead? stubs)
    {
        if (access.Judge(view, Requirement.OnBehalf, keyspace, request, AccessGate.MayScan) is { } refusal)
        {
            return Refuse(refusal.Status, node.Answer(view.Progress), refusal.Problem);
        }

        if (request.Flags == ScanFlags.Size)
        {
            return StateReader.Measure(node, view, keyspace, request, access.ReadableIn(view, Requirement.OnBehalf, keyspace));
        }

        if (DeleteLimitsReader.IsAskedBy(request))
        {
            return DeleteLimitsReader.Read(node, access, view, keyspace, request);
        }

        if (request.Flags == ScanFlags.Rollout)
        {
            return ReadRollout(view);
        }

        var shown = access.ShownByScan(view, Requirement.OnBehalf, keyspace);
        ReadOnlySpan<byte> after = default;
        ScanSeen seen = default;
        if (request.Cursor.Length > 0 && !ScanCursor.TryDecode(view.Progress.Cluster, keyspace, request, out after, out seen))
        {
            return Refuse(ReadStatus.Invalid, node.Answer(view.Progress), ForeignCursor);
        }

        if (shown is null && SharedPageRead.Suits(request) && view.FindKeyspace(keyspace) is { } state)
        {
            return new SharedPageRead(node, access, view, state, request).Read(after, stubs);
        }

        if (request.Cursor.Length == 0 || request.AcceptsMixedPages || view.FindKeyspace(keyspace) is null
            || ScanContinuation.Fits(view, keyspace, after, request.Flags.HasFlag(ScanFlags.Reverse), seen))
        {
            return StateReader.Scan(node, view, keyspace, request, after, stubs, shown);
        }

        using var earlier = ScanContinuation.FindEarlier(node, view, keyspace, seen, Requirement.AtLeast.Revision);
        if (earlier is null)
        {
            return Refuse(ReadStatus.TooOld, node.Answer(view.Progress), ScanCursor.Overtaken);
        }

        // The rights and the ring are those of the current View.
        var context = node.Rings.Answer(view, keyspace, Requirement) with { Position = earlier.Position };
        return StateReader.Scan(node, earlier, keyspace, request, after, stubs: null, shown) with { Context = context };
    }

    public ValueTask<ScanAnswer> ForwardAsync(IGrainFactory hub, CancellationToken stop) =>
        hub.GetGrain<IKeyspaceGrain>(keyspace.Value)
            .Scan(request with { Requirement = ForwardedRegion.Add(node, Requirement, keyspace) }, stop);

    public ScanAnswer Refuse(ReadStatus status, AnswerContext context, string? problem) => new(status, context, default, default, problem);

    private ScanAnswer ReadRollout(View view)
    {
        if (view.FindKeyspace(keyspace) is not { } copy)
        {
            return Refuse(ReadStatus.KeyspaceNotFound, node.Answer(view.Progress), null);
        }

        var state = node.Store.Rollouts.Of(view).Find(copy.Name.Value)?.State ?? RolloutState.None;
        return new(ReadStatus.Ok, node.Rings.Answer(view, keyspace, Requirement), new(state.Outline().ToBytes()), default, null);
    }
}
