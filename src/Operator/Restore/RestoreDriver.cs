using System.Globalization;
using k8s.Models;
using Quicksilver.Cli.Commands;
using Quicksilver.Cluster;

namespace Quicksilver.Operator;

/// <summary>
/// Replaces the hub with a backup, in phases that the <see cref="OperatorState"/> remembers. Invariant: no data of the hub is touched
/// before the whole backup is on a volume and checked, and none is ever deleted.
/// </summary>
internal sealed class RestoreDriver(Spec spec, KubernetesApi api, OperatorState state, Action<string> log, TimeProvider time)
{
    private const string CurrentKey = "restore";
    private const string ClustersKey = "restoreClusters";
    private const string NewestKey = "restoreNewest";
    private const string UnfollowedKey = "restoreUnfollowed";
    private const string Succeeded = "succeeded";
    private const string Cancelled = "was cancelled";
    private const string Refused = "was refused";
    private const string Program = "/qs/quicksilver-operator";
    private const int MaxHubMembers = 5;

    /// <summary>Kubernetes replaces it with the variable of that name, so a secret in the URL stays in the pod of the Job.</summary>
    private const string Backup = "$(RESTORE_FROM)";

    private readonly RestoreJobs _jobs = new(spec, api, time);
    private readonly FirstStartGuard _start = new(spec, api, state);

    private enum Phase
    {
        /// <summary>The hub still runs.</summary>
        Verifying,

        /// <summary>The hub is stopped. After a failure it starts again as it was.</summary>
        Fetching,

        /// <summary>The volumes change, one after the other. From here on there is no way back.</summary>
        Switching,
    }

    /// <param name="Claim">The UID of the volume claim that has the fetched backup.</param>
    private sealed record Attempt(string Name, string Id, Phase Phase, string Claim = "")
    {
        /// <summary>False once a volume may have changed, also if the backup must then be fetched again.</summary>
        public bool MayGoBack => Claim.Length == 0;
    }

    /// <summary>True if no restore is wanted, or the wanted one has succeeded.</summary>
    public bool IsSettled => Current is null && (spec.Restore is null || state[OutcomeKey(spec.Restore.Name)] == Succeeded);

    public IEnumerable<string> Warnings => IsSettled && state[UnfollowedKey] is null && spec.Restore is { Name: var name }
        ? [$"restore {name} is complete. Empty restore.name, or an installation with these values in another cluster repeats it."]
        : [];

    /// <summary>True while the hub must stay stopped.</summary>
    public bool HoldsHub => Current is { Phase: not Phase.Verifying };

    private Attempt? Current => state[CurrentKey]?.Split(' ') is [var name, var id, var phase, var claim]
        ? new(name, id, Enum.Parse<Phase>(phase), claim)
        : null;

    /// <summary>
    /// Throws <see cref="OperatorException"/> if the values ask for a copy in a release that has data. That uses up the name, so
    /// taking back only <c>restore.copy</c> starts no restore.
    /// </summary>
    public async Task RefuseCopyAsync(IReadOnlyList<NodeSet> sets, CancellationToken cancellation)
    {
        if (spec.Restore is not { IsCopy: true, Name: var name } || Current is { MayGoBack: false })
        {
            return;
        }

        // A region is ready only with data.
        var hub = sets.First(set => set.Spec.Role == SetRole.Hub);
        if (state[OutcomeKey(name)] is null && (sets.Any(set => set.HasReadyPod) || await _start.MayHaveRunAsync(hub, cancellation)))
        {
            await state.WriteAsync([(OutcomeKey(name), Refused)], cancellation);
        }

        if (state[OutcomeKey(name)] != Refused)
        {
            return;
        }

        if (Current is { } attempt)
        {
            await EndAsync(attempt.Name, attempt.Name == name ? Refused : Cancelled, cancellation);
            await api.ScaleAsync(hub.Spec.Name, Math.Max(hub.Spec.Size, hub.Replicas), cancellation);
        }

        throw new OperatorException($"restore {name} {Refused}: restore.copy makes another cluster, which the regions of this release "
            + "would not follow. Use it with a new release. The operator changes nothing until restore.name is empty.");
    }

    /// <summary>Does what can be done now. Returns a line for the status, or null if there is nothing to say.</summary>
    /// <param name="look">Asks the nodes.</param>
    public async Task<string?> StepAsync(NodeSet hub, Func<Task<ClusterView>> look, CancellationToken cancellation)
    {
        if (Current is not { } attempt)
        {
            return await BeginAsync(hub, look, cancellation);
        }

        if (attempt.MayGoBack && spec.Restore?.Name != attempt.Name)
        {
            return await EndAsync(attempt.Name, Cancelled, cancellation);
        }

        var doing = attempt.Phase switch
        {
            Phase.Verifying => await VerifyAsync(attempt, look, cancellation),
            _ when hub.Replicas > 0 || hub.Pods.Count > 0 => await StopAsync(hub, cancellation),
            Phase.Fetching => await FetchAsync(attempt, hub.Spec, cancellation),
            _ => await SwitchAsync(attempt, hub.Spec, cancellation),
        };
        return $"restore {attempt.Name}: {doing}";
    }

