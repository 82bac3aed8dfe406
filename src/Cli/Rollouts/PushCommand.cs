using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Commands;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Rollouts;

/// <summary><c>qs rollout push</c></summary>
internal static class PushCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var keys = new Argument<string[]>("key") { Description = "Keys of KEYSPACE.next", Arity = new(1, RolloutOrder.MaxPushedKeys) };
        var verb = new Verb("push", Needs.Write, "Copies keys to all rings at once, as for a kill switch", "qs rollout push flags checkout")
        {
            keyspace, keys,
        };
        return add(verb, async (parsed, run) =>
        {
            var name = parsed.GetRequiredValue(keyspace);
            await new RolloutClient(run.Client).ReadAsync(KeyspaceName.Parse(name).Value, ReadOptions.Linearizable, run.Cancellation);
            List<Key> wanted = [.. parsed.GetRequiredValue(keys).Distinct().Select(key => Key.From(key))];
            var seen = await new RolloutClient(run.Client).ReadForPushAsync(name, wanted, run.Cancellation);
            if (await StagingCheck.FindUnknownAsync(run, name, seen) is { } unknown)
            {
                await run.Errors.WriteLineAsync(
                    $"qs: No copy of '{name}' has the key '{unknown}'. Nothing was pushed. See 'qs rollout diff {name}'.");
                return ExitCodes.NotFound;
            }

            await SegmentChecks.ThrowIfPushPartsAsync(run, name, wanted);
            return await PushAsync(run, name, seen);
        });
    }

    /// <summary>Returns the exit code. The hub refuses if a key is no longer at its revision.</summary>
    public static Task<int> PushAsync(Invocation run, string name, IReadOnlyList<PushedKey> keys) => RolloutCommands.OrderAsync(
        run, name, new(OrderKind.Push) { Keys = keys },
        $"pushed {string.Join(", ", keys.Select(key => Key.From(key.Key)))} to all rings of {name}");
}
