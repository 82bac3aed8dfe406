using System.Globalization;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>Nodes are in sync if each is ready, gets a write acknowledged, and has the writes of all the others in its own data.</summary>
internal static class Convergence
{
    private const string Root = $"/v1/{HostCluster.Keyspace}";

    public static async Task WaitAsync(HostRun run, IReadOnlyList<Host> nodes)
    {
        var http = run.Cluster.Http;
        string? obstacle = null;
        await Poll.UntilAsync(
            async () =>
            {
                run.CheckExits();
                return (obstacle = await FindObstacleAsync()) is null;
            },
            $"{string.Join(", ", nodes)} to be in sync", Limits.GiveUp, () => obstacle, run.Stop);

        async Task<string?> FindObstacleAsync()
        {
            var mark = TimeProvider.System.GetTimestamp().ToString(CultureInfo.InvariantCulture);
            if ((await FindFailureAsync("is not ready", run.Cluster.ReadinessAsync, answer => answer.IsOk)
                ?? await FindFailureAsync(
                    "takes no write", node => http.PutAsync(node, $"{Root}/sync/{node}", mark, Limits.Call), a => a.IsOk))
                is { } failure)
            {
                return failure;
            }

            var written = TimeProvider.System.GetTimestamp();
            string? lagging = null;
            await Poll.UntilAsync(
                async () =>
                {
                    lagging = await FindFailureAsync(
                        "lags", node => http.GetAsync(node, $"{Root}?prefix=sync/&consistency=eventual", Limits.Call),
                        answer => answer.IsOk && answer.Body.Split($"\"{mark}\"").Length - 1 == nodes.Count);
                    return lagging is null || TimeProvider.System.GetElapsedTime(written) > Limits.Call;
                },
                "the marks", Limits.GiveUp, () => lagging, run.Stop);
            return lagging;
        }

        async Task<string?> FindFailureAsync(string what, Func<Host, Task<HostAnswer>> ask, Func<HostAnswer, bool> isGood) =>
            nodes.Zip(await Task.WhenAll(nodes.Select(ask))).Where(pair => !isGood(pair.Second))
                .Select(pair => $"{pair.First} {what}: {pair.Second}").FirstOrDefault();
    }
}
