using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: a node makes a grain call for a principal only with the right to it, whatever its client does. Method: calls that are generated
/// from the contracts, at the HTTP port of a secured node. The rights are stated here again, so that a change of the table is noticed.
/// </summary>
public sealed class AdminCallTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>, IAsyncDisposable
{
    private static readonly Dictionary<string, AdminOperation[]> s_permitted = new()
    {
        ["--evaluate none"] = [],
        ["--read * --write * --manage * --audit"] = [],
        ["--operate"] = [AdminOperation.SeeCluster],
        ["--access"] = [AdminOperation.SteerCluster],
        ["--maintain"] = [AdminOperation.SeeCluster, AdminOperation.SteerCluster, AdminOperation.ChangeCluster],
        ["--backup"] = [AdminOperation.TakeBackup],
    };

    private static int s_principals;

    private readonly List<AdminRelay> _relays = [];
    private readonly string _name = $"p{Interlocked.Increment(ref s_principals)}";

    public static TheoryData<string> Rights => [.. s_permitted.Keys];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public void Every_method_that_can_be_called_from_outside_declares_its_operation()
    {
        var methods = new[] { typeof(IShardGrain), typeof(IHubGrain) }.SelectMany(type => type.Assembly.GetTypes())
            .Where(type => type.IsInterface && type.IsAssignableTo(typeof(IExternalContract))).SelectMany(type => type.GetMethods());
        Assert.Empty(methods.Select(AdminMethod.NameOf).Except(AdminMethods.All.Select(method => method.Name)));
    }

    /// <summary>Each call has too many arguments, which a node notices only after it has permitted the call.</summary>
    [Theory, MemberData(nameof(Rights))]
    public async Task Each_call_is_permitted_by_its_rights_alone_and_not_after_their_removal(string rights)
    {
        var entry = await EnterAsync(rights);
        await CheckAsync(s_permitted[rights]);
        await cluster.QsAsync($"access set {_name} --evaluate none");
        await CheckAsync([]);

        async Task CheckAsync(AdminOperation[] permitted)
        {
            foreach (var method in AdminMethods.All)
            {
                var isPermitted = method.Operation == AdminOperation.Connect || permitted.Contains(method.Operation);
                var code = await CodeOfAsync(entry.CallAsync(new("", method.Name, "eu", new Payload[9]), Stop));
                Assert.Equal(
                    (method.Name, isPermitted ? QuicksilverErrorCode.InvalidRequest : QuicksilverErrorCode.AccessDenied),
                    (method.Name, code));
            }
        }
    }

    [Fact]
    public async Task The_right_to_change_access_does_not_force_a_change_of_members()
    {
        var hub = GrainsOf(await EnterAsync("--access"), cluster.Live.Gateway("hub")).GetGrain<IHubGrain>(0);

        Assert.Equal(HubAnswerStatus.Refused, (await hub.Repair(NodeId.Parse("nobody"), force: false)).Status);
        Assert.Equal(QuicksilverErrorCode.AccessDenied, await CodeOfAsync(hub.Repair(NodeId.Parse("nobody"), force: true)));
    }

    [Fact]
    public async Task A_node_does_not_connect_to_an_address_that_only_the_caller_names()
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var grains = GrainsOf(await EnterAsync("--maintain"), $"{server.LocalEndpoint}");

        var refusal = await Assert.ThrowsAsync<QuicksilverException>(grains.GetGrain<IClusterGrain>(0).Status);

