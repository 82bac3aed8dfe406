namespace Quicksilver.Operator;

/// <summary>The operator's one loop: it runs the rounds of the <see cref="Reconciler"/>, and reports. Nodes work without it.</summary>
internal sealed class OperatorLoop(Spec spec, KubernetesApi api, Reconciler reconciler, TimeProvider time)
{
    private static readonly TimeSpan BusyPause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan IdlePause = TimeSpan.FromSeconds(10);

    /// <summary>Of one round, so that a connection that has gone silent does not stop the operator.</summary>
    private static readonly TimeSpan RoundLimit = TimeSpan.FromMinutes(2);

    /// <summary>Within the grace period of the pod.</summary>
    private static readonly TimeSpan ReportLimit = TimeSpan.FromSeconds(8);

    private string? _logged;

    public static async Task RunAsync(Spec spec, KubernetesApi api, TimeProvider time, CancellationToken stop)
    {
        var certificate = Path.Combine(Path.GetTempPath(), $"{CertificateKeeper.OwnName}.pem");
        await using var reconciler = new Reconciler(spec, api, certificate, Console.WriteLine, time);
        await new OperatorLoop(spec, api, reconciler, time).RunAsync(stop);
    }

    private async Task RunAsync(CancellationToken stop)
    {
        using var port = new ReadyPort();
        try
        {
            while (true)
            {
                var isReady = await RoundAsync(stop);
                port.Set(isReady);
                await Task.Delay(isReady ? IdlePause : BusyPause, time, stop);
            }
        }
        finally
        {
            // The next operator may never start, as with an image that does not exist.
            var (last, now) = (new Findings(CancellationToken.None), time.GetUtcNow());
            last.Add($"The operator stopped at {OperatorState.Text(now)}, and no other one has reported since. If this stays, "
                + $"'kubectl describe pod {spec.Name}' says why, such as an image that does not exist.");
            await ReportAsync(last, now);
        }
    }

    private async Task<bool> RoundAsync(CancellationToken stop)
    {
        using var limit = new CancellationTokenSource(RoundLimit, time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(stop, limit.Token);
        var (findings, began) = (new Findings(stop), time.GetUtcNow());
        await findings.TryAsync(() => reconciler.RunAsync(findings, bound.Token));
        await ReportAsync(findings, began);
        return findings.IsReady;
    }

    private async Task ReportAsync(Findings findings, DateTimeOffset began)
    {
        using var limit = new CancellationTokenSource(ReportLimit, time);
        await findings.TryAsync(async () =>
        {
            var state = await OperatorState.ReadAsync(api, spec.Name, limit.Token);
            await state.WriteAsync(
                [
                    (OperatorState.StatusKey, findings.Status),
                    (OperatorState.WarningsKey, findings.Warnings.Count == 0 ? null : string.Join('\n', findings.Warnings)),
                    (OperatorState.CheckedKey, OperatorState.Text(began)),
                ],
                limit.Token);
        });

        var text = string.Join('\n', findings.Warnings.Select(warning => $"warning: {warning}").Append(findings.Status));
        if (text != _logged)
        {
            Console.WriteLine(_logged = text);
        }
    }
}
