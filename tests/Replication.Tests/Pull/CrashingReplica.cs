using System.Globalization;
using Quicksilver.FailingReplica;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replication.Tests;

/// <summary>What became of one life of a replica: a crash; or its end, with what was wrong then, or null.</summary>
internal sealed record LifeOutcome(bool Crashed, string? Wrong);

/// <summary>Runs a replica towards a hub's store, until it is level or crashes.</summary>
internal interface ICrashingReplica
{
    /// <param name="point">The fail point at which it crashes; null for none.</param>
    /// <param name="count">When it is passed for the how manieth time.</param>
    Task<LifeOutcome> LiveAsync(HubStore hub, string replica, string keyspaces, CancellationToken stop, string? point = null, int count = 1);
}

/// <summary>
/// A crash is a copy of the directory, made while the replica's own thread stands still at the fail point: what a killed process leaves is the
/// same, because what it wrote is with the kernel. What the replica does afterwards is thrown away.
/// </summary>
internal sealed class CopiedReplica : ICrashingReplica
{
    /// <summary>Only a replica that was started here: those of other tests pass the same places.</summary>
    private static readonly AsyncLocal<Action<string>?> Passed = new();

    static CopiedReplica() => FailPoint.Handler = name => Passed.Value?.Invoke(name);

    /// <summary>Hears of the fail points that the caller passes from now on.</summary>
    public static void Watch(Action<string>? passed) => Passed.Value = passed;

    public async Task<LifeOutcome> LiveAsync(HubStore hub, string replica, string keyspaces, CancellationToken stop, string? point = null, int count = 1)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var left = count;
        var copy = $"{replica}-crashed";
        Task? ending = null;
        Passed.Value = name =>
        {
            if (name == point && Interlocked.Decrement(ref left) == 0)
            {
                FileTree.CopyAtRest(replica, copy);

                // Who waits for it goes on elsewhere: this thread is the replica's.
                ending = end.CancelAsync();
            }
        };
        string? wrong = null;
        try
        {
            wrong = await ReplicaRun.BringLevelAsync(hub, replica, keyspaces, end.Token);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            // It crashed.
        }
        finally
        {
            Passed.Value = null;
        }

        if (ending is null)
        {
            return new(false, wrong);
        }

        await ending;
        Directory.Delete(replica, recursive: true);
        Directory.Move(copy, replica);
        return new(true, null);
    }
}

/// <summary>A process of its own, which kills itself with SIGKILL.</summary>
/// <param name="hubPath">Directory of the hub's store, which that process opens meanwhile.</param>
internal sealed class KilledReplica(string hubPath) : ICrashingReplica
{
    private const int Killed = 128 + 9;

    public async Task<LifeOutcome> LiveAsync(HubStore hub, string replica, string keyspaces, CancellationToken stop, string? point = null, int count = 1)
    {
        string[] fault = point is null ? [] : [point, count.ToString(CultureInfo.InvariantCulture)];
        hub.Dispose();
        await using var child = ChildProcess.Start("FailingReplica", "FailingReplica", [hubPath, replica, keyspaces, .. fault]);
        var code = await child.WaitAsync(stop);
        hub.Reopen();
        return code switch
        {
            Killed => new(true, null),
            0 => new(false, null),
            _ => new(false, $"It ended with {code}. {child.Output} {child.Errors}"),
        };
    }
}
