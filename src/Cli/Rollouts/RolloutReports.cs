using System.CommandLine;
using System.Text.Json;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Commands;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Rollouts;

/// <summary><c>qs rollout status|wait</c>, which only read.</summary>
internal static class RolloutReports
{
    public static Command Status(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = new Argument<string?>("keyspace") { Description = "Name of the keyspace. Default: all staged keyspaces", Arity = ArgumentArity.ZeroOrOne };
        return add(new Verb(
            "status", Needs.Read, "Shows which rings have the change", "qs rollout status routes") { keyspace }, async (parsed, run) =>
        {
            run.EndWithReader();
            var rollouts = new RolloutClient(run.Client);
            var name = parsed.GetValue(keyspace);
            List<(string Name, RolloutState State)> all = name is null
                ? await rollouts.ListAsync(run.Cancellation).ToListAsync(run.Cancellation)
                : [(name, await rollouts.ReadAsync(KeyspaceName.Parse(name).Value, ReadOptions.Session, run.Cancellation))];
            var reaches = await RingReach.FindAsync(run, all.ConvertAll(staged => staged.Name));
            foreach (var (staged, reach) in all.Zip(reaches))
            {
                Write(run, staged.Name, staged.State, reach);
                if (name is not null && !run.Json)
                {
                    WriteRings(run, name, staged.State, reach);
                }
            }

            RingReach.Report(run, reaches);
            await (all.Count == 0 ? run.Errors.WriteLineAsync("qs: No keyspace is staged.") : Task.CompletedTask);
            return ExitCodes.Ok;
        });
    }

    public static Command Wait(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var revision = new Option<long?>("--revision")
        {
            Description = "Revision of your write. The command then also fails if that write was discarded earlier", HelpName = "N",
        };
        var verb = new Verb(
            "wait", Needs.Read, "Waits until all writes so far have passed all rings; fails if the rollout is held", "qs rollout wait routes")
        {
            keyspace, revision,
        };
        return add(
            verb, (parsed, run) => WaitAsync(run, KeyspaceName.Parse(parsed.GetRequiredValue(keyspace)).Value, parsed.GetValue(revision)));
    }

    private static async Task<int> WaitAsync(Invocation run, string name, long? revision)
    {
        var rollouts = new RolloutClient(run.Client);
        await rollouts.ReadAsync(name, ReadOptions.Linearizable, run.Cancellation);
        var written = run.Client.Session!.Value.Position.Revision.Value;
        if (revision is <= 0 || revision > written)
        {
            throw new ArgumentException($"--revision {revision} does not exist; the hub is at {written}. Use that of your write.");
        }

        written = revision ?? written;
        var awaited = written;
        string? said = null;
        RingStep? compared = null;
        while (true)
        {
            await foreach (var state in rollouts.FollowAsync(name, run.Cancellation))
            {
                if (state.Source < written && state.Steps is [{ Revision: > 0 } first, ..] && first != compared)
                {
                    compared = first;
                    written = await HasAllWritesAsync(first) ? state.Source : written;
                }

                switch (state.Phase)
                {
                    case RolloutPhase.Off:
                        throw RolloutClient.NotStaged(name);
                    case RolloutPhase.Discarding when state.Finished < written:
                    case var _ when state.Discarded is var (start, end) && start <= awaited && written < end:
                        await run.Errors.WriteLineAsync(
                            $"qs: The change of '{name}' was discarded, or reverted or replaced by its writers.");
                        return await FailAsync(state);
                    case var _ when state.Finished >= written:
                    case RolloutPhase.Idle when !await DiffersAsync(state.Finished > 0 ? state.Finished : long.MaxValue):
                        var result = RolloutResult.OfFinished(state);
                        var done = state.Finished >= written
                            ? $"all rings of {name} have the change"
                            : $"All rings of {name} match {RolloutNames.Next(name)}.";
                        var reach = await RingReach.FindAsync(run, name);
                        Write(run, name, state, reach, done, result);
                        if (result.Doubts.Count > 0)
                        {
                            await run.Errors.WriteLinesAsync(
                                $"qs: Warning: the latest change passed with doubts.{DoubtReport.List(result.Doubts)}");
                        }

                        Report(reach);
                        return ExitCodes.Ok;
                    case RolloutPhase.Held when state.Source < written && await rollouts.IsHoldEndingAsync(name, state, run.Cancellation):
                        continue;
                    case RolloutPhase.Held:
                        await run.Errors.WriteLineAsync(
                            $"qs: Keyspace '{name}' is {RolloutWords.Describe(state)}. {RolloutWords.AdviceFor(name, state)}");
                        return await FailAsync(state);
                }

                var text = state is { Phase: RolloutPhase.Idle, Plan.IsFrozen: not true } ? "the rollout is about to start" : RolloutWords.Describe(state);
                text += RolloutWords.DescribeUntested(state) is { } untested ? $". {untested}" : "";

                // The counts of a doubt grow while a ring waits, which is no reason to repeat it.
                var doubts = state.Doubts?.Where(one => !one.HasPassed) ?? [];
                var decision = state.AwaitsDecision || state.AwaitsApproval
                    ? $"{DoubtReport.List(doubts)}{Environment.NewLine}qs: {RolloutWords.AdviceForDecision(name, state)}"
                    : "";
                await (text == said ? Task.CompletedTask : run.Errors.WriteLinesAsync($"qs: {name}: {Terminal.Line(said = text)}{decision}"));
            }
        }

        async Task<int> FailAsync(RolloutState state)
        {
            var reach = await RingReach.FindAsync(run, name);
            if (run.Json)
            {
                Write(run, name, state, reach, result: RolloutResult.TakenBack);
            }

            Report(reach);
            return ExitCodes.ConditionFailed;
        }

        // A pipeline usually may not see the cluster, and need not read that in each run.
        void Report(RingReach reach) => RingReach.Report(run, reach.IsHidden ? [] : [reach]);

        // True if a rollout that began before this command has all that is written. Then later writes are not waited for.
        async Task<bool> HasAllWritesAsync(RingStep first) =>
            !await rollouts.CompareAsync(RolloutNames.Ring(name, 1), RolloutNames.Next(name), run.Cancellation).AnyAsync(run.Cancellation)
            && (await rollouts.ReadAsync(name, ReadOptions.Linearizable, run.Cancellation)).Steps is [var still, ..] && still == first;

        ValueTask<bool> DiffersAsync(long finished) => rollouts
            .CompareAsync(RolloutNames.Stable(name), RolloutNames.Next(name), finished, run.Cancellation).AnyAsync(run.Cancellation);
    }

