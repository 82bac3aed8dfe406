using System.CommandLine;
using System.Globalization;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs replication status</c>, <c>pause</c>, <c>resume</c> and <c>source</c></summary>
internal static class ReplicationCommands
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var node = new Option<string?>("--node") { Description = "One node of a region", HelpName = "NODE" };
        var region = new Option<string?>("--region") { Description = "All nodes of a region", HelpName = "REGION" };
        var duration = new Option<string?>("--for") { Description = "How long the pause or pin lasts: 1s to 4h. Default: 10m", HelpName = "DURATION" };
        duration.Validators.Add(TimeOptions.CheckDuration);
        var source = new Argument<string?>("source") { Description = "The candidate to pin to, as HOST:PORT", Arity = ArgumentArity.ZeroOrOne };
        var auto = new Option<bool>("--auto") { Description = "End the pin: the node selects its upstream again" };

        Task<int> RunAsync(ParseResult parsed, Invocation run, SteeringVerb verb, Action<Invocation, List<NodeStatus>> show, string? gateway = null)
        {
            var (name, place) = (parsed.GetValue(node), parsed.GetValue(region));
            if ((name is not null && place is not null) || (name is null && place is null && verb != SteeringVerb.Status))
            {
                throw new FormatException("Name either one node with --node, or a region with --region.");
            }

            var command = new SteeringCommand(verb, Environment.UserName)
            {
                Source = gateway, Duration = verb is SteeringVerb.Pause or SteeringVerb.Pin && parsed.GetValue(duration) is { } text ? Durations.Parse(text) : null,
            };
            return SteerAsync(run, command, name is null ? null : HubCommands.Parse(name), place is null ? null : ParseRegion(place), show);
        }

        var status = add(
            new Verb(
                "status", Needs.See, "Shows the upstream of replicas, and their pauses and pins", "qs replication status",
                "qs replication status --region eu") { node, region },
            (parsed, run) => RunAsync(parsed, run, SteeringVerb.Status, ShowStatus));
        var pause = add(
            new Verb(
                "pause", Needs.Steer, "Pauses replication for a time, or until the node restarts. Reads and writes continue",
                "qs replication pause --region eu --for 30m")
            {
                node, region, duration,
            },
            (parsed, run) => RunAsync(parsed, run, SteeringVerb.Pause, Say(steering => steering.Pause is { } set
                ? $"is paused until {SteeringText.Time(set.Until)}, or until it restarts"
                : "is not paused any more")));
        var resume = add(
            new Verb("resume", Needs.Steer, "Ends a pause", "qs replication resume --region eu") { node, region },
            (parsed, run) => RunAsync(parsed, run, SteeringVerb.Resume, Say(_ => "is not paused")));
        var pin = add(
            new Verb(
                "source", Needs.See with { Changes = true },
                "Lists the upstreams that replicas can use, or pins one for a time, or until the node restarts",
                "qs replication source --node eu-0",
                "qs replication source hub-1:30000 --node eu-0 --for 1h", "qs replication source --auto --node eu-0") { source, node, region, duration, auto },
            (parsed, run) => (parsed.GetValue(source), parsed.GetValue(auto), parsed.GetValue(duration)) switch
            {
                (not null, true, _) => throw new FormatException("Name a source to pin to, or --auto to end the pin, not both."),
                (null, _, not null) => throw new FormatException("--for needs a source to pin to."),
                (null, false, _) => RunAsync(parsed, run, SteeringVerb.Status, ShowCandidates),
                (var gateway, _, _) => RunAsync(parsed, run, gateway is null ? SteeringVerb.Unpin : SteeringVerb.Pin, Say(SayPin), gateway),
            });
        return new("replication", "Inspects, pauses and redirects the replication of regions") { status, pause, resume, pin };
    }

    internal static RegionName ParseRegion(string text) =>
        RegionName.TryParse(text, out var region) ? region : throw new FormatException($"'{text}' is not the name of a region.");

    private static async Task<int> SteerAsync(Invocation run, SteeringCommand command, NodeId? node, RegionName? region, Action<Invocation, List<NodeStatus>> show)
    {
        await using var connection = run.Connect();
        var administrator = new ReplicationAdministrator(connection, run.Deadline, run.Time) { Warn = run.Warn };
        var outcomes = await administrator.RunAsync(command, node, region, run.Cancellation);
        var done = outcomes.Where(outcome => outcome.Problem is null).Select(outcome => outcome.Status!).ToList();
        if (run.Json)
        {
            done.ForEach(status => run.WriteJson(json => NodeStatusJson.Write(json, status)));
        }
        else if (done.Count > 0)
        {
            show(run, done);
        }

        foreach (var failed in outcomes.Where(outcome => outcome.Problem is not null))
        {
            await run.Errors.WriteLineAsync($"qs: {failed.Node}: {failed.Problem}");
        }

        return outcomes.Any(outcome => outcome.Status is null) ? ExitCodes.Unavailable : done.Count < outcomes.Count ? ExitCodes.Error : ExitCodes.Ok;
    }

    private static Action<Invocation, List<NodeStatus>> Say(Func<SteeringStatus, string> sentence) =>
        (run, nodes) => nodes.ForEach(node => run.WriteLine($"{node.Node} {sentence(node.Steering!)}."));

    private static string SayPin(SteeringStatus steering) => steering.Pin is { } pin
        ? $"is pinned to {pin.Source} until {SteeringText.Time(pin.Until)}, or until it restarts. It does not fail over meanwhile"
        : "selects its upstream itself";

    private static void ShowStatus(Invocation run, List<NodeStatus> nodes)
    {
        var table = new TextTable(("node", 0), ("region", 4), ("source", 1), ("revision", 2), ("behind", 3), ("pinned", 0), ("state", 0));
        foreach (var node in nodes)
        {
            table.Add(
                node.Node.Value, node.Region.Value, node.Steering!.Source ?? "", node.Position.Revision.ToString(),
                node.LagRevisions?.ToString(CultureInfo.InvariantCulture) ?? "?",
                node.Steering.Pin is { } pin ? $"to {pin.Source} {SteeringText.ByAndUntil(pin)}" : "no", node.State);
        }

        run.Write(Encoding.UTF8.GetBytes(table.Render(run.Around.Width)));
    }

    private static void ShowCandidates(Invocation run, List<NodeStatus> nodes)
    {
        var table = new TextTable(("node", 0), ("candidate", 0), ("connected", 0), ("pinned", 0));
        foreach (var node in nodes)
        {
            // A pinned neighbour that is down is not a candidate any more.
            var (source, pin) = (node.Steering!.Source, node.Steering.Pin);
            foreach (var gateway in node.Steering.Candidates.Append(pin?.Source).OfType<string>().Distinct())
            {
                table.Add(node.Node.Value, gateway, gateway == source ? "yes" : "no", gateway == pin?.Source ? SteeringText.ByAndUntil(pin) : "no");
            }
        }

        run.Write(Encoding.UTF8.GetBytes(table.Render(run.Around.Width)));
    }
}
