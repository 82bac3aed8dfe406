using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;
using Host = Quicksilver.Testing.Hosts.Host;

namespace Quicksilver.Hosts;

/// <summary>
/// One node of a region of three gets into trouble, and at once a key is written at the hub. The figure is the time from the
/// acknowledgement to the last of six applications, which have the ordered pairs of the nodes as their endpoints.
/// </summary>
internal sealed class KillSwitch(HostCluster cluster, bool hasSecondNode, CancellationToken stop)
{
    public static readonly string[] Nodes = ["hub-0", "eu-0", "eu-1", "eu-2"];

    private const long DiskBytes = 512L << 20;

    private static readonly TimeSpan s_limit = TimeSpan.FromSeconds(40);

    /// <summary>For the second connections, which open a moment after the first.</summary>
    private static readonly TimeSpan s_rest = TimeSpan.FromSeconds(2);

    private int _writes;

    public async Task<Figures> MeasureAsync(int rounds)
    {
        foreach (var node in cluster.Replicas)
        {
            await cluster.LimitDiskAsync(node, DiskBytes, stop);
        }

        await cluster.StartAsync(stop);
        var figures = new Figures();
        foreach (var (role, node) in new[] { ("third node", "eu-2"), ("successor", "eu-1"), ("relay", "eu-0") })
        {
            foreach (var trouble in (string[])["silent", "paused", "low on disk", "cut off", "stopped"])
            {
                for (var round = 0; round < rounds; round++)
                {
                    figures.Add($"{role} {trouble}", await MeasureAsync(cluster[node], trouble));
                }
            }
        }

        return figures;
    }

    private async Task<TimeSpan> MeasureAsync(Host node, string trouble)
    {
        await SettleAsync();
        List<ConfigurationRoot> applications =
            [.. from one in cluster.Replicas from other in cluster.Replicas where one != other select StartApplication(one, other)];
        await WriteAsync(applications);
        await Task.Delay(s_rest, TimeProvider.System, stop);

        var heal = await InjectAsync(node, trouble);
        var time = await WriteAsync(applications);
        await heal();
        Parallel.ForEach(applications, application => application.Dispose());
        return time;
    }

    private ConfigurationRoot StartApplication(Host one, Host other) => (ConfigurationRoot)new ConfigurationBuilder()
        .AddQuicksilverConfiguration(HostCluster.Keyspace, options => (options.ConnectionString, options.SecondNode) =
            ($"Endpoint=https://{one.Http},https://{other.Http};Credentials={cluster.Credentials}", hasSecondNode))
        .Build();

    private async Task<TimeSpan> WriteAsync(List<ConfigurationRoot> applications)
    {
        var value = $"{++_writes}";
        var answer = await cluster.Http.PutAsync(cluster.Hubs[0], $"/v1/{HostCluster.Keyspace}/switch", value, Caller.Deadline);
        var acknowledged = answer.IsOk ? TimeProvider.System.GetTimestamp() : throw new InvalidOperationException($"{answer}");
        while (applications.Exists(application => application["switch"] != value) && TimeProvider.System.GetElapsedTime(acknowledged) < s_limit)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(2), TimeProvider.System, stop);
        }

        return TimeProvider.System.GetElapsedTime(acknowledged);
    }

    /// <summary>Returns what ends the trouble.</summary>
    private async Task<Func<Task>> InjectAsync(Host node, string trouble)
    {
        switch (trouble)
        {
            case "silent":
                node.Service.Pause();
                return () => Task.Run(node.Service.Resume);
            case "paused":
                (await cluster.QsAsync([node], ["replication", "pause", "--node", node.Name], stop)).Success();
                return () => cluster.QsAsync([node], ["replication", "resume", "--node", node.Name], stop);
            case "low on disk":
                var filler = Path.Combine(node.Data, "filler");
                await File.WriteAllBytesAsync(filler, new byte[new DriveInfo(node.Data).AvailableFreeSpace - (20 << 20)], stop);
                await Eventually.TrueAsync(async () => !(await cluster.ReadinessAsync(node)).IsOk, $"{node} to notice its disk", stop);

                // A request for a page is still in flight, and would get the next write.
                await cluster.Http.PutAsync(cluster.Hubs[0], $"/v1/{HostCluster.Keyspace}/other", "v", Caller.Deadline);
                return () => Task.Run(() => File.Delete(filler));
            case "cut off":
                await cluster.Network.CutAsync([node.Place], [cluster[node.Name == "eu-0" ? "hub-0" : "eu-0"].Place], stop);
                return () => cluster.Network.HealAsync(stop);
            default:
                await node.Service.KillAsync();
                return () => Task.Run(node.Service.Start);
        }
    }

    /// <summary>Until eu-0 is the relay again. A node that has left it is restarted, because it would stay away for up to minutes.</summary>
    private async Task SettleAsync()
    {
        await cluster.ReadyAsync(cluster.Nodes, stop);
        foreach (var node in cluster.Replicas)
        {
            var source = $"source=\"{(node.Name == "eu-0" ? "hub-0" : "eu-0")}\"";
            async Task<bool> IsSettledAsync() => (await cluster.Http.GetAsync(node, "/metrics", Caller.Deadline)).Body.Contains(source, StringComparison.Ordinal);
            if (!await IsSettledAsync())
            {
                await node.Service.KillAsync();
                node.Service.Start();
                await Eventually.TrueAsync(IsSettledAsync, $"{node} to have {source}", stop, TimeSpan.FromMinutes(2));
            }
        }

        await cluster.ReadyAsync(cluster.Nodes, stop);
    }
}