    /// <summary>
    /// Returns a line for the status until the regions of all releases have followed the last restore. Their later failures do not count.
    /// </summary>
    public async Task<string?> AwaitRegionsAsync(Func<Task<Inspection>> inspect, CancellationToken cancellation)
    {
        if (state[UnfollowedKey] is not { } name)
        {
            return null;
        }

        if (RestoreRules.FindWait(await inspect()) is { } wait)
        {
            return $"restore {name}: {wait}";
        }

        await state.WriteAsync([(UnfollowedKey, null)], cancellation);
        return null;
    }

    private async Task<string?> BeginAsync(NodeSet hub, Func<Task<ClusterView>> look, CancellationToken cancellation)
    {
        if (spec.Restore is not { Name: var name })
        {
            return null;
        }

        // Invariant: one attempt for each name. Values that stay as they are must never replace a hub that has gone on since.
        if (state[OutcomeKey(name)] is { } outcome)
        {
            return outcome == Succeeded
                ? null
                : $"restore {name} {outcome}. The hub's data is unchanged. To try again, give restore.name another value; to give up, empty it.";
        }

        // A release that replaces a lost one may have the name of an old restore in its values, and does not remember it.
        if (hub.Spec.IsSpread && !await _start.MayHaveRunAsync(hub, cancellation))
        {
            var view = await look();
            if (view.Leader is { } leader)
            {
                await EndAsync(name, $"{Refused}, because this release is new and the hub runs with the leader {leader}", cancellation);
                return $"restore {name} {Refused}";
            }

            if (!SpreadRules.HasLostMajority(hub.Spec, view))
            {
                return $"restore {name}: waiting for the members of the other releases to answer, since their hub may still run";
            }
        }

        var id = time.GetUtcNow().ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture);
        await SaveAsync(new(name, id, Phase.Verifying), cancellation);
        return $"restore {name}: starting";
    }

    private async Task<string> VerifyAsync(Attempt attempt, Func<Task<ClusterView>> look, CancellationToken cancellation)
    {
        // The first answer is kept, because another command would start the Job again.
        if (state[ClustersKey] is null && !spec.Restore!.IsCopy && (await look()).ClustersOfRegions is [_, ..] clusters)
        {
            await state.WriteAsync([(ClustersKey, string.Join(' ', clusters))], cancellation);
        }

        var mayLose = spec.Restore!.IsCopy || spec.Restore.Options.Contains(RunningNodes.OptionName);
        if (!mayLose && state[NewestKey] is null)
        {
            await state.WriteAsync([(NewestKey, (await look()).NewestNodes)], cancellation);
        }

        var newest = mayLose ? RestoreRules.NoNodes : state[NewestKey]!;
        string[] command = [Program, "verify-backup", Backup, spec.Restore.At, newest, .. state[ClustersKey]?.Split(' ') ?? []];
        var job = await _jobs.RunAsync("verify", attempt.Id, null, command, cancellation);

        // The hub takes writes while the Job runs. The changed command starts the Job again.
        if (job.HasSucceeded && !mayLose && (await look()).NewestNodes is var latest && latest != newest)
        {
            await state.WriteAsync([(NewestKey, latest)], cancellation);
            return "comparing the backup with the nodes again";
        }

        return await AfterAsync(job, "verifying the backup", attempt, attempt with { Phase = Phase.Fetching }, cancellation);
    }

    private async Task<string> StopAsync(NodeSet hub, CancellationToken cancellation)
    {
        await (hub.Replicas > 0 ? api.ScaleAsync(hub.Spec.Name, 0, cancellation) : Task.CompletedTask);
        return "stopping the hub. If the machine of a member is lost, delete that machine from Kubernetes";
    }

    private async Task<string> FetchAsync(Attempt attempt, SetSpec hub, CancellationToken cancellation)
    {
        if (spec.Restore?.Name != attempt.Name)
        {
            return $"it cannot be cancelled any more, and needs the backup again. Set restore.name to {attempt.Name}";
        }

        var claim = await api.FindClaimAsync(hub.ClaimAt(0), cancellation) ?? await CreateClaimAsync(hub, cancellation);
        if (claim.DeletionTimestamp() is not null)
        {
            await _jobs.DeleteAsync("fetch", cancellation);
            return $"waiting until the volume claim {claim.Name()} is deleted";
        }

        // The first Job has compared the backup with the nodes, which this pod has no certificate to ask.
        var options = spec.Restore.Options.Union([RunningNodes.OptionName]);
        string[] command = [Program, "fetch-backup", RestoreJobs.Volume, attempt.Id, Backup, "--timeout", "60", .. options];
        var job = await _jobs.RunAsync("fetch", attempt.Id, claim, command, cancellation);
        var next = attempt with { Phase = Phase.Switching, Claim = claim.Uid() };
        return await AfterAsync(job, $"copying the backup to {claim.Name()}", attempt, next, cancellation);
    }

    private async Task<string> AfterAsync(JobState job, string doing, Attempt attempt, Attempt next, CancellationToken cancellation)
    {
        if (job.HasFailed && !attempt.MayGoBack)
        {
            await _jobs.DeleteAsync("fetch", cancellation);
        }
        else if (job.HasFailed)
        {
            await EndAsync(attempt.Name, job.Describe($"has failed while {doing}"), cancellation);
        }
        else if (job.HasSucceeded)
        {
            await SaveAsync(next, cancellation);
        }

        return job.Describe(doing);
    }

    /// <summary>Every volume of a member changes, also of a former one: two members with old data could take writes that are then lost.</summary>
    private async Task<string> SwitchAsync(Attempt attempt, SetSpec hub, CancellationToken cancellation)
    {
        var waits = new List<string>();
        for (var ordinal = 0; ordinal < MaxHubMembers; ordinal++)
        {
            var step = $"switch-{ordinal}";
            var claim = await api.FindClaimAsync(hub.ClaimAt(ordinal), cancellation);
            var isUsable = claim is { Status.Phase: "Bound" } && claim.DeletionTimestamp() is null;
            if (ordinal == 0 && (!isUsable || claim!.Uid() != attempt.Claim))
            {
                return await FetchAgainAsync(attempt, cancellation);
            }

            if (!isUsable)
            {
                await _jobs.DeleteAsync(step, cancellation);
                continue;
            }

            var job = await _jobs.RunAsync(step, attempt.Id, claim, [Program, "switch-volume", RestoreJobs.Volume, attempt.Id], cancellation);
            await (job.HasFailed ? _jobs.DeleteAsync(step, cancellation) : Task.CompletedTask);
            waits.AddRange(job.HasSucceeded ? [] : [job.Describe(claim!.Name())]);
        }

        return waits.Count > 0
            ? $"setting the old data aside on {string.Join(", ", waits)}. If one of these volumes is lost, delete its claim"
            : await EndAsync(attempt.Name, Succeeded, cancellation);
    }

    private async Task<string> FetchAgainAsync(Attempt attempt, CancellationToken cancellation)
    {
        await _jobs.DeleteAsync("switch-0", cancellation);
        await SaveAsync(attempt with { Phase = Phase.Fetching }, cancellation);
        return "the volume with the backup is lost; copying it again";
    }

    private async Task<string> EndAsync(string name, string outcome, CancellationToken cancellation)
    {
        // No other region follows a copy. In a takeover, the other regions get the new addresses only after this release is ready.
        var awaitsRegions = outcome == Succeeded && spec.Restore?.IsCopy != true && !_start.IsHubElsewhere;
        var unfollowed = awaitsRegions ? name : state[UnfollowedKey];
        await state.WriteAsync(
            [(CurrentKey, null), (ClustersKey, null), (NewestKey, null), (OutcomeKey(name), outcome), (UnfollowedKey, unfollowed)], cancellation);
        log($"restore {name} {outcome}");
        foreach (var step in Enumerable.Range(0, MaxHubMembers).Select(ordinal => $"switch-{ordinal}").Append("fetch").Append("verify"))
        {
            await _jobs.DeleteAsync(step, cancellation);
        }

        return outcome;
    }

    private async Task<V1PersistentVolumeClaim> CreateClaimAsync(SetSpec hub, CancellationToken cancellation)
    {
        var set = await api.FindSetAsync(hub.Name, cancellation) ?? throw new OperatorException($"The StatefulSet {hub.Name} is gone.");
        var metadata = new V1ObjectMeta { Name = hub.ClaimAt(0), Labels = set.Spec.Selector.MatchLabels };
        return await api.CreateAsync(new V1PersistentVolumeClaim { Metadata = metadata, Spec = set.Spec.VolumeClaimTemplates[0].Spec }, cancellation);
    }

    private Task SaveAsync(Attempt attempt, CancellationToken cancellation) =>
        state.WriteAsync([(CurrentKey, $"{attempt.Name} {attempt.Id} {attempt.Phase} {attempt.Claim}")], cancellation);

    private static string OutcomeKey(string name) => $"restore.{name}";
}
