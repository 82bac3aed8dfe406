using System.Diagnostics;
using Quicksilver.Peers.Reads;

namespace Quicksilver.Peers.Fleet;

/// <summary>Runs the rounds, and is the writer. <c>bench/README.md</c> says what is measured.</summary>
internal sealed class FleetBench(FleetOptions options, TimeProvider time)
{
    /// <summary>The cores that all processes may use together and count as idle.</summary>
    private const double IdleCores = 0.4;

    private readonly (string Name, int Rate, int Puts)[] _phases =
    [
        // The runtime compiles hot code twice: to count its branches, and then to optimize it. A pause follows each half.
        (FleetReport.Warmup, 100, 50 * options.WarmupSeconds),
        (FleetReport.Warmup, 100, 50 * options.WarmupSeconds),
        ("10 puts/s", 10, 10 * options.Seconds),
        ("100 puts/s", 100, 100 * options.Seconds),
    ];

    public async Task<FleetReport> RunAsync(CancellationToken stop)
    {
        var ways = options.Ways.Select(FleetWay.Named).ToList();
        var rounds = new List<FleetRound>();
        Directory.CreateDirectory(options.Data);
        try
        {
            var program = options.Build.PrepareReaders(Path.Combine(options.Data, "readers"));
            for (var number = 1; number <= options.Rounds; number++)
            {
                foreach (var way in BenchOptions.InTurn(ways, number))
                {
                    var round = new FleetRound(way.Name, number, time);
                    rounds.Add(round);
                    try
                    {
                        await MeasureAsync(way, program, round, stop);
                    }
                    catch (Exception e) when (e is not UsageException && !stop.IsCancellationRequested)
                    {
                        // The failure of one product is a result, and the others are still measured.
                        round.Fail(e.ToString());
                    }
                }
            }
        }
        finally
        {
            Directory.Delete(options.Data, recursive: true);
        }

        return new(options, rounds);
    }

    private async Task MeasureAsync(FleetWay way, string program, FleetRound round, CancellationToken stop)
    {
        var directory = Directory.CreateDirectory(Path.Combine(options.Data, $"{way.Name}-{round.Number}")).FullName;
        await using var servers = way.Servers(options, time);
        var access = await servers.StartAsync(directory, stop) with { StartTimeout = options.StartTimeout };
        var job = new FleetJob(
            way.Name, access, options.Readers, options.Starting, options.Keys, [.. _phases.Select(phase => phase.Puts)], options.Timeout);
        await WarmServersAsync(program, job, stop);
        await using var readers = ReadersProcess.Start(program, job);
        await readers.ReadyAsync(stop);
        round.Say($"pids: node {servers.Node}, readers {readers.Id}, members {string.Join(' ', servers.Processes)}; data in {directory}");
        int[] processes = [.. servers.Processes, readers.Id];
        await SettleAsync(processes, stop);

        async Task PhaseAsync(string name, Func<Task<Figure[]>> work)
        {
            var before = Usage.Now(processes);
            var figures = await work();
            var used = Usage.Now(processes).Since(before);
            using var node = Process.GetProcessById(servers.Node);
            round.Add(name, [
                .. figures,
                new("node CPU s", used.Of([servers.Node]).TotalSeconds),
                new("members CPU s", used.Of(servers.Processes).TotalSeconds),
                new("readers CPU s", used.Of([readers.Id]).TotalSeconds),
                new("node peak MiB", node.PeakWorkingSet64 >> 20),
            ]);
        }

        await PhaseAsync("load", () => LoadAsync(readers, round, stop));
        if (round.FailedStarts > options.Readers / 2)
        {
            // Puts to the remaining readers would say nothing about the fleet.
            return;
        }

        var first = 0;
        foreach (var (name, rate, puts) in _phases)
        {
            await PhaseAsync(name, async () =>
                Delays(await PutAsync(servers, first..(first + puts), rate, stop), await readers.ArrivalsAsync(stop)));
            first += puts;
            if (name == FleetReport.Warmup)
            {
                await SettleAsync(processes, stop);
            }
        }

        var wrong = await readers.CountWrongMapsAsync(stop);
        round.Say($"{options.Readers - round.FailedStarts - wrong} maps are right");
        if (wrong > 0)
        {
            round.Fail($"{wrong} maps are wrong.");
        }

        if (!await servers.HasSameLeaderAsync(stop))
        {
            round.Fail("The leader has changed.");
        }
    }

    /// <summary>A fleet starts at servers that have been running, so they have served a few readers before.</summary>
    private async Task WarmServersAsync(string program, FleetJob job, CancellationToken stop)
    {
        await using var earlier = ReadersProcess.Start(program, job with { Readers = Math.Min(job.Readers, options.EarlierReaders), Starting = 2 });
        await earlier.ReadyAsync(stop);
        await earlier.LoadAsync(stop);
    }

    /// <summary>Waits for work in the background, such as compilation, for at most half the time of the warm-up.</summary>
    private async Task SettleAsync(int[] processes, CancellationToken stop)
    {
        var step = TimeSpan.FromSeconds(0.5);
        for (var steps = 0; steps < options.WarmupSeconds; steps++)
        {
            var before = Usage.Now(processes);
            await Task.Delay(step, time, stop);
            var used = Usage.Now(processes).Since(before);
            if ((used.Client + used.Of(processes)) / step < IdleCores)
            {
                return;
            }
        }
    }

    private async Task<Figure[]> LoadAsync(ReadersProcess readers, FleetRound round, CancellationToken stop)
    {
        var start = time.GetTimestamp();
        var errors = await readers.LoadAsync(stop);
        var elapsed = time.GetElapsedTime(start);
        round.FailedStarts = errors.Length;

        // Messages of one kind differ in their numbers.
        var kinds = errors.GroupBy(error => string.Concat(error.Where(char.IsLetter)));
        foreach (var kind in kinds.OrderByDescending(kind => kind.Count()).Take(5))
        {
            round.Fail($"{kind.Count()} of {errors.Length} failed starts: {kind.First()}");
        }

        return [new("time s", elapsed.TotalSeconds)];
    }

    /// <summary>Returns the timestamp of each call. A slow put does not delay the next one.</summary>
    private async Task<long[]> PutAsync(IFleetServers servers, Range numbers, int rate, CancellationToken stop)
    {
        var sent = new long[numbers.End.Value - numbers.Start.Value];
        var puts = new Task[sent.Length];
        var start = time.GetTimestamp();
        for (var i = 0; i < puts.Length; i++)
        {
            var (key, value) = FleetRows.Put(numbers.Start.Value + i);
            var wait = TimeSpan.FromSeconds((i + 1.0) / rate) - time.GetElapsedTime(start);
            await Task.Delay(wait > TimeSpan.Zero ? wait : TimeSpan.Zero, time, stop);
            sent[i] = time.GetTimestamp();
            puts[i] = servers.PutAsync(key, value, stop);
        }

        await Task.WhenAll(puts).WaitAsync(options.Timeout, time, stop);
        return sent;
    }

    private Figure[] Delays(long[] sent, long[] arrived)
    {
        if (arrived.Count(at => at == 0) is var missing and > 0)
        {
            throw new TimeoutException($"{missing} of {sent.Length} puts have not reached all readers.");
        }

        var sorted = sent.Zip(arrived, (from, to) => time.GetElapsedTime(from, to).TotalMilliseconds).Order().ToList();
        return [new("p50 ms", sorted[sorted.Count / 2]), new("p99 ms", sorted[sorted.Count * 99 / 100])];
    }
}
