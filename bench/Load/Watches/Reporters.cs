using System.CommandLine;
using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Quicksilver.Load;

/// <summary>
/// Measures the CPU of a node to which many readers of a ring report, each every 10 s over a connection of its own. As those of the
/// packages, they report at ticks of their clocks, which differ by up to 10 ms.
/// </summary>
internal static class Reporters
{
    private const string Keyspace = "v1/bench-readers.ring1";

    private const int MaxSkewMilliseconds = 10;

    /// <summary>Short ones, which open the connections, and let a node that has just started compile its code.</summary>
    private const int WarmUpPeriods = 30;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10);

    public static Command CreateCommand()
    {
        var url = new Option<string>("--url") { Description = "The node's HTTP port.", DefaultValueFactory = _ => "http://127.0.0.1:8081" };
        var pid = new Option<int>("--pid") { Description = "Process of the node.", Required = true };
        var counts = new Option<int[]>("--readers")
        {
            Description = "One for each round. In the first, a new node still compiles.", DefaultValueFactory = _ => [5_000, 5_000, 0],
        };
        var ticks = new Option<int>("--ticks") { Description = "In a period; 10000 spreads the reports.", DefaultValueFactory = _ => 40 };
        var routes = new Option<int?>("--routes") { Description = "Reports requests to this many routes; 0 for totals only." };
        var command = new Command("reports", "Lets many readers report to a node, and prints its CPU.") { url, pid, counts, ticks, routes };
        command.SetAction(async (parsed, stop) =>
        {
            var node = new Uri(parsed.GetRequiredValue(url));
            using var process = Process.GetProcessById(parsed.GetValue(pid));
            using var http = Connect(node);
            (await http.PutAsync(Keyspace, null, stop)).Dispose();
            string cursor;
            using (var watch = new StreamReader(await http.GetStreamAsync($"{Keyspace}?watch", stop)))
            {
                cursor = (string)JsonNode.Parse((await watch.ReadLineAsync(stop))!)!["cursor"]!;
            }

            var fields = $"\"cursor\":\"{cursor}\",\"healthy\":true,\"application\":\"Shop\"";
            string[] variants = parsed.GetValue(routes) is { } known
                ? [.. Enumerable.Range(0, Math.Max(1, known)).Select(first => fields + RequestFields(first, known))]
                : [fields];
            foreach (var count in parsed.GetRequiredValue(counts))
            {
                var readers = Enumerable.Range(0, count).Select(_ => Connect(node)).ToList();
                Task RunPeriodAsync(TimeSpan period) => ReportAsync(readers, variants, period, parsed.GetValue(ticks), stop);

                for (var i = 0; i < WarmUpPeriods; i++)
                {
                    await RunPeriodAsync(Period / 10);
                }

                await RunPeriodAsync(Period);
                process.Refresh();
                var (used, began) = (process.TotalProcessorTime, TimeProvider.System.GetTimestamp());
                await RunPeriodAsync(Period);
                await RunPeriodAsync(Period);
                process.Refresh();
                var share = (process.TotalProcessorTime - used) / TimeProvider.System.GetElapsedTime(began);
                Console.WriteLine($"{count,5} readers  CPU {100 * share,4:f1} %  {process.WorkingSet64 >> 20} MiB");
                readers.ForEach(reader => reader.Dispose());
            }
        });
        return command;
    }

    /// <summary>All routes are busy, so a report has as many operations as it may have.</summary>
    private static string RequestFields(int first, int routes)
    {
        const string Totals = ",\"requests\":9000000,\"failedRequests\":900,\"recentRequests\":720000,\"recentFailedRequests\":72";
        var operations = Enumerable.Range(first, Math.Min(routes, 32)).Select(i => $"\"GET /api/v1/resource{i % routes}/{{id}}\":[62,0,1]");
        return routes == 0 ? Totals : $"{Totals},\"operations\":{{{string.Join(',', operations)}}}";
    }

    private static HttpClient Connect(Uri node) =>
        new(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 }) { BaseAddress = node };

    private static Task ReportAsync(List<HttpClient> readers, string[] fields, TimeSpan period, int ticks, CancellationToken stop) =>
        Task.WhenAll(readers.Select(async (reader, i) =>
        {
            await Task.Delay((period * (i * ticks / readers.Count) / ticks) + TimeSpan.FromMilliseconds(i % MaxSkewMilliseconds), stop);
            using var body = new StringContent($$"""{"id":"{{i:x32}}","name":"Shop@web-{{i}}",{{fields[i % fields.Length]}} }""");
            using var response = await reader.PostAsync($"{Keyspace}:report", body, stop);
            response.EnsureSuccessStatusCode();
        }).Append(Task.Delay(period, stop)));
}