        Assert.Contains("is not a gateway that eu knows", refusal.Message, StringComparison.Ordinal);
        Assert.False(server.Pending());
    }

    [Fact]
    public async Task A_backup_can_neither_fence_the_hub_nor_use_the_name_or_session_of_a_replica()
    {
        var log = GrainsOf(await EnterAsync("--backup"), cluster.Live.Gateway("hub")).GetGrain<ILogSourceGrain>("hub");
        var hub = cluster.Live["hub"].Services.GetRequiredService<Replica.NodeContext>().Store.Progress;
        Assert.True(HistoryId.TryParse("ffffffff6b2c1d009f3a5c7e1b2d4f60", out var restored));
        var request = new OpenPullRequest(
            NodeId.Parse("backup-8de1234567890ab"), RegionName.Parse("backup"), cluster.Live.Gateway("eu"), hub.Cluster,
            hub.Position, hub.Chain);

        var opened = await log.Open(request with { Newest = restored });

        Assert.Equal(OpenPullStatus.Open, opened.Status);
        Assert.Null(cluster.Live["hub"].Status.Restore);
        Assert.Equal(PageStatus.Ok, (await log.Next(new(opened.Session, 0, default, 1_000, default), Stop)).Status);
        Assert.Equal(PageStatus.SessionLost, (await log.Next(new(opened.Session - 1, 0, default, 1_000, default), Stop)).Status);
        Assert.Equal(
            QuicksilverErrorCode.InvalidRequest, await CodeOfAsync(log.Open(request with { Child = NodeId.Parse("eu") }).AsTask()));
    }

    [Fact]
    public async Task Backups_leave_a_place_for_the_snapshot_of_a_replica()
    {
        var source = GrainsOf(await EnterAsync("--backup"), "").GetGrain<ISnapshotSourceGrain>("eu");
        Task<OpenSnapshotAnswer> OpenAsync(int i) =>
            source.Open(new(NodeId.Parse($"backup-8de1234567890a{i}"), RegionName.Parse("backup"), default)).AsTask();

        var first = await OpenAsync(1);
        var busy = await Assert.ThrowsAsync<QuicksilverException>(() => OpenAsync(2));
        Assert.Equal((QuicksilverErrorCode.Unavailable, ErrorReasons.BusyWithBackup), (busy.Code, busy.Reasons));
        Assert.Equal("BusyWithBackup", ((Grpc.Core.RpcException)busy.InnerException!).Trailers.GetValue(ReasonNames.Header));
        await source.Close(first.Session);
        Assert.Equal(SnapshotStatus.Ok, (await OpenAsync(2)).Status);
    }

    [Fact]
    public async Task A_caller_adds_nothing_to_the_roster_and_gets_no_hash_of_a_keyspace_of_its_choice()
    {
        var grains = GrainsOf(await EnterAsync("--maintain"), "");
        var (roster, node) = (grains.GetGrain<IRosterGrain>(0), grains.GetGrain<INodeGrain>("eu"));
        var added = new RosterEntry(NodeId.Parse("new"), RegionName.Parse("eu"), NodeRole.Replica, "127.0.0.1:1", "127.0.0.1:1", 1, true);

        await CodeOfAsync(roster.Exchange(cluster.Live["eu"].Status.Cluster, [added]));
        Assert.DoesNotContain(added, await roster.List());
        var pin = await node.Pin();
        Assert.Equal(
            QuicksilverErrorCode.InvalidRequest, await CodeOfAsync(node.StateHash(pin.Pin, pin.Position.Revision, ["keys"], false, Stop)));
    }

    [Fact]
    public async Task A_relayed_read_has_the_rights_of_its_caller_whatever_it_says()
    {
        await cluster.QsAsync("keyspace create secrets");
        var grains = GrainsOf(await EnterAsync("--operate"), cluster.Live.Gateway("hub"));
        var requirement = new ReadRequirement(ReadConsistency.Eventual, default, default, true);
        var found = await grains.GetGrain<ICatalogGrain>(0).Resolve(KeyspaceName.Parse("secrets"), requirement, Stop);

        var scan = await grains.GetGrain<IKeyspaceGrain>(found.Keyspace!.Id.Value)
            .Scan(new(requirement, default, default, default, 10, default), Stop);

        Assert.Equal(ReadStatus.Denied, scan.Status);
    }

    [Fact]
    public async Task The_hub_refuses_a_change_of_a_caller_whose_credential_it_does_not_have()
    {
        await EnterAsync("--maintain");
        var admin = cluster.Live["hub"].Services.GetRequiredService<IGrainFactory>().GetGrain<IAdminGrain>(0);
        var grains = RelayedGrains.Over((call, stop) => admin.Call(new(_name, "removed", null), call, stop)).Grains;

        Assert.Equal(QuicksilverErrorCode.CredentialsNeeded, await CodeOfAsync(grains.GetGrain<IHubGrain>(0).Upgrade()));
    }

    [Fact]
    public void Every_declared_type_of_argument_passes_the_check_of_its_bytes() => Assert.All(
        from method in AdminMethods.All
        where method.Operation != AdminOperation.Unspecified
        from parameter in method.Parameters
        let type = parameter.ParameterType.GetElementType() ?? parameter.ParameterType
        where type != typeof(string)
        select AdminCodec.Of(type).Write(RuntimeHelpers.GetUninitializedObject(type)),
        bytes => Assert.True(PlainFields.AreAll(bytes), Convert.ToHexString(bytes.Span)));

    [Fact]
    public void Arguments_that_name_a_type_nest_deeply_or_are_large_are_not_deserialized()
    {
        const byte Open = 0b0010_0000, Close = 0b1110_0000;
        string[] names = ["flags", "flags"];
        Assert.True(PlainFields.AreAll(AdminCodec.Of(typeof(string[])).Write(names)));
        Assert.True(PlainFields.AreAll(new(new[] { Open, Open, Close, Close })));

        Assert.False(PlainFields.AreAll(AdminCodec.Of(typeof(object)).Write(names)));
        Assert.False(PlainFields.AreAll(new(Enumerable.Repeat(Open, 100).Concat(Enumerable.Repeat(Close, 100)).ToArray())));
        Assert.False(PlainFields.AreAll(AdminCodec.Of(typeof(string)).Write(new string('a', 1 << 20))));
    }

    private static async Task<QuicksilverErrorCode> CodeOfAsync(Task call) =>
        (await Assert.ThrowsAsync<QuicksilverException>(() => call)).Code;

    private static IGrainFactory GrainsOf(AdminEntry entry, string gateway) =>
        RelayedGrains.Over((call, stop) => entry.CallAsync(call with { Gateway = gateway }, stop)).Grains;

    /// <summary>At the region's node. Waits for its link to the hub, if the rights permit to ask for that.</summary>
    private async Task<AdminEntry> EnterAsync(string rights)
    {
        await cluster.QsAsync($"access trust {_name} --issuer idp --claim sub={_name}");
        await cluster.QsAsync($"access grant {_name} {rights}");
        var file = cluster.Save(cluster.Issuer.Sign(_name));
        var options = new QuicksilverClientOptions { TokenFile = file, Authorities = cluster.Authorities };
        var (port, time) = ($"127.0.0.1:{cluster.Live.HttpPort("eu")}", TimeProvider.System);
        _relays.Add(new([port], () => ClientTokens.Open(options, time, NullLoggerFactory.Instance)!, time));
        var entry = await _relays[^1].EnterAsync(port, Eventually.Deadline, Stop);
        if (s_permitted[rights] is [var operation, ..])
        {
            var hub = new Api.AdminProtocol.ReachRequest { Operation = (uint)operation, Gateway = cluster.Live.Gateway("hub") };
            await Eventually.TrueAsync(async () => (await entry.ReachAsync(hub, Stop)).Node == "hub", "the link to the hub", Stop);

            // The qs of the last release calls only the grains that are listed.
            Assert.True((await entry.ReachAsync(hub, Stop)).Grains["qs.overview"]);
        }

        return entry;
    }

    public ValueTask DisposeAsync() => new(Task.WhenAll(_relays.Select(relay => relay.DisposeAsync().AsTask())));
}