    /// <param name="reach">Null if the regions were not checked.</param>
    /// <param name="text">What to say to people; by default the state.</param>
    /// <param name="result">By default that of the latest rollout.</param>
    public static void Write(
        Invocation run, string name, RolloutState state, RingReach? reach, string? text = null, RolloutResult? result = null)
    {
        if (!run.Json)
        {
            run.WriteLine(text ?? $"{name}: {RolloutWords.Describe(state)}");
            return;
        }

        run.WriteJson(json =>
        {
            json.WriteString("keyspace", name);
            json.WriteString("phase", JsonNamingPolicy.CamelCase.ConvertName($"{state.Phase}"));
            json.WriteNumber("ring", state.Ring);
            json.WritePropertyName("change");
            json.WriteRawValue(state.Change is { } change ? $"{change}" : "null");
            json.WriteString("waiting", state.Waiting);
            json.WriteString("reason", state.Reason);
            json.WriteStartArray("rings");
            foreach (var regions in state.Plan?.Rings ?? [])
            {
                json.WriteStringValue(regions);
            }

            json.WriteEndArray();
            RingReach.Write(json, reach?.Regions);
            json.WriteStartArray("untested");
            foreach (var application in state.Untested)
            {
                json.WriteStringValue(application);
            }

            json.WriteEndArray();
            OperationReport.Write(json, state);
            json.WriteBoolean("strict", state.Plan?.IsStrict == true);
            DoubtReport.Write(json, result ?? RolloutResult.OfLatest(state));
        });
    }

    private static void WriteRings(Invocation run, string name, RolloutState state, RingReach reach)
    {
        var plan = state.Plan!;
        var table = new TextTable(("ring", 0), ("regions", 0), ("keyspace", 0), ("state", 0), ("since", 0));
        for (var ring = 1; ring <= plan.Rings.Count; ring++)
        {
            var since = ring <= state.Ring ? $"{run.Corrections.ToDate(new(state.Steps[ring - 1].Began)):u}" : "";
            var has = RolloutWords.Describe(state, ring) + reach.DescribeExceptions(ring);
            table.Add($"{ring}", plan.Rings[ring - 1], RolloutNames.Ring(name, ring), has, since);
        }

        run.WriteLines(table.Render(width: null).TrimEnd('\n'));
        run.WriteLine(SetCommand.Describe(plan));
        OperationReport.Write(run, state);
        if (RolloutResult.OfLatest(state).Doubts is [_, ..] doubts)
        {
            run.WriteLines($"Doubts:{DoubtReport.List(doubts)}");
        }

        if (RolloutWords.DescribeUntested(state) is { } untested)
        {
            run.WriteLine(untested);
        }

        if (state.AwaitsDecision || state.AwaitsApproval)
        {
            run.WriteLine(RolloutWords.AdviceForDecision(name, state));
        }
        else if (state is { Phase: RolloutPhase.Baking, Waiting: not null, Plan.IsFrozen: not true })
        {
            run.WriteLine($"To let the ring pass without waiting, run '{RolloutDecisions.CommandToSkip(name, state)}'.");
        }

        if (state.Phase == RolloutPhase.Held)
        {
            run.WriteLine(RolloutWords.AdviceFor(name, state));
        }
    }
}
