using System.CommandLine;
using System.Globalization;
using Quicksilver.Local;
using Quicksilver.Wan;

var delay = new Option<double>("--delay") { Description = "One-way delay between two tiers, milliseconds.", DefaultValueFactory = _ => 40 };
var rate = new Option<int>("--rate") { Description = "Puts per second at the hub.", DefaultValueFactory = _ => 1_000 };
var seconds = new Option<double>("--seconds") { Description = "Measured time.", DefaultValueFactory = _ => 30 };
var warmup = new Option<double>("--warmup") { Description = "Time before, not measured.", DefaultValueFactory = _ => 10 };
var basePort = new Option<int>("--base-port") { Description = "First of 12 ports.", DefaultValueFactory = _ => 20_600 };
var data = new Option<string>("--data") { Description = "Directory for the data; one below it is made and deleted.", DefaultValueFactory = _ => Path.GetTempPath() };
var loss = new Option<double?>("--loss") { Description = "Percent of packets that are lost: a network of packets (root only) instead of a delayed connection, and one region." };
var tls = new Option<bool>("--tls") { Description = "Gives all nodes and clients certificates." };
var root = new RootCommand("Measures how long after its acknowledgement a put is visible in a region far away, and in one behind that, and what it takes on the wire.")
{
    delay, loss, tls, rate, seconds, warmup, basePort, data,
};
root.SetAction(async (parsed, stop) =>
{
    var directory = Path.Combine(parsed.GetRequiredValue(data), $"quicksilver-wan-{Environment.ProcessId}");
    Directory.CreateDirectory(directory);
    try
    {
        var oneWay = TimeSpan.FromMilliseconds(parsed.GetValue(delay));
        var cluster = new ClusterOptions { Hubs = 1, Data = directory, BasePort = parsed.GetValue(basePort), Tls = parsed.GetValue(tls) };
        await using var tiers = parsed.GetValue(loss) is { } percent
            ? await Tiers.StartAsync(cluster, oneWay, percent / 100, TimeProvider.System, stop)
            : await Tiers.StartAsync(cluster, oneWay, TimeProvider.System, stop);
        await tiers.RunAsync(parsed.GetValue(rate), TimeSpan.FromSeconds(parsed.GetValue(warmup)), stop);
        var measured = await tiers.RunAsync(parsed.GetValue(rate), TimeSpan.FromSeconds(parsed.GetValue(seconds)), stop);
        string Ms(double value) => value.ToString("0.0", CultureInfo.InvariantCulture);
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"one-way delay {oneWay.TotalMilliseconds} ms, {measured.Puts / measured.Elapsed.TotalSeconds:0} puts/s acknowledged, JSON values of about {measured.ValueBytes} bytes"));
        Console.WriteLine("acknowledged at the hub -> visible, milliseconds");
        foreach (var (name, times) in measured.Visible)
        {
            Console.WriteLine($"  {name,-6} count {times.TotalCount,6}  p50 {Ms(times.GetValueAtPercentile(50) / 1e3),7}  p90 {Ms(times.GetValueAtPercentile(90) / 1e3),7}  p99 {Ms(times.GetValueAtPercentile(99) / 1e3),7}  max {Ms(times.GetValueAtPercentile(100) / 1e3),7}");
        }

        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"records to one child: {measured.RawBytes / (double)measured.Records:0} bytes each as stored, {measured.SentBytes / (double)measured.Records:0} as sent: {measured.RawBytes / (double)measured.SentBytes:0.00} times smaller"));
        if (tiers.Packets is { Of: > 0 } packets)
        {
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{packets.Lost} of {packets.Of} packets were lost"));
            return 0;
        }

        var bytes = await tiers.BytesOfOneChangeAsync(100, stop);
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"one change of 100 random bytes: {bytes:0} bytes to a child"));

        const int LargeBytes = 25 * 1024 * 1024;
        const int LineBytes = 12_500_000;
        for (var i = 0; i < 5; i++)
        {
            var (all, afterPut) = await tiers.LargeValueAsync(LargeBytes, oneWay, LineBytes, stop);
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"a value of 25 MiB over a line of 100 Mbit/s: visible {all:0.00} s after its put began, {afterPut:0.00} s after it ended; the line needs {((double)LargeBytes / LineBytes) + oneWay.TotalSeconds:0.00} s"));
        }

        return 0;
    }
    finally
    {
        Directory.Delete(directory, recursive: true);
    }
});
return await root.Parse(args).InvokeAsync();
