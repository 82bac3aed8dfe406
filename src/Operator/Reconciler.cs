namespace Quicksilver.Operator;

/// <summary>One round of the operator: it looks, lets the planners decide, and acts.</summary>
/// <param name="certificate">Path at which the operator keeps its own.</param>
internal sealed class Reconciler(Spec spec, KubernetesApi api, string certificate, Action<string> log, TimeProvider time) : IAsyncDisposable
{
    private const string SetsKey = "regionSets";
    private const string TemplatesKey = "templates";
    private const string ChangedKey = "changed";

    private readonly SetObserver _sets = new(spec, api, time);
    private readonly ClusterObserver _cluster = new(spec, certificate, time);
    private readonly ICertificateKeeper _certificates = spec.Tls switch
    {
        { CredentialsSecret: null } tls => new CertificateKeeper(spec, tls, api, certificate, log, time),
        var tls => new JoinKeeper(spec, tls, api, certificate, log, time),
    };

    private readonly RightsKeeper _rights = new(spec, spec.Tls, certificate, time);
    private readonly BackupKeeper? _backup = spec.Backup is null ? null : new(spec.Backup, spec, api, certificate, log, time);
    private readonly CommandRunner _commands = new(certificate, log, time);
    private readonly VolumeKeeper _volumes = new(api);
    private readonly HubTurn _turn = new(spec.Sets[0].Name, certificate, time);

    public async Task RunAsync(Findings findings, CancellationToken cancellation)
    {
        var state = await OperatorState.ReadAsync(api, spec.Name, cancellation);
        var sets = await _sets.ReadAsync(cancellation);

        // Values that are meant for another release must change nothing.
        var restore = new RestoreDriver(spec, api, state, log, time);
        await _volumes.RefuseRenamedAsync(sets, cancellation);
        await restore.RefuseCopyAsync(sets, cancellation);
        await new FirstStartGuard(spec, api, state).RefuseEmptyHubAsync(sets, cancellation);

        if (!restore.IsSettled)
        {
            _rights.CheckAgain();
        }

        // With a broken authority the nodes still have their certificates, and the rest goes on.
        await findings.TryAsync(() => _certificates.KeepAsync(sets, mayStartHub: restore.IsSettled, cancellation));
        findings.Warnings.AddRange([.. _certificates.Warnings, .. restore.Warnings]);
        await findings.TryAsync(() => new Leftovers(spec, api).RemoveAsync(sets, cancellation));
        foreach (var set in sets)
        {
            await findings.TryAsync(async () => findings.Lines.AddRange(await _volumes.EnlargeAsync(set, cancellation)));
        }

        if (sets.Find(set => set.Spec.Role == SetRole.Hub) is { IsCurrent: true } hub)
        {
            findings.Add(await restore.StepAsync(hub, () => _cluster.ReadAsync(sets, [], cancellation), cancellation));
        }

        if (restore.HoldsHub)
        {
            // While an upgrade is half applied, the restore takes no step and says nothing.
            findings.Add(findings.IsReady ? "the hub is stopped for a restore" : null);
            return;
        }

        await findings.TryAsync(() => SteerNodesAsync(state, sets, findings, cancellation));
        if (_backup is not null && _certificates is CertificateKeeper signer)
        {
            findings.Lines.AddRange(await _backup.KeepAsync(sets, signer, cancellation));
            findings.Warnings.AddRange(_backup.Warnings);
        }

        // Last, because nodes that do not answer would slow down all other steps.
        if (findings.IsReady && sets.Exists(set => set.Spec.Role == SetRole.Hub))
        {
            findings.Add(await restore.AwaitRegionsAsync(() => _cluster.InspectAllAsync(cancellation), cancellation));
        }
    }

