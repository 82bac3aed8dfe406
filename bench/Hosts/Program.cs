using System.CommandLine;
using Quicksilver.Hosts;
using Quicksilver.Testing.Hosts;

var rounds = new Option<int>("--rounds") { Description = "How often each fault is injected.", DefaultValueFactory = _ => 5 };
var killSwitch = new Option<bool>("--kill-switch") { Description = "Instead: how soon applications get a write while one node is in trouble." };
var oneNode = new Option<bool>("--one-node") { Description = "With --kill-switch: the applications have SecondNode = false." };
var reads = new Option<bool>("--reads") { Description = "Instead: reads while one of two nodes is silent." };
var restarts = new Option<bool>("--restarts") { Description = "Instead: reads during a rolling restart, and in the first seconds after it." };
var keys = new Option<int>("--keys") { Description = "With --restarts: imports so many keys into a hub of one, and reads them at random." };
var root = new RootCommand("Measures how long clients pause when hosts or connections go silent. Needs root.")
{
    rounds, killSwitch, oneNode, reads, restarts, keys,
};
root.SetAction(async (parsed, stop) =>
{
    if (HostCluster.Missing is { } missing)
    {
        Console.Error.WriteLine($"This needs {missing}.");
        return 1;
    }

    var count = parsed.GetValue(rounds);
    var nodes = parsed.GetValue(killSwitch) ? KillSwitch.Nodes : parsed.GetValue(keys) > 0 ? ["hub-0", "eu-0", "eu-1"] : null;
    await using var cluster = await HostCluster.CreateAsync(Console.Error.WriteLine, stop, nodes);
    if (parsed.GetValue(killSwitch))
    {
        (await new KillSwitch(cluster, !parsed.GetValue(oneNode), stop).MeasureAsync(count))
            .Print("From the acknowledgement to the last application (40 s is the limit of a round)");
        return 0;
    }

    await cluster.StartAsync(stop);
    if (parsed.GetValue(reads))
    {
        (await SilentConnections.OfLostHostAsync(cluster, count, stop))
            .Print("First of two gateways silent, longest pause of reads");
        Console.WriteLine("Gets with a second node, to gets without");
        await HealthyGets.MeasureAsync(cluster, stop);
        return 0;
    }

    if (parsed.GetValue(restarts))
    {
        Console.WriteLine("Gets during a rolling restart");
        await new RollingRestart(parsed.GetValue(keys)).MeasureAsync(cluster, count, stop);
        return 0;
    }

    (await DroppedLeader.MeasureAsync(cluster, count, stop))
        .Print("Host of the leader dropped, longest pause of writes");
    (await SilentConnections.OfOneAddressAsync(cluster, count, stop))
        .Print("Open connections silent, new ones work, longest pause of reads");
    return 0;
});
return await root.Parse(args).InvokeAsync();
