using System.Text.Json.Nodes;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>The commands of <c>qs</c> that people have in scripts, one after the other, with what a script sees of them: exit code and output.</summary>
internal static class QsTour
{
    /// <summary>Exit code of <c>qs</c> where no node answered in time.</summary>
    public const int NotReached = 6;

    /// <param name="start">Starts <c>qs</c> with these arguments, against one node.</param>
    /// <param name="keyspace">One that is there.</param>
    /// <param name="nodes">How many nodes there are.</param>
    public static async Task WorksAsync(Func<string[], ChildProcess> start, string keyspace, int nodes, CancellationToken stop)
    {
        await using var watch = start(["watch", keyspace, "--progress", "--limit", "1", "--json", "--timeout", "60"]);
        await watch.WaitForOutputAsync("{", stop);
        await RunAsync(0, "put", keyspace, "checkout", "on", "--json");
        await RunAsync(4, "put", keyspace, "checkout", "off", "--if-absent");
        Assert.Equal("on", (await RunAsync(0, "get", keyspace, "checkout", "--raw")).Trim());
        Assert.Contains(Lines(await RunAsync(0, "scan", keyspace, "--json")), row => row["key"]!.GetValue<string>() == "checkout");
        Assert.Equal(0, await watch.WaitAsync(stop));
        Assert.Contains(Lines(watch.Output), change => change["key"]?.GetValue<string>() == "checkout");
        Assert.Equal(nodes, Lines(await RunAsync(0, "verify", "--json")).Count(node => node["verdict"]!.GetValue<string>() == "equal"));

        async Task<string> RunAsync(int code, params string[] args)
        {
            for (var tries = 1; ; tries++)
            {
                // As much time as elsewhere: on a busy machine the process takes seconds before it asks anybody.
                await using var qs = start([.. args, "--timeout", "60"]);
                var ended = await qs.WaitAsync(stop);

                // The released one gives a node 5 s to be compared, whatever it is told.
                if (ended == NotReached && args[0] == "verify" && tries < 5)
                {
                    continue;
                }

                Assert.True(ended == code, $"qs {string.Join(' ', args)} ended with {ended}, not {code}: {qs.Output}{qs.Errors}");
                return qs.Output;
            }
        }
    }

    public static IEnumerable<JsonNode> Lines(string output) =>
        output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(line => JsonNode.Parse(line)!);
}
