using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Finds the keyspace that a name stands for. For a staged keyspace, that is the copy of the caller's ring.</summary>
internal sealed class ResolveRead(NodeContext node, AccessGate access, KeyspaceName name, ReadRequirement requirement) : IRead<ResolveAnswer>
{
    public ReadRequirement Requirement => requirement;

    public string? Validate() => KeyspaceName.TryParse(name.Value, out _) ? null : "Invalid keyspace name.";

    public ResolveAnswer Read(View view, StubRead? stubs)
    {
        if (access.Judge(view, requirement.OnBehalf, name) is { } refusal)
        {
            return new(refusal.Status, node.Answer(view.Progress), null, refusal.Problem);
        }

        if (node.Store.Rollouts.Resolve(view, name, requirement.Region ?? node.RingRegion) is not { } keyspace)
        {
            return new(ReadStatus.KeyspaceNotFound, node.Answer(view.Progress), null, null);
        }

        return new(ReadStatus.Ok, node.Rings.Answer(view, keyspace.Id, requirement), keyspace, null) { Corrections = view.Corrections.Text };
    }

    public ValueTask<ResolveAnswer> ForwardAsync(IGrainFactory hub, CancellationToken stop) =>
        hub.GetGrain<ICatalogGrain>(0).Resolve(name, ForwardedRegion.Add(node, requirement, name), stop);

    public ResolveAnswer Refuse(ReadStatus status, AnswerContext context, string? problem) => status == ReadStatus.Unavailable && IsHidden()
        ? new(ReadStatus.KeyspaceNotFound, context, null, null)
        : new(status, context, null, problem);

    /// <summary>True if a region knows that the caller has no right to the keyspace. Such a caller need not wait for the hub.</summary>
    private bool IsHidden()
    {
        if (requirement.OnBehalf is not { } principal || node.Role == NodeRole.Hub || node.IsEmpty)
        {
            return false;
        }

        using var view = node.Store.AcquireView();
        return access.Find(view, principal)?.Sees(access.RightsOf(view, name.Value)) == false;
    }
}
