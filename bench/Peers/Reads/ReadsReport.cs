using System.Globalization;
using Quicksilver.Peers.Results;
using Spectre.Console;

namespace Quicksilver.Peers.Reads;

/// <summary>
/// Medians over the rounds; and what Quicksilver is beside each peer, as ratios of each round's pair, so that what the machine did meanwhile counts
/// for both: the middle one, the lowest and the highest.
/// </summary>
internal static class ReadsReport
{
    /// <summary>Prints the tables, and returns their ratios of rates.</summary>
    public static List<Ratio> Write(List<MeasuredRead> reads, List<MixedReads> mixed, int writesPerSecond)
    {
        if (Console.IsOutputRedirected)
        {
            AnsiConsole.Profile.Width = 220;
        }

        WriteFigures(reads);
        return [.. WriteRatios(reads), .. WriteMixed(mixed, writesPerSecond)];
    }

    /// <summary>Beside rates and times what a call costs: what binds has to be told from it.</summary>
    private static void WriteFigures(List<MeasuredRead> reads)
    {
        var table = new Table().Border(TableBorder.Simple).AddColumns(
            "what", "callers", "peer", "keys/s", "p50 ms", "p99 ms", "client bytes a call", "client CPU µs a call", "servers CPU µs a call", "client cores", "servers cores",
            "idle peers cores", "errors");
        foreach (var cell in reads.GroupBy(read => (read.What, read.Callers)))
        {
            foreach (var peer in cell.GroupBy(read => read.Peer))
            {
                table.AddRow(
                    cell.Key.What, Comparison.Text(cell.Key.Callers), peer.Key, Comparison.Text(Comparison.Median(peer.Select(read => read.KeysPerSecond))),
                    Comparison.Milliseconds(Comparison.Median(peer.Select(read => read.P50)), "0.000"), Comparison.Milliseconds(Comparison.Median(peer.Select(read => read.P99)), "0.000"),
                    Comparison.Text(Comparison.Median(peer.Select(read => read.Used.AllocatedBytes / read.Calls))),
                    Short(Comparison.Median(peer.Select(read => read.Used.Client.TotalMicroseconds / read.Calls))),
                    Short(Comparison.Median(peer.Select(read => read.Servers.TotalMicroseconds / read.Calls))),
                    Short(Comparison.Median(peer.Select(read => read.Used.Client.TotalSeconds / read.Cell.Seconds))),
                    Short(Comparison.Median(peer.Select(read => read.Servers.TotalSeconds / read.Cell.Seconds))),
                    Short(Comparison.Median(peer.Select(read => read.Idle.TotalSeconds / read.Cell.Seconds))),
                    Comparison.Text(peer.Sum(read => read.Cell.Errors)));
            }
        }

        Show(table);
    }

    private static List<Ratio> WriteRatios(List<MeasuredRead> reads)
    {
        var table = new Table().Border(TableBorder.Simple).AddColumns("what", "callers", "of", "to", "keys/s", "p50", "p99");
        var ratios = new List<Ratio>();
        var cells =
            from ours in reads
            from theirs in reads
            where PeerKind.AreCompared(ours.Peer, theirs.Peer) && (ours.What, ours.Callers, ours.Round) == (theirs.What, theirs.Callers, theirs.Round)
            group (Ours: ours, Theirs: theirs) by (ours.What, ours.Callers, ours.Peer, Against: theirs.Peer);
        foreach (var cell in cells)
        {
            var (what, callers, peer, against) = cell.Key;
            var way = PeerKind.Variant(peer) switch { null => "", "tls" => ", credentials", _ => ", certificate" };
            var rate = Ratio.Of(
                $"{what}{way}, {CellName.CallersText(callers)}", against, cell.Select(pair => pair.Ours.KeysPerSecond / pair.Theirs.KeysPerSecond));
            ratios.Add(rate);
            table.AddRow(
                what, Comparison.Text(callers), peer, against, rate.Range(),
                Comparison.Ratios([.. cell.Select(pair => pair.Ours.P50 / pair.Theirs.P50)]), Comparison.Ratios([.. cell.Select(pair => pair.Ours.P99 / pair.Theirs.P99)]));
        }

        Show(table);
        return ratios;
    }

    private static List<Ratio> WriteMixed(List<MixedReads> mixed, int writesPerSecond)
    {
        var table = new Table().Border(TableBorder.Simple).AddColumns(
            "peer", "64 readers, zipf, at", "puts/s", "keys/s", "p99 ms", "keys/s to alone", "p99 to alone", "client cores", "hub cores", "region cores", "control cores");
        var ratios = new List<Ratio>();
        foreach (var rounds in mixed.GroupBy(round => (round.Alone.Peer, round.IsControl)))
        {
            var (peer, isControl) = rounds.Key;
            var rate = Ratio.Of(
                $"get beside {Comparison.Text(writesPerSecond)} puts/s{(isControl ? ", control region" : "")}{(BenchOptions.IsOther(peer) ? ", other build" : "")}", "no puts",
                rounds.Select(round => round.Mixed.KeysPerSecond / round.Alone.KeysPerSecond));
            ratios.Add(rate);
            AddRow(round => round.Alone, "0", "", "");
            AddRow(
                round => round.Mixed, Comparison.Text(Comparison.Median(rounds.Select(round => round.Writes.PerSecond))), rate.Range(),
                Comparison.Ratios([.. rounds.Select(round => round.Mixed.P99 / round.Alone.P99)]));

            void AddRow(Func<MixedReads, MeasuredRead> half, string puts, string rates, string tails)
            {
                double Median(Func<MeasuredRead, double> figure) => Comparison.Median(rounds.Select(half).Select(figure));
                string[] cells =
                [
                    peer, isControl ? "the control" : "the region", puts, Comparison.Text(Median(read => read.KeysPerSecond)),
                    Comparison.Milliseconds(Median(read => read.P99), "0.000"), rates, tails, Short(Median(read => read.Used.Client.TotalSeconds / read.Cell.Seconds)),
                    .. rounds.First().Nodes.Select(node => Short(Median(read => read.Used.Servers[node].TotalSeconds / read.Cell.Seconds))),
                ];
                table.AddRow(cells);
            }
        }

        Show(table);
        return ratios;
    }

    private static void Show(Table table)
    {
        if (table.Rows.Count > 0)
        {
            AnsiConsole.Write(table);
        }
    }

    private static string Short(double number) => number.ToString("0.00", CultureInfo.InvariantCulture);
}
