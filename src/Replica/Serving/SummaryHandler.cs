using System.Text;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Answers <see cref="ISummaryGrain"/> from one View, by the policies that judge the caller's reads and writes.</summary>
internal sealed class SummaryHandler(NodeContext node, ReadHandler reads)
{
    private readonly AccessGate _access = new(node);

    public ValueTask<SummaryAnswer> ListAsync(SummaryRequest request, ReadRequirement requirement, CancellationToken cancellation) =>
        request is not { Kind: >= SummaryKind.One and <= SummaryKind.Staged, Name.Length: <= Names.MaxLength }
        || (request.After is { } after && !Names.IsValid(after))
            ? new(Refuse(ReadStatus.Invalid, "The request does not name keyspaces."))
            : reads.AnswerAsync(
                requirement, view => Read(view, request, requirement.OnBehalf),
                (hub, stop) => hub.GetGrain<ISummaryGrain>(0).List(request, requirement, stop),
                static (status, _, problem) => Refuse(status, problem), cancellation);

    private static SummaryAnswer Refuse(ReadStatus status, string? problem) => new(status, [], null, false, problem);

    private SummaryAnswer Read(View view, SummaryRequest request, string? principal)
    {
        Principal? who = null;
        if (principal is not null && _access.Admit(view, principal, out who) is { } refusal)
        {
            return Refuse(refusal.Status, refusal.Problem);
        }

        who = who?.At(FeatureLevels.Baseline);
        var rollouts = node.Store.Rollouts.Of(view);
        var names = FindNames(view, rollouts, who, request);
        var mayCreate = who is null || (request.Name.Length == 0 ? who.May(AccessRight.Manage) : who.MayManage(request.Name));
        var contents = request.Kind == SummaryKind.List ? new ContentsReader(node.Sizes) : null;
        var summaries = names.Take(SummaryRequest.PageSize)
            .Select(name => Summarize(view, who, name, rollouts.Find(name), contents));
        return new(ReadStatus.Ok, [.. summaries], names.Count > SummaryRequest.PageSize ? names[^2] : null, mayCreate, null);
    }

    /// <summary>At most one more than a page.</summary>
    private List<string> FindNames(View view, RolloutPolicy rollouts, Principal? who, SummaryRequest request)
    {
        bool Sees(string name) => who?.Sees(_access.RightsOf(view, name) with { States = null }) != false;
        bool IsShown(string name) => rollouts.Find(name) is { } staged
            ? staged.Name == name && (Sees(name) || Sees(staged.Next) || MayReadState(view, who, staged))
            : request.Kind != SummaryKind.Staged && Sees(name);

        if (request.Kind == SummaryKind.One)
        {
            var name = rollouts.Find(request.Name)?.Name ?? request.Name;
            return KeyspaceName.TryParse(name, out var valid) && view.FindKeyspace(valid) is not null && IsShown(name) ? [name] : [];
        }

        var names = new List<string>();
        var start = string.CompareOrdinal(request.After, request.Name) > 0 ? request.After! : request.Name;
        using var rows = view.OpenRows(KeyspaceId.Catalog);
        for (var more = rows.Seek(Encoding.ASCII.GetBytes(start)); more && names.Count <= SummaryRequest.PageSize; more = rows.Next())
        {
            var name = Encoding.ASCII.GetString(rows.Key);
            if (!name.StartsWith(request.Name, StringComparison.Ordinal))
            {
                break;
            }

            if (name != request.After && IsShown(name))
            {
                names.Add(name);
            }
        }

        return names;
    }

    private KeyspaceSummary Summarize(View view, Principal? who, string name, StagedKeyspace? staged, ContentsReader? contents)
    {
        var isOfWriters = staged is not null && view.FindKeyspace(KeyspaceName.Parse(staged.Next)) is not null
            && !ScopeOf(view, who, AccessRight.Read, staged.Next).IsEmpty;
        var stored = isOfWriters ? staged!.Next : name;
        var readable = ScopeOf(view, who, AccessRight.Read, stored).Disjoint();
        var writable = staged is null || isOfWriters ? ScopeOf(view, who, AccessRight.Write, stored).Disjoint() : [];
        var summary = new KeyspaceSummary(
            name, isOfWriters ? stored : staged?.Stable ?? name, [.. readable.Select(prefix => new Payload(prefix))],
            [.. writable.Select(prefix => new Payload(prefix))], who?.MayManage(_access.RightsOf(view, name)) != false)
        {
            Contents = readable.Count > 0 ? contents?.Read(view, KeyspaceName.Parse(stored), readable) : null,
        };
        if (staged is null)
        {
            return summary;
        }

        var (served, mayReadState) = (ScopeOf(view, who, AccessRight.Read, name), MayReadState(view, who, staged));
        var order = Key.From(name + RolloutNames.OrderSuffix);
        return summary with
        {
            IsStaged = true,
            Corrections = view.Corrections.Text,
            State = new(mayReadState ? staged.State.ToBytes() : readable.Count > 0 ? staged.State.Outline().ToBytes() : []),
            SeesRings = readable.Count > 0 && readable.TrueForAll(prefix => served.Include(prefix.Span)),
            MaySteer = mayReadState && ScopeOf(view, who, AccessRight.Write, RolloutNames.Keyspace.Value).Include(order.Span),
        };
    }

    private bool MayReadState(View view, Principal? who, StagedKeyspace staged) =>
        ScopeOf(view, who, AccessRight.Read, RolloutNames.Keyspace.Value).Include(staged.StateKey.Span);

    private AccessScope ScopeOf(View view, Principal? who, AccessRight right, string keyspace) =>
        who?.For(right, _access.RightsOf(view, keyspace)) ?? AccessScope.All;
}
