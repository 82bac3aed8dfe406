using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;
using static Quicksilver.Copies.ScaleCluster;

namespace Quicksilver.Copies;

/// <summary>The measurements of <c>bench/lists.sh</c>. The builds take turns, each with a new hub and region.</summary>
internal sealed class ListJobs(string directory, int keys, CancellationToken stop)
{
    private const string Region = "eu-0";
    private const string Full = "full";
    private const string Tenth = "tenth";
    private const int Nights = 5;

    private readonly List<(string Name, bool IsEarlier, double Value)> _figures = [];

    /// <param name="earlier">A checkout to compare with, or null.</param>
    public async Task RunAsync(string? earlier, int rounds)
    {
        WriteFile("warm", Math.Min(keys, 20_000), _ => 1);
        foreach (var (list, count) in new[] { (Full, keys), (Tenth, keys / 10) })
        {
            WriteFile($"{list}-1", count, _ => 1);
            WriteFile($"{list}-2", count, _ => 2);
        }

        WriteFile("nightly", keys, row => row % 100 == 0 ? 3 : 2);
        for (var round = 0; round < rounds; round++)
        {
            bool[] order = earlier is null ? [false] : [round % 2 == 0, round % 2 != 0];
            foreach (var isEarlier in order)
            {
                await MeasureAsync(isEarlier ? earlier! : Repository.PathOf(), isEarlier);
            }
        }

        Console.WriteLine($"\nMedians of {rounds} rounds, {keys:N0} changes\n{"",-58}{"this build",12}{"earlier",12}{"ratio",8}");
        foreach (var figure in _figures.OrderBy(one => one.IsEarlier).GroupBy(one => one.Name))
        {
            var (own, other) = (Median(figure.Where(one => !one.IsEarlier)), Median(figure.Where(one => one.IsEarlier)));
            Console.WriteLine($"{figure.Key,-58}{own,12:0.00}{other,12:0.00}{own / other,8:0.00}");
        }
    }

    private static double? Median(IEnumerable<(string Name, bool IsEarlier, double Value)> figures) =>
        figures.Select(one => one.Value).Order().ToList() is [_, ..] all ? (all[all.Count / 2] + all[(all.Count - 1) / 2]) / 2 : null;

    private async Task MeasureAsync(string checkout, bool isEarlier)
    {
        Console.WriteLine($"\n{checkout}");
        await using var cluster = new ScaleCluster(checkout, Path.Combine(directory, "cluster"), ["eu"], stop);
        await Task.WhenAll(cluster.StartAsync(Hub), cluster.StartAsync(Region));
        await using var hub = cluster.Connect(Hub);
        await using var region = cluster.Connect(Region);
        foreach (var keyspace in new[] { Keyspace, ListProbes.Switches, "warm", Full, Tenth })
        {
            await hub.Catalog.CreateAsync(keyspace, cancellation: stop);
        }

        var probes = new ListProbes(cluster, hub, region, stop);
        await probes.DuringAsync(() => ImportAsync("warm", "warm"), "warm", keys);
        await probes.SmallWritesAsync(Math.Max(50, keys / 5));
        var (milliseconds, rate) = await probes.SmallWritesAsync(Math.Max(50, keys / 5));
        Add("put of one caller, ms", milliseconds);
        Add("puts of 64 callers, per second", rate);
        foreach (var list in new[] { Tenth, Full })
        {
            await TimeJobAsync($"{list}: first load, s", () => ImportAsync(list, $"{list}-1"));
            var loaded = await probes.LevelAsync();
            var import = await TimeJobAsync($"{list}: change of all rows, s", () => ImportAsync(list, $"{list}-2"));
            Add($"{list}: revisions of that change", await CountRevisionsAsync(hub.Keyspace(list)));
            if (!isEarlier)
            {
                var undo = await TimeJobAsync(
                    $"{list}: undo, s", () => cluster.QsAsync(["undo", list, "", "--to", $"{loaded.Value}", "--yes"]));
                Add($"{list}: undo to import", undo / import);
            }
            else
            {
                // Both builds continue from the same rows.
                await ImportAsync(list, $"{list}-1");
                await probes.LevelAsync();
            }
        }

        (await probes.DuringAsync(() => ImportAsync(Full, $"{Full}-2"), Full, keys))
            .ForEach(one => Add($"during it: {one.Name}, ms", one.Value));
        for (var night = 0; night < Nights; night++)
        {
            await TimeJobAsync("nightly import with 1 % of changes, s", () => ImportAsync(Full, night % 2 == 0 ? "nightly" : $"{Full}-2"));
        }

        (await probes.DuringAsync(() => Task.Delay(3_000, stop), Full, keys)).ForEach(one => Add($"idle: {one.Name}, ms", one.Value));

        Task ImportAsync(string keyspace, string file) => cluster.QsAsync(["import", keyspace, PathOf(file), "--delete-missing", "--yes"]);

        async Task<double> TimeJobAsync(string name, Func<Task> job)
        {
            var seconds = await TimeAsync(job);
            await probes.LevelAsync();
            Add(name, seconds);
            return seconds;
        }

        void Add(string name, double value)
        {
            Console.WriteLine($"  {name}: {value:0.00}");
            _figures.Add((name, isEarlier, value));
        }
    }

    private async Task<int> CountRevisionsAsync(IKeyspace keyspace) =>
        await keyspace.ScanKeysAsync(cancellation: stop).Select(row => row.Revision).Distinct().CountAsync(stop);

    private string PathOf(string file) => Path.Combine(directory, $"{file}.ndjson");

    /// <summary>Keys in random order with random values. The most rows that fit a revision also have nearly its most bytes.</summary>
    private void WriteFile(string name, int count, Func<int, int> versionOf)
    {
        var bytes = new byte[((Limits.MaxBulkBytes / Limits.MaxBulkMutations) - JsonRows.Key(0).Length) / 2];
        File.WriteAllLines(PathOf(name), Enumerable.Range(0, count).Select(row =>
        {
            new Random((4 * row) + versionOf(row)).NextBytes(bytes);
            return $$"""{"key":"{{JsonRows.Key(row)}}","value":"{{Convert.ToHexStringLower(bytes)}}"}""";
        }));
    }
}
