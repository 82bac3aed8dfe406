using System.CommandLine;
using Quicksilver.Hosts;
using Quicksilver.Testing.Hosts;

var rounds = new Option<int>("--rounds") { Description = "How often each fault is injected.", DefaultValueFactory = _ => 5 };
var store = new Option<bool>("--store") { Description = "With Redis as the membership store." };
var root = new RootCommand("Measures how long clients pause when hosts or connections go silent. Needs root.") { rounds, store };
root.SetAction(async (parsed, stop) =>
{
    if (HostCluster.Missing(parsed.GetValue(store)) is { } missing)
    {
        Console.Error.WriteLine($"This needs {missing}.");
        return 1;
    }

    var count = parsed.GetValue(rounds);
    await using var cluster = await HostCluster.CreateAsync(parsed.GetValue(store), Console.Error.WriteLine, stop);
    await cluster.StartAsync(stop);
    (await DroppedLeader.MeasureAsync(cluster, count, stop))
        .Print("Host of the leader dropped, longest pause of writes (goal: 4 s through regions)");
    (await SilentConnections.OfLostHostAsync(cluster, count, stop))
        .Print("First of two gateways silent, longest pause of reads (goal: 10 s)");
    (await SilentConnections.OfOneAddressAsync(cluster, count, stop))
        .Print("Open connections silent, new ones work, longest pause of reads (goal: 10 s)");
    return 0;
});
return await root.Parse(args).InvokeAsync();