    private async Task SteerNodesAsync(OperatorState state, List<NodeSet> sets, Findings findings, CancellationToken cancellation)
    {
        var view = await _cluster.ReadAsync(sets, FormerSets(state), cancellation);
        foreach (var edges in sets.Where(set => set is { Spec.Role: SetRole.Replicas, IsCurrent: true }))
        {
            var owners = sets.Find(set => set.Spec.Role == SetRole.Owners && set.Spec.Region == edges.Spec.Region);
            findings.Add(await new EdgeKeeper(api, state).KeepAsync(edges, owners, view, cancellation));
        }

        var steps = await PlanAsync(state, sets, view, cancellation);
        if (steps.Count == 0 && await _rights.NextAsync(_cluster.Gateways, AccessGateways, _commands.Succeeded(), cancellation) is { } next)
        {
            steps.Add(next);
        }

        var marked = sets.ConvertAll(set => set with { RememberedMark = state[ApartKey(set)] });
        await state.WriteAsync(marked.ConvertAll(set => (ApartKey(set), MachinePlanner.MarkOf(set))), cancellation);
        await ExecuteAsync([.. steps, .. Planner.Review(marked, view)], findings, cancellation);
        if (sets.Find(set => set.Spec.IsSpread) is { } hub && view.Members is { } members
            && !steps.Exists(step => step is Step.TakeTurn or Step.Replace))
        {
            await PassTurnAsync(hub, members, cancellation);
        }
    }

    /// <summary>A member that keeps crashing looks well to other operators in between. They may have the same change ahead.</summary>
    private async Task PassTurnAsync(NodeSet hub, IReadOnlyList<string> members, CancellationToken cancellation)
    {
        if (hub.Wanted.Any(RolloutPlanner.IsUnstable))
        {
            await (_turn.IsUsable ? Task.CompletedTask : _turn.TakeAsync(_cluster.HubGateways, cancellation));
        }
        else if (hub.Wanted.All(pod => pod.ReadyFor >= hub.MinReady || !members.Contains(pod.Name)))
        {
            await _turn.ReturnAsync(_cluster.HubGateways, cancellation);
        }
    }

    /// <summary>Those of the hub come first.</summary>
    private IReadOnlyList<string> AccessGateways => [.. _cluster.HubGateways.Union(spec.Upstreams).Union(_cluster.Gateways)];

    private static string ApartKey(NodeSet set) => $"apart.{set.Spec.Name}";

    private IEnumerable<string> RegionSets => spec.Sets.Where(set => set.Role != SetRole.Hub).Select(set => set.Name);

    private IEnumerable<string> FormerSets(OperatorState state) =>
        (state[SetsKey]?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? []).Except(RegionSets);

    /// <summary>Gives the planners what only earlier rounds know.</summary>
    private async Task<List<Step>> PlanAsync(OperatorState state, List<NodeSet> sets, ClusterView view, CancellationToken cancellation)
    {
        var (templates, now) = (string.Join(' ', sets.Select(set => set.Template)), time.GetUtcNow());
        var changed = (state[TemplatesKey] == templates ? state.TimeOf(ChangedKey) : null) ?? now;
        var allSets = string.Join(' ', RegionSets.Concat(FormerSets(state)));
        await state.WriteAsync([(SetsKey, allSets), (TemplatesKey, templates), (ChangedKey, OperatorState.Text(changed))], cancellation);
        return Planner.Next(sets, view with { HasTurn = _turn.IsUsable }, FormerSets(state), _commands.Succeeded(), now - changed);
    }

    private async Task ExecuteAsync(List<Step> steps, Findings findings, CancellationToken cancellation)
    {
        findings.Warnings.AddRange(steps.OfType<Step.Warn>().Select(step => step.Text));
        foreach (var step in steps.Where(step => step is not Step.Warn))
        {
            await findings.TryAsync(async () => findings.Add(await ExecuteAsync(step, cancellation)));
        }
    }

    /// <summary>Returns a line for the status, or null.</summary>
    private async Task<string?> ExecuteAsync(Step step, CancellationToken cancellation)
    {
        switch (step)
        {
            case Step.Run run:
                return await _commands.StartAsync(run, run.Subject switch
                {
                    "hub" => _cluster.HubGateways,
                    RightsKeeper.Subject => AccessGateways,
                    _ => _cluster.Gateways,
                });
            case Step.TakeTurn:
                return await _turn.TakeAsync(_cluster.HubGateways, cancellation) is { } other ? $"{step.Text}: {other} has it" : step.Text;
            case Step.Mark mark:
                await api.LabelAsync(mark.Pod, MachinePlanner.Label, mark.Value, cancellation);
                return null;
            case Step.Scale scale:
                await api.ScaleAsync(scale.Set, scale.Replicas, cancellation);
                break;
            case Step.Replace replace:
                await api.RemoveAsync(replace.Pod, cancellation);
                break;
        }

        return step.Text;
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        await (_backup?.DisposeAsync().AsTask() ?? Task.CompletedTask);
    }
}
