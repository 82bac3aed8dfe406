using System.Net.Sockets;
using k8s;
using k8s.Autorest;

namespace Quicksilver.Operator;

/// <summary>The operator's one loop: it looks, lets the planners decide, acts, and reports. Nodes work without it.</summary>
internal sealed class Reconciler(Spec spec, KubernetesApi api, string certificate, TimeProvider time) : IAsyncDisposable
{
    /// <summary>Opens when all is as the spec says. It is the pod's readiness probe, so <c>helm upgrade --wait</c> waits for that.</summary>
    private const int ReadyPort = 8081;

    private const string SetsKey = "regionSets";

    private static readonly TimeSpan BusyPause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan IdlePause = TimeSpan.FromSeconds(10);

    /// <summary>Of one round, so that a connection that has gone silent does not stop the operator.</summary>
    private static readonly TimeSpan RoundLimit = TimeSpan.FromMinutes(2);

    private readonly SetObserver _sets = new(spec, api, time);
    private readonly ClusterObserver _cluster = new(spec, certificate, time);
    private readonly CertificateKeeper? _certificates = spec.Tls is null ? null : new(spec, spec.Tls, api, certificate, Log, time);
    private readonly CommandRunner _commands = new(certificate, Log, time);
    private readonly TcpListener _ready = TcpListener.Create(ReadyPort);
    private string? _logged;

    public static async Task RunInPodAsync(Spec spec, CancellationToken stop)
    {
        var configuration = KubernetesClientConfiguration.InClusterConfig();
        using var client = new Kubernetes(configuration);
        var certificate = Path.Combine(Path.GetTempPath(), $"{CertificateKeeper.OwnName}.pem");
        await using var reconciler = new Reconciler(spec, new(client, configuration.Namespace), certificate, TimeProvider.System);
        await reconciler.RunAsync(stop);
    }

    private async Task RunAsync(CancellationToken stop)
    {
        Task? answering = null;
        while (true)
        {
            var isDone = await RoundAsync(stop);
            answering ??= isDone ? AnswerProbesAsync(stop) : null;
            await (answering is { IsCompleted: true } ? answering : Task.CompletedTask);
            await Task.Delay(isDone ? IdlePause : BusyPause, time, stop);
        }
    }

    /// <returns>True if nothing is left to do.</returns>
    private async Task<bool> RoundAsync(CancellationToken stop)
    {
        using var limit = new CancellationTokenSource(RoundLimit, time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(stop, limit.Token);
        List<string> lines = [];
        await TryAsync(lines, async () =>
        {
            var state = await OperatorState.ReadAsync(api, spec.Name, bound.Token);
            await TryAsync(lines, () => ReconcileAsync(state, lines, bound.Token), stop);
            await state.WriteAsync([(OperatorState.StatusKey, StatusOf(lines))], bound.Token);
        }, stop);

        if (StatusOf(lines) is var status && status != _logged)
        {
            Log(_logged = status);
        }

        return lines.Count == 0;
    }

    private static string StatusOf(List<string> lines) => lines.Count == 0 ? "ready" : string.Join('\n', lines);

    /// <param name="lines">Gets a line for everything that is under way or wrong.</param>
    private async Task ReconcileAsync(OperatorState state, List<string> lines, CancellationToken cancellation)
    {
        var sets = await _sets.ReadAsync(cancellation);
        var restore = new RestoreDriver(spec, api, state, Log, time);
        if (_certificates is not null)
        {
            // With a broken authority the nodes still have their certificates, and the rest goes on.
            await TryAsync(lines, () => _certificates.KeepAsync(sets, mayStartHub: restore.IsSettled, cancellation), cancellation);
        }

        await TryAsync(lines, () => EnlargeVolumesAsync(sets, cancellation), cancellation);
        if (sets.Find(set => set.Spec.Role == SetRole.Hub) is { IsCurrent: true } hub)
        {
            lines.AddRange(await restore.StepAsync(hub, cancellation) is { } progress ? [progress] : []);
        }

        if (restore.HoldsHub)
        {
            return;
        }

        var view = _certificates is null ? null : await _cluster.ReadAsync(sets, cancellation);
        var regionSets = spec.Sets.Where(set => set.Role != SetRole.Hub).Select(set => set.Name).ToList();
        var formerSets = (state[SetsKey]?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? []).Except(regionSets).ToList();
        await state.WriteAsync([(SetsKey, string.Join(' ', regionSets.Concat(formerSets)))], cancellation);
        var steps = Planner.Next(sets, view, formerSets, _commands.Succeeded());
        if (steps.Count == 0 && view is not null
            && IssuerPlanner.Next(spec, () => File.ReadAllText(IssuerPlanner.TokenFile), _commands.Succeeded()) is { } issuer)
        {
            steps.Add(issuer);
        }

        foreach (var step in steps)
        {
            await TryAsync(lines, async () => lines.Add(await ExecuteAsync(step, cancellation)), cancellation);
        }
    }

    private async Task EnlargeVolumesAsync(List<NodeSet> sets, CancellationToken cancellation)
    {
        foreach (var set in sets)
        {
            for (var ordinal = 0; set.Spec.GrowTo is { } size && ordinal < Math.Max(set.Replicas, set.Spec.Size); ordinal++)
            {
                await api.EnlargeAsync(set.Spec.ClaimAt(ordinal), size, cancellation);
            }
        }
    }

    private async Task<string> ExecuteAsync(Step step, CancellationToken cancellation)
    {
        switch (step)
        {
            case Step.Run run:
                return await _commands.StartAsync(run, run.Subject == "hub" ? _cluster.HubGateways : _cluster.Gateways);
            case Step.Scale scale:
                await api.ScaleAsync(scale.Set, scale.Replicas, cancellation);
                break;
            case Step.Replace replace:
                await api.RemoveAsync(replace.Pod, cancellation);
                break;
        }

        return step.Text;
    }

    /// <summary>A failure becomes a line of the status. The next round tries again.</summary>
    private static async Task TryAsync(List<string> lines, Func<Task> work, CancellationToken stop)
    {
        try
        {
            await work();
        }
        catch (HttpOperationException e)
        {
            lines.Add($"Kubernetes refuses: {KubernetesApi.Explain(e)}");
        }
        catch (OperatorException e)
        {
            lines.Add(e.Message);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !stop.IsCancellationRequested)
        {
            lines.Add($"A step has failed, and is tried again: {e.Message}");
        }
    }

    private async Task AnswerProbesAsync(CancellationToken stop)
    {
        _ready.Start();
        while (true)
        {
            using var probe = await _ready.AcceptSocketAsync(stop);
        }
    }

    private static void Log(string text) => Console.WriteLine(text);

    public ValueTask DisposeAsync()
    {
        _ready.Dispose();
        return _cluster.DisposeAsync();
    }
}
