using System.Text.Json.Nodes;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Templates;

/// <summary>What an operator does with one keyspace. It runs <c>qs</c> in this process, because it polls many keyspaces.</summary>
internal sealed class StagedKeyspace(Installation installation, string name)
{
    private static readonly TimeSpan s_poll = TimeSpan.FromSeconds(10);

    /// <summary>This is more than two rings take if both extend their bake.</summary>
    private static readonly TimeSpan s_longestRollout = TimeSpan.FromMinutes(8);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async Task CreateAsync(IEnumerable<(string Key, string Value)> rows, bool isStrict)
    {
        await installation.PutAsync(name);
        foreach (var (key, value) in rows)
        {
            await installation.PutAsync($"{name}/{key}", value);
        }

        await QsAsync(["rollout", "set", name, "--ring", "eu", "--ring", "us", "--bake", "60s", .. isStrict ? [] : (string[])["--strict", "false"]]);
    }

    /// <summary>Writes a row and follows its rollout. One that waits for a person, or for too long, is aborted.</summary>
    public async Task<Outcome> ChangeAsync((string Key, string Value) row)
    {
        var (before, began) = (await ReadVersionInSecondRingAsync(row.Key), TimeProvider.System.GetTimestamp());
        await QsAsync("put", $"{name}.next", row.Key, row.Value);
        var waiting = RunAsync("rollout", "wait", name, "--json");
        while (true)
        {
            await Task.WhenAny(waiting, Task.Delay(s_poll, Stop));
            Stop.ThrowIfCancellationRequested();
            var (hasEnded, duration) = (waiting.IsCompleted, TimeProvider.System.GetElapsedTime(began));
            var state = JsonNode.Parse(await QsAsync("rollout", "status", name, "--json"))!;
            var result = state switch
            {
                _ when hasEnded => ResultOf(await waiting, state),
                _ when $"{state["waiting"]}".StartsWith("a decision", StringComparison.Ordinal) => Outcome.WaitsForPerson,
                _ when duration > s_longestRollout => Outcome.NoResult,
                _ => null,
            };
            if (result is null)
            {
                continue;
            }

            var doubts = state["doubts"]?.AsArray().Select(doubt => $"{doubt!["kind"]}").Distinct() ?? [];
            var hasLeft = await ReadVersionInSecondRingAsync(row.Key) != before;
            var outcome = new Outcome(result, [.. doubts], hasLeft, duration, await QsAsync("rollout", "status", name));
            await (hasEnded ? Task.CompletedTask : Task.WhenAll(QsAsync("rollout", "abort", name), waiting));
            return outcome;
        }
    }

    /// <summary>A change that has passed is reverted as in an incident, without its rings.</summary>
    public async Task RevertAsync((string Key, string Value) row, Outcome change)
    {
        await QsAsync(["put", $"{name}.next", row.Key, row.Value, .. change.HasArrived ? ["--now"] : (string[])[]]);

        // An abort holds the keyspace until an operator resumes it.
        if (change.Result is Outcome.WaitsForPerson or Outcome.NoResult)
        {
            await RunAsync("rollout", "resume", name);
        }

        await QsAsync("rollout", "wait", name);
    }

    /// <summary>The exit code must agree with the result.</summary>
    private static string ResultOf(QsRun wait, JsonNode state) => (wait.ExitCode, (string?)state["result"]) switch
    {
        (4, Outcome.TakenBack) => Outcome.TakenBack,
        (0, ("passed" or "passedWithDoubts") and var passed) => passed,
        var (code, result) => $"exit code {code} with the result '{result}'",
    };

    private async Task<string> ReadVersionInSecondRingAsync(string key)
    {
        using var http = new HttpClient { BaseAddress = installation.Http };
        using var response = await http.GetAsync($"/v1/{name}.ring2/{key}", Stop);
        return response.EnsureSuccessStatusCode().Headers.ETag!.Tag;
    }

    private async Task<string> QsAsync(params string[] args)
    {
        var run = await RunAsync(args);
        Assert.True(run.ExitCode == 0, $"qs {string.Join(' ', args)} ended with {run.ExitCode}: {run.Errors}");
        return run.Output;
    }

    private Task<QsRun> RunAsync(params string[] args) => QsRun.StartAsync([.. args, "--gateway", installation.Gateway, "--timeout", "60"]);
}
