using Microsoft.Extensions.Logging;
using Quicksilver.Core;

namespace Quicksilver.Client;

/// <summary>
/// Finds gateways over the network. All are asked at once; a silent one is waited for only a little once another has answered.
/// </summary>
internal sealed class GatewayDialer(GatewayLinkOptions options, TimeProvider time, ILoggerFactory loggers) : IGatewayDialer
{
    /// <summary>A gateway that has accepted so many probes and answered none is busy. Each further one costs it a handshake.</summary>
    private const int MaxUnanswered = 2;

    /// <inheritdoc/>
    public IGatewayConnection Create(FoundGateway found) => new GatewayConnection(
        found.Gateway!, found.Probe!.Endpoint!, found.Probe.Hello!, found.Probe.IsSecured ? options : options with { Transport = null },
        StartClock.Unpaused(time), loggers);

    /// <inheritdoc/>
    public async Task<FoundGateway> FindAsync(IReadOnlyList<string> gateways, CancellationToken stop)
    {
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var asked = gateways.Select(gateway => ProbeAsync(GatewayAddress.Parse(gateway), enough.Token)).ToList();
        try
        {
            return await Probe.FirstAsync(asked, options.PreferenceGrace, time, enough.Token).ConfigureAwait(false) is { } first
                ? new(gateways[first], await asked[first].ConfigureAwait(false))
                : Nobody(gateways, [.. asked.Select(probe => probe.Result)]);
        }
        finally
        {
            await enough.CancelAsync().ConfigureAwait(false);
            await ((Task)Task.WhenAll(asked)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static FoundGateway Nobody(IReadOnlyList<string> gateways, Probe[] probes)
    {
        var problems = probes.Select((probe, i) => probe.Result switch
        {
            _ when probe.LacksTls => $"{gateways[i]} does not answer with TLS ({probe.Detail.TrimEnd('.')}). "
                + "If that node has no certificate, as in a development cluster, connect without a certificate too",
            ProbeResult.SomethingElse => $"{gateways[i]} is not a Quicksilver gateway ({probe.Detail})",
            ProbeResult.Closed => $"{gateways[i]} is secured: {probe.Detail}",
            _ when probe.Starting is { } step => $"{gateways[i]} is starting: {step}",
            _ => $"{gateways[i]} does not respond ({probe.Detail})",
        });
        return new(
            null, null, string.Join("; ", problems),
            IsWrongCounterpart: Array.TrueForAll(probes, probe => probe.Result is ProbeResult.SomethingElse or ProbeResult.Closed),
            IsRefused: Array.TrueForAll(probes, probe => probe.Result == ProbeResult.Closed))
        {
            IsStarting = Array.Exists(probes, probe => probe.Starting is not null),
        };
    }

    /// <summary>
    /// Asks a gateway, and asks it again beside while there is no answer: a lost packet may hold up one connection, and not the next. The first that
    /// is answered by a gateway counts, and a failure where all have failed.
    /// </summary>
    private async Task<Probe> ProbeAsync(GatewayAddress address, CancellationToken enough)
    {
        using var done = CancellationTokenSource.CreateLinkedTokenSource(enough);
        var asked = new List<Task<Probe>>();

        // Chosen by what was read, not by what is pending: a question may end before anything waits for it.
        var read = new List<Task<Probe>>();
        var start = time.GetTimestamp();
        var accepted = 0;
        try
        {
            while (true)
            {
                if (options.ProbeTimeout - time.GetElapsedTime(start) is var left && (left > TimeSpan.Zero || asked.Count == 0)
                    && Volatile.Read(ref accepted) < MaxUnanswered)
                {
                    var timeout = left > TimeSpan.Zero ? left : TimeSpan.Zero;
                    asked.Add(AskAsync(address, timeout, () => Interlocked.Increment(ref accepted), done.Token));
                }

                var pause = Task.Delay(options.ProbeAgainPeriod, time, done.Token);
                while (await Task.WhenAny([.. asked.Except(read), pause]).ConfigureAwait(false) is Task<Probe> ended)
                {
                    read.Add(ended);
                    var probe = await ended.ConfigureAwait(false);
                    if (probe.Result == ProbeResult.Quicksilver)
                    {
                        return probe;
                    }

                    if (read.Count == asked.Count)
                    {
                        // The first had the whole time limit, which its failure names.
                        return await asked[0].ConfigureAwait(false);
                    }
                }

                await pause.ConfigureAwait(false);
            }
        }
        finally
        {
            await done.CancelAsync().ConfigureAwait(false);
            await ((Task)Task.WhenAll(asked)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>An unexpected error counts as no answer: the other gateways are tried.</summary>
    private async Task<Probe> AskAsync(GatewayAddress address, TimeSpan timeout, Action accepted, CancellationToken stop)
    {
        try
        {
            return await GatewayProbe.AskAsync(address.Host, address.Port, timeout, time, options.Transport, stop, accepted)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !stop.IsCancellationRequested)
        {
            return new(ProbeResult.Refused, null, e.Message);
        }
    }
}
