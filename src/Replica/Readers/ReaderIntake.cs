using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Checks the reports of readers, and files them in the node's <see cref="ReaderTable"/>.</summary>
internal sealed class ReaderIntake(NodeContext node, INodeCalls calls)
{
    private readonly AccessGate _access = new(node);

    /// <summary>True if the reader should load again. Throws <see cref="QuicksilverException"/> for a rejected report.</summary>
    /// <param name="name">That the reader asked for.</param>
    /// <param name="principal">Null for a caller with all rights.</param>
    public async ValueTask<bool> TakeAsync(
        KeyspaceName name, ReaderReport report, string? principal, string? credential, CancellationToken cancellation)
    {
        if (report.Id is not { Length: > 0 and <= ReaderReport.MaxIdLength } id || id.AsSpan().ContainsAnyExceptInRange('!', '~'))
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.InvalidRequest, $"The id must be 1 to {ReaderReport.MaxIdLength} ASCII characters, without spaces.");
        }

        var requirement = new ReadRequirement(ReadConsistency.Eventual, default, default, true)
        {
            OnBehalf = principal, Credential = credential,
        };
        var resolved = await calls.ResolveAsync(name, requirement, cancellation).ConfigureAwait(false);
        if (resolved.Status != ReadStatus.Ok)
        {
            throw ReadErrorMapper.ToException(resolved.Status, resolved.Context, resolved.Problem, name.Value);
        }

        using var view = node.Store.AcquireView();
        var cursor = report.Cursor;
        var isResolved = cursor.Keyspace == resolved.Keyspace!.Id;
        if (cursor.Cluster != view.Progress.Cluster || cursor.Keyspace == KeyspaceId.Catalog
            || view.FindKeyspace(cursor.Keyspace)?.Name is not { } real || !(isResolved || IsOrIsRingOf(real, name)))
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.InvalidRequest, $"The cursor belongs to another keyspace than '{name}'. Load the keyspace again.");
        }

        if (_access.Judge(view, principal, cursor.Keyspace, 0, static (who, keyspace, _) => !who.For(AccessRight.Read, keyspace).IsEmpty)
            is { } refusal)
        {
            var problem = refusal.Status == ReadStatus.Denied
                ? $"'{PrincipalSet.Shown(principal!)}' may not read keyspace '{name}'"
                : refusal.Problem;
            throw ReadErrorMapper.ToException(refusal.Status, resolved.Context, problem, name.Value);
        }

        // A revision from before a restore cannot be compared with those after it.
        if (cursor.Position.History != view.Position.History)
        {
            return true;
        }

        // A reader of this region does not speak for another ring. It is about to leave that one, and must not seem lost there.
        report = isResolved ? report : report with { IsShutdown = true, IsCrashed = false };
        if (report.Application.Length == 0 && node.Store.Rollouts.Of(view).Find(real.Value)?.State.Plan is { } plan
            && (plan.Required?.Contains(report.Name) == true || plan.Ignored?.Contains(report.Name) == true))
        {
            // Such as http-5xx, whose number is not that of an instance.
            report = report with { Application = report.Name };
        }

        var (prefixes, causes) = (StateReport.BoundPrefixes(report.Prefixes), StateReport.BoundCauses(report.Causes));
        principal = principal is not null && PrincipalSet.Is(principal) ? ReporterOf(view, principal, real, report) : principal;
        var rollout = isResolved ? node.Store.Rollouts.Of(view).Find(real.Value)?.State : null;
        var operations = rollout is null ? null : report.Operations;
        node.Readers.Add(principal ?? "", real, report with { Prefixes = prefixes, Causes = causes, Operations = operations }, rollout);

        return !isResolved;
    }

    /// <summary>
    /// The member under which a report is filed: one that the rollout counts. A reader keeps its member when it gains another one, or
    /// it would seem lost.
    /// </summary>
    private string ReporterOf(View view, string set, KeyspaceName keyspace, ReaderReport report)
    {
        var (plan, target) = (node.Store.Rollouts.Of(view).Find(keyspace.Value)?.State.Plan, _access.RightsOf(view, keyspace.Value));
        return _access.Permitting(view, set, who => !who.For(AccessRight.Read, target).IsEmpty)
            .MaxBy(member => (plan?.Counts(report.Application, member) != false, node.Readers.Has(member, report.Id)))
            ?? throw new QuicksilverException(QuicksilverErrorCode.NotYet, "The rights of the reader have just changed. Report again.");
    }

    public static bool IsOrIsRingOf(KeyspaceName keyspace, KeyspaceName staged) =>
        keyspace == staged || RolloutNames.AsRing(keyspace.Value)?.Staged == staged.Value;
}
