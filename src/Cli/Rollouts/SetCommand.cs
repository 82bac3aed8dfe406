using System.CommandLine;
using System.Globalization;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Commands;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Rollouts;

/// <summary><c>qs rollout set</c></summary>
internal static class SetCommand
{
    private const string None = "-";

    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var rings = ListOption("--ring", "REGIONS", "The regions of the next ring, such as canary or 'eu-*,us-1'");
        var bake = TimeOptions.Seconds("--bake", "How long the readers of each ring must be healthy with a change", 600, 0, 7 * 86_400);
        var quiet = TimeOptions.Seconds("--quiet", "How long writers must pause before a rollout starts", 5, 0, 60);
        var tolerate = new Option<int>("--tolerate")
        {
            Description = "The percentage of an application's instances in a region that may fail", HelpName = "N",
            DefaultValueFactory = _ => 5, Validators = { Checks.Between(0, 99) },
        };
        var timed = new Option<bool>("--timed") { Description = "Let a ring advance although no reader reports; --timed false ends that" };
        var require = ListOption("--require", "APPLICATION", "An application or probe that must be healthy in each ring");
        var ignore = ListOption("--ignore", "APPLICATION", "An application whose reports do not count");
        var reporters = ListOption("--reporters", "PRINCIPAL", "Count the reports of this principal, and not of unnamed ones");
        var approve = new Option<int>("--approve")
        {
            Description = "Keep each change in this ring until 'qs rollout next'; 0 for none", HelpName = "RING",
            Validators = { Checks.Between(0, RolloutNames.MaxRings) },
        };
        var ringBakes = ListOption("--ring-bake", "RING=TIME", "The bake time of one ring, such as 1=30m");
        var freeze = new Option<bool>("--freeze") { Description = "Stop all changes except pushes from entering another ring; --freeze false ends that" };
        var strict = new Option<bool>("--strict")
        {
            Description = "Take a change back if successful answers collapse, and wait for a person at other signs of harm. "
                + "A new plan is strict; --strict false ends that",
        };
        var verb = new Verb(
            "set", Needs.Write, "Stages a keyspace, or changes the options that are given",
            "qs rollout set routes --ring canary --ring '*' --bake 10m")
        {
            keyspace, rings, bake, strict, quiet, tolerate, timed, require, ignore, reporters, approve, ringBakes, freeze,
        };
        return add(verb, async (parsed, run) =>
        {
            var (name, rollouts) = (KeyspaceName.Parse(parsed.GetRequiredValue(keyspace)).Value, new RolloutClient(run.Client));
            var found = await rollouts.FindAsync(name, ReadOptions.Linearizable, run.Cancellation);
            var before = found?.Name == name ? found.Value.State.Plan : null;
            bool IsGiven(Option option) => parsed.GetResult(option) is { Implicit: false };
            T Choose<T>(Option<T> option, T? present) where T : struct =>
                IsGiven(option) || present is null ? parsed.GetValue(option) : present.Value;
            List<string>? NamesOf(Option<string[]> option) =>
                IsGiven(option) ? [.. parsed.GetRequiredValue(option).SelectMany(Split).Where(one => one != None).Distinct()] : null;

            var regions = IsGiven(rings) ? [.. parsed.GetRequiredValue(rings).Select(ring => string.Join(',', Split(ring)))] : before?.Rings
                ?? throw new ArgumentException($"Option '--ring' is required, because '{name}' is not staged yet.");
            var plan = new RolloutPlan(
                regions, TimeSpan.FromSeconds(Choose(bake, before?.Bake.TotalSeconds)), Choose(tolerate, before?.ToleratePercent),
                Choose(timed, before?.IsTimed))
            {
                Quiet = TimeSpan.FromSeconds(Choose(quiet, before?.Quiet.TotalSeconds)), Required = NamesOf(require) ?? before?.Required,
                Ignored = NamesOf(ignore) ?? before?.Ignored, Reporters = NamesOf(reporters) ?? before?.Reporters,
                ApprovedRing = IsGiven(approve) ? parsed.GetValue(approve) : before?.ApprovedRing,
                RingBakes = NamesOf(ringBakes) is { } bakes ? ParseBakes(bakes) : before?.RingBakes,
                IsFrozen = IsGiven(freeze) ? parsed.GetValue(freeze) : null,
                IsStrict = IsGiven(strict) ? parsed.GetValue(strict) : null,
            };
            return await SetAsync(run, rollouts, name, plan);
        });
    }

    /// <summary>All options but the rings, in sentences.</summary>
    public static string Describe(RolloutPlan plan)
    {
        static string Listed(string what, IReadOnlyList<string>? names) =>
            names is null or [] ? "" : $" {what}: {string.Join(", ", names)}.";
        static string Time(TimeSpan bake) => bake == TimeSpan.Zero ? "0s" : Durations.Format(bake);
        var bake = Time(plan.Bake) + string.Concat(plan.RingBakes?.OrderBy(one => one.Key).Select(one => $", ring {one.Key} for {Time(one.Value)}") ?? []);
        return $"Each ring bakes for {bake}{(plan.IsTimed ? ", even without readers" : "")}; "
            + $"{plan.ToleratePercent} % of an application's instances in a region may fail."
            + (plan.IsStrict == true ? " The plan is strict." : " The plan is not strict: a collapse does not stop a change.")
            + Listed("Required", plan.Required) + Listed("Ignored", plan.Ignored)
            + Listed("Principals whose reports count", plan.Reporters)
            + (plan.ApprovedRing > 0 ? $" A change leaves ring {plan.ApprovedRing} only by 'qs rollout next'." : "")
            + (plan.IsFrozen == true ? " The keyspace is frozen: only a push reaches its readers." : "");
    }

    private static Dictionary<int, TimeSpan> ParseBakes(List<string> texts)
    {
        Dictionary<int, TimeSpan> bakes = [];
        foreach (var text in texts)
        {
            if (text.Split('=') is not [var number, var time] || !int.TryParse(number, CultureInfo.InvariantCulture, out var ring)
                || !Durations.TryParse(time, out var bake))
            {
                throw new ArgumentException($"--ring-bake is '{text}'. Write the number of a ring and a time, such as 1=30m.");
            }

            bakes[ring] = bake;
        }

        return bakes;
    }

    private static async Task<int> SetAsync(Invocation run, RolloutClient rollouts, string name, RolloutPlan plan)
    {
        var nodes = await StagingCheck.RequireAsync(run, name, plan);
        await run.Client.EnsureKeyspaceAsync(RolloutNames.Keyspace.Value, run.Cancellation);

        var order = new RolloutOrder(OrderKind.Set) { Plan = plan, Space = FindFullest(nodes) };
        var code = await RolloutCommands.OrderAsync(run, name, order, $"staged {name}; write to {RolloutNames.Next(name)}");
        if (code != ExitCodes.Ok)
        {
            return code;
        }

        var stored = (await rollouts.ReadAsync(name, ReadOptions.Linearizable, run.Cancellation)).Plan!;
        await run.Errors.WriteLineAsync($"qs: {Describe(stored)}");
        await StagingCheck.WarnOfWritersAsync(run, name);
        return ExitCodes.Ok;
    }

    /// <summary>Of the nodes that store everything. The hub checks the disk of its leader itself.</summary>
    private static NodeSpace? FindFullest(IEnumerable<NodeStatus> nodes) =>
        nodes.Where(node => node is { FreeBytes: not null, Shards: null } && ShardCensus.KeyspacesOf(node).IsAll)
            .Select(node => new NodeSpace(node.Node.Value, node.FreeBytes!.Value)).MinBy(space => space.Bytes);

    private static string[] Split(string list) => list.Split(',', StringSplitOptions.TrimEntries);

    private static Option<string[]> ListOption(string name, string item, string description) =>
        new(name) { Description = $"{description}; {None} for none. Repeat it", HelpName = item };
}
