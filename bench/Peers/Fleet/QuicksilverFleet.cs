using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Local;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Peers.Fleet;

/// <summary>A secured hub of three with default settings, and live tables.</summary>
internal sealed class QuicksilverFleet(FleetOptions options, bool atGateway, TimeProvider time) : IFleetServers
{
    private const string Principal = "reader";

    private readonly Dictionary<string, MemoryGroup> _groups = [];
    private LocalCluster? _cluster;
    private ClusterNode? _leader;
    private QuicksilverClient? _writer;

    public int Node => Follower.Pid;

    public IReadOnlyList<int> Processes => [.. _cluster!.Layout.Nodes.Select(node => node.Pid)];

    private ClusterNode Follower => _cluster!.Layout.Nodes.First(node => node.Node != _leader!.Node);

    public async Task<ReaderAccess> StartAsync(string directory, CancellationToken stop)
    {
        _cluster = LocalCluster.Create(
            new() { Hubs = 3, Regions = [], Data = directory, BasePort = 21_000, Executable = options.Build.Node, Tls = true }, time);
        foreach (var hub in _cluster.Hubs)
        {
            if (options.MemoryMiB is { } limit)
            {
                _groups[hub] = MemoryGroup.Create(hub, (long)limit << 20);
            }

            _cluster.Start(hub, _groups.GetValueOrDefault(hub)?.Under ?? []);
        }

        await _cluster.ReadyAsync(_cluster.Hubs, TimeSpan.FromSeconds(60), stop);
        _leader = _cluster[await LeaderAsync(stop) ?? throw new InvalidOperationException("The hub has no leader.")];
        _writer = Administer(_leader);
        await _writer.Catalog.CreateAsync(FleetRows.List, cancellation: stop);
        var access = await AddPrincipalAsync(stop);
        foreach (var rows in FleetRows.Initial(options.Keys).Chunk(Sizes.PutsOfTransaction))
        {
            await _writer.Keyspace(FleetRows.List).CommitAsync([], [.. rows.Select(row => Mutation.Put(row.Key, row.Value))], cancellation: stop);
        }

        // A read in the writer's session waits until the node has all writes.
        await using var reader = Administer(Follower);
        reader.Session = _writer.Session;
        await reader.Keyspace(FleetRows.List).GetAsync("any", cancellation: stop);
        return access;
    }

    private QuicksilverClient Administer(ClusterNode node) =>
        new(new() { Gateways = { node.Gateway }, Certificate = _cluster!.Administrator }, time, NullLoggerFactory.Instance);

    private async Task<ReaderAccess> AddPrincipalAsync(CancellationToken stop)
    {
        var key = await QsAsync(["access", "add", Principal, "--read", FleetRows.List], stop);
        if (atGateway)
        {
            await QsAsync(["access", "certificates", "limited"], stop);
            CertificateAuthority.Open(_cluster!.Certificates, time).IssueApplication(Principal, CertificateAuthority.DefaultLife).Dispose();
            return new(Follower.Gateway, Path.Combine(_cluster.Certificates, $"{Principal}.pem"));
        }

        var file = Path.Combine(_cluster!.Data, $"{Principal}.key");
        await File.WriteAllTextAsync(file, key, stop);
        return new(Follower.Http, file);
    }

    private async Task<string> QsAsync(string[] arguments, CancellationToken stop)
    {
        string[] target = ["--gateway", _leader!.Gateway, "--certificate", _cluster!.Administrator];
        return (await Programs.RunAsync(options.Build.Qs, [.. arguments, .. target], stop)).Output;
    }

    public async Task PutAsync(string key, string value, CancellationToken stop) =>
        await _writer!.Keyspace(FleetRows.List).PutAsync(key, value, cancellation: stop);

    public async Task<bool> HasSameLeaderAsync(CancellationToken stop) => await LeaderAsync(stop) == _leader!.Node;

    private async Task<string?> LeaderAsync(CancellationToken stop)
    {
        var inspector = new ClusterInspector([.. _cluster!.Layout.Nodes.Select(node => node.Gateway)], time, NullLoggerFactory.Instance)
        {
            Certificate = _cluster.Administrator,
        };
        return (await inspector.StatusAsync(stop)).Nodes.FirstOrDefault(node => node.RaftRole == Quicksilver.Client.RaftRole.Leader)?.Node.Value;
    }

    public async ValueTask DisposeAsync()
    {
        await (_writer?.DisposeAsync() ?? ValueTask.CompletedTask);
        foreach (var hub in _cluster?.Hubs ?? [])
        {
            if (!_cluster!.IsRunning(hub))
            {
                var how = _groups.GetValueOrDefault(hub)?.Kills > 0 ? "was killed at its memory limit" : "has ended";
                await Console.Error.WriteLineAsync($"{hub} {how}. Its log ends with:\n{_cluster.LogEnd(hub)}");
            }

            await _cluster.KillAsync(hub, CancellationToken.None);
        }

        foreach (var group in _groups.Values)
        {
            await RemoveAsync(group);
        }
    }

    private async Task RemoveAsync(MemoryGroup group)
    {
        for (var attempts = 0; ; attempts++)
        {
            try
            {
                group.Dispose();
                return;
            }
            catch (IOException) when (attempts < 100)
            {
                // A killed process stays in its group until its memory is released.
                await Task.Delay(TimeSpan.FromMilliseconds(50), time);
            }
        }
    }

    public static Task<Func<IReadOnlyDictionary<string, string>>> OpenOverHttpAsync(ReaderAccess access, int number, Action<string> onChange) =>
        OpenAsync(new() { Gateways = { access.Address }, Credentials = access.Credentials }, access, number, onChange);

    public static Task<Func<IReadOnlyDictionary<string, string>>> OpenAtGatewayAsync(ReaderAccess access, int number, Action<string> onChange) =>
        OpenAsync(new() { Gateways = { access.Address }, Certificate = access.Credentials }, access, number, onChange);

    private static async Task<Func<IReadOnlyDictionary<string, string>>> OpenAsync(
        QuicksilverClientOptions options, ReaderAccess access, int number, Action<string> onChange)
    {
        options.InstanceName = $"Fleet@reader-{number}";
        var client = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
        var table = await client.Keyspace(FleetRows.List)
            .OpenTableAsync<string>(access.StartTimeout is { } limit ? new() { StartTimeout = limit } : null);
        table.OnChange(change =>
        {
            foreach (var key in change.Keys)
            {
                onChange(key);
            }
        });
        return () => table.Current;
    }
}
