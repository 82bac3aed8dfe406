using System.Globalization;
using Quicksilver.Peers.Results;
using Spectre.Console;

namespace Quicksilver.Peers.Fleet;

/// <summary>Medians over the rounds that did not fail, and ratios to etcd in the same round.</summary>
internal sealed class FleetReport(FleetOptions options, IReadOnlyList<FleetRound> rounds)
{
    /// <summary>The phase that does not count.</summary>
    public const string Warmup = "warm-up";

    public bool HasFailed => rounds.Any(round => round.HasFailed);

    private string Title => $"{options.Readers} readers of {options.Keys} keys"
        + (options.Starting < options.Readers ? $", {options.Starting} starting at a time" : "");

    private IEnumerable<(string Phase, string Name)> Rows =>
        rounds.SelectMany(round => round.Figures.Keys).Where(row => row.Phase != Warmup).Distinct();

    private IEnumerable<string> Compared => options.Ways.Contains(FleetWay.Baseline) ? options.Ways.Except([FleetWay.Baseline]) : [];

    public static string Text(double value) => value.ToString("0.##", CultureInfo.InvariantCulture);

    public void Print()
    {
        var table = new Table().Border(TableBorder.Simple)
            .AddColumns([Title, .. options.Ways, .. Compared.Select(way => $"{way} to {FleetWay.Baseline}")]);
        foreach (var row in Rows)
        {
            var ratios = Compared.Select(way => RatioOf(way, row)?.Range() ?? "");
            table.AddRow([$"{row.Phase}: {row.Name}", .. options.Ways.Select(way => Median(way, row)), .. ratios]);
        }

        table.AddRow(["failed starts in all rounds", .. options.Ways.Select(way => Text(Of(way).Sum(round => round.FailedStarts)))]);
        table.AddRow(["failed rounds", .. options.Ways.Select(way => Text(Of(way).Count(round => round.HasFailed)))]);
        if (Console.IsOutputRedirected)
        {
            AnsiConsole.Profile.Width = 200;
        }

        AnsiConsole.Write(table);
    }

    public IEnumerable<Ratio> Ratios() => Compared.SelectMany(way => Rows.Select(row => RatioOf(way, row))).OfType<Ratio>();

    private IEnumerable<FleetRound> Of(string way) => rounds.Where(round => round.Way == way);

    private string Median(string way, (string Phase, string Name) row)
    {
        var values = Of(way).Where(round => !round.HasFailed).Select(round => round.Figures[row]).ToList();
        return values.Count == 0 ? "" : Text(Ratio.MedianOf(values));
    }

    private Ratio? RatioOf(string way, (string Phase, string Name) row)
    {
        var ratios = Of(way).Zip(Of(FleetWay.Baseline))
            .Where(pair => !pair.First.HasFailed && !pair.Second.HasFailed && pair.Second.Figures[row] > 0)
            .Select(pair => pair.First.Figures[row] / pair.Second.Figures[row]).ToList();
        return ratios.Count == 0 ? null : Ratio.Of($"{Title}, {way}, {row.Phase}: {row.Name}", FleetWay.Baseline, ratios, isTime: true);
    }
}
