using System.Globalization;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>An application that writes and reads all the time (<c>tests/SteadyWriter</c>), and what it has said of its calls.</summary>
internal sealed class PodWriter(string name, ChildProcess process) : IAsyncDisposable
{
    /// <summary>Longer than a call that fails, by the SDK's default, and than all nodes take to start.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    /// <param name="Took">Milliseconds.</param>
    private sealed record Call(string At, string Kind, string Key, int Took, string Ended)
    {
        public bool IsRight => Ended == "right";
    }

    private List<Call> Calls =>
    [
        .. process.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(' ', 5))
            .Where(words => words.Length == 5).Select(words => new Call(words[0], words[1], words[2], int.Parse(words[3], CultureInfo.InvariantCulture), words[4])),
    ];

    /// <summary>How many calls have ended so far.</summary>
    public int Count => Calls.Count;

    /// <summary>The calls after the first ones that were not right.</summary>
    public IReadOnlyList<string> FailedAfter(int first) => [.. Calls.Skip(first).Where(call => !call.IsRight).Select(call => $"{call.At} {name}: {call.Kind} {call.Key} after {call.Took} ms: {call.Ended}")];

    /// <summary>Milliseconds of the longest call after the first ones.</summary>
    public int LongestAfter(int first) => Calls.Skip(first).Max(call => call.Took);

    /// <summary>Waits until more writes were acknowledged.</summary>
    public Task ProgressAsync(int writes, CancellationToken stop)
    {
        var before = Written();
        return Eventually.TrueAsync(
            () => Written() >= before + writes || (process.HasExited ? throw new InvalidOperationException($"{name} has ended: {process.Errors}") : false),
            $"{writes} more writes by {name}", stop, Limit, () => Calls.LastOrDefault());

        int Written() => Calls.Count(call => call is { Kind: "put", IsRight: true });
    }

    /// <summary>Ends it, and returns what its acknowledged writes have put.</summary>
    public async Task<IReadOnlyCollection<string>> StopAsync(CancellationToken stop)
    {
        process.Input.Close();
        Assert.True(await process.WaitAsync(stop) == 0, process.Errors);
        return [.. Calls.Where(call => call is { Kind: "put", IsRight: true }).Select(call => call.Key)];
    }

    public ValueTask DisposeAsync() => process.DisposeAsync();
}
