using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>An operator changes the owners of eu. The faults that follow in the same step meet the move, unless it is done by then.</summary>
/// <param name="owners">With commas between them; null for full copies.</param>
/// <param name="isInterrupted">True if <c>qs</c> is killed as soon as it has written the next table.</param>
/// <param name="isCancelled">True if the healing cancels a move that is not done; otherwise it resumes it.</param>
internal sealed class ShardMove(string? owners, bool isInterrupted, bool isCancelled) : IFault
{
    private readonly List<ChildProcess> _commands = [];

    public async Task InjectAsync(HostRun run)
    {
        run.Sharded!.FullCopies.Clear();
        var hub = await run.Cluster.LeaderAsync(run.Stop);
        var qs = Start(run, owners is null ? ["off"] : ["set", "--owners", owners]);
        await Eventually.TrueAsync(async () => qs.HasExited || await IsMovingAsync(run, hub) == true, "the move to start", run.Stop, Limits.GiveUp, () => qs.Errors);
        run.Expect(!qs.HasExited || qs.ExitCode == 0, "A move starts in a healthy region", qs.Errors);
        if (isInterrupted)
        {
            await EndCommandsAsync();
        }
    }

    /// <summary>A step for after other faults: the operator resumes the move without waiting for them to end. That may fail.</summary>
    public IFault Resumed => new Resume(this);

    /// <summary>The other faults of the step have ended, but their nodes may still be starting.</summary>
    public async Task HealAsync(HostRun run)
    {
        await EndCommandsAsync();
        var command = ShardedRegion.Command(isCancelled ? "cancel" : "resume");
        var wasMoving = false;
        QsResult? last = null;
        await Poll.UntilAsync(
            async () =>
            {
                var isMoving = await IsMovingAsync(run, await run.Cluster.LeaderAsync(run.Stop));
                wasMoving |= isMoving == true;
                return isMoving == false || (isMoving == true && (last = await run.Cluster.QsAsync(run.Cluster.Hubs, command, run.Stop)).Code == 0);
            },
            $"qs {string.Join(' ', command)}", Limits.GiveUp, () => last, run.Stop);
        run.Journal.Say(wasMoving ? $"the move ended with qs {string.Join(' ', command)}" : "the move had ended");
    }

    /// <summary>Null if the hub does not answer.</summary>
    private static async Task<bool?> IsMovingAsync(HostRun run, Host hub) =>
        await run.Cluster.Http.GetAsync(hub, $"/v1/quicksilver.regions?key={ShardedRegion.Name}&consistency=linearizable", Limits.Call) is { IsOk: true } answer
            ? answer.Json.GetProperty("entries").EnumerateArray().Any(row => row.GetProperty("value").GetString()!.Contains("\"next\"", StringComparison.Ordinal))
            : null;

    private ChildProcess Start(HostRun run, string[] words)
    {
        _commands.Add(run.Cluster.StartQs(run.Cluster.Hubs, ShardedRegion.Command(words)));
        return _commands[^1];
    }

    private async Task EndCommandsAsync()
    {
        await Task.WhenAll(_commands.Select(qs => qs.DisposeAsync().AsTask()));
        _commands.Clear();
    }

    public override string ToString() =>
        $"move the shards to [{owners ?? "full copies"}]{(isInterrupted ? ", interrupted" : "")}{(isCancelled ? ", to be cancelled" : "")}";

    private sealed class Resume(ShardMove move) : IFault
    {
        public Task InjectAsync(HostRun run)
        {
            move.Start(run, ["resume"]);
            return Task.CompletedTask;
        }

        public Task HealAsync(HostRun run) => Task.CompletedTask;

        public override string ToString() => "resume the move";
    }
}
