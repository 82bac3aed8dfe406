using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Runtime;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: each kind of certificate may call at the hub what the design's table says, and nothing else. Method: every method of every grain
/// interface, found by reflection, is called over a real connection, and the result is compared with a table that the product does not use.
/// </summary>
public sealed class CertificateTableTests(LimitedCluster limited) : IClassFixture<LimitedCluster>
{
    private const string Anybody = "nobody reader operator backup ap", Operators = "operator ap", None = "";

    /// <summary>Who may call. After a bar: who may with <c>OnBehalf</c> of a principal that has all rights. Data calls are for <c>flags</c>.</summary>
    private static readonly Dictionary<string, string> Table = new (string Callers, string Methods)[]
    {
        (Anybody, "IClusterGrain.Ping IClusterGrain.Health ILogSourceGrain.Describe ILogHeadGrain.After IAccessGrain.Wait IAccessGrain.Read IOverviewGrain.Wanted"),

        // A report for another region is dropped. Without a session of their own, the others answer that it is lost.
        (Anybody, "IOverviewGrain.Report ILogSourceGrain.Next ISnapshotSourceGrain.Next ISnapshotSourceGrain.Close"),
        (Operators, "IClusterGrain.Status IOverviewGrain.Look IOverviewGrain.LookAtNodes IRosterGrain.List IHubGrain.Members IHubGrain.Progress"),
        (Operators, "INodeGrain.Status INodeGrain.Trend INodeGrain.Pin INodeGrain.StateHash INodeGrain.StubHash INodeGrain.PollHash"),
        (Operators, "IReadersGrain.Of IReadersGrain.OfRings IReadersGrain.Operations"),
        (Operators, "IReplicationGrain.Status IIdentityGrain.FindIssuer IIdentityGrain.Match IIdentityGrain.Describe"),
        ("ap", "IRosterGrain.Exchange"),
        ("reader ap|reader ap", "IShardGrain.GetMany IKeyspaceGrain.Scan IKeyspaceGrain.Watch IKeyspaceGrain.History"),
        ("reader operator ap|reader operator ap", "ICatalogGrain.Resolve"),
        ("reader operator backup ap|operator ap", "ICatalogGrain.List"),
        ("reader operator backup ap|ap", "ISummaryGrain.List"),
        ("ap|ap", "ICatalogGrain.Audit"),
        ("reader", "IReportGrain.Take"),
        ("reader backup ap", "ILogSourceGrain.Open ISnapshotSourceGrain.Open"),
        (None + "|", "IShardGrain.CommitMany ICatalogGrain.CommitMany ICommitGrain.CommitMany IAdminGrain.Call"),
        (None, "IHubGrain.Remove IHubGrain.Repair IHubGrain.Invite IHubGrain.Transfer IHubGrain.Upgrade IHubGrain.JoinAs IHubGrain.Move"),
        (None, "IHubGrain.DismissRestore IHubGrain.CorrectTime IPeerGrain.Open IShardStoreGrain.Fetch"),
        (None, "IReplicationGrain.Pause IReplicationGrain.Resume IReplicationGrain.Pin IReplicationGrain.Unpin"),
    }.SelectMany(row => row.Methods.Split(' ').Select(method => (method, row.Callers))).ToDictionary();

    private readonly Commands _commands = new(new(TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds()));

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private NodeStatus Hub => limited.Cluster["hub"].Status;

    [Theory]
    [InlineData("nobody")]
    [InlineData("reader")]
    [InlineData("operator")]
    [InlineData("backup")]
    [InlineData("ap")]
    public async Task A_certificate_may_call_what_the_table_says(string caller)
    {
        await using var link = limited.Link(caller, "hub");
        var grains = (await link.ConnectAsync(Eventually.Deadline, Stop)).Grains;
        var methods = new[] { typeof(IShardGrain), typeof(IHubGrain) }.SelectMany(type => type.Assembly.GetTypes())
            .Where(type => type.IsInterface && type.IsAssignableTo(typeof(IGrain)))
            .SelectMany(type => type.GetMethods()).Where(method => !method.IsStatic).ToList();
        Assert.Equal(Table.Keys.Order(), methods.Select(NameOf).Order());
        var wrong = await Task.WhenAll(methods.SelectMany(method => Table[NameOf(method)].Split('|').Select(async (callers, column) =>
        {
            var refusal = await CallAsync(grains, method, caller, column == 0 ? null : "root");
            return callers.Split(' ').Contains(caller) == (refusal is null) ? null : $"{NameOf(method)}, column {column}: {refusal ?? "permitted"}";
        })));
        Assert.Equal("", string.Join('\n', wrong.OfType<string>()));
    }

    [Fact]
    public async Task A_call_of_any_grain_of_Orleans_ends_the_connection()
    {
        var manifest = ((IClusterManifestProvider)limited.Cluster["hub"].Services.GetService(typeof(IClusterManifestProvider))!).LocalGrainManifest;
        var others = manifest.Grains.Keys.Where(type => !type.ToString()!.StartsWith("qs.", StringComparison.Ordinal)).ToList();
        Assert.NotEmpty(others);
        foreach (var type in others)
        {
            await using var link = limited.Link("operator", "hub");
            var session = await link.ConnectAsync(Eventually.Deadline, Stop);
            session.Grains.GetGrain<IManagementGrain>(GrainId.Create(type, GrainIdKeyExtensions.CreateIntegerKey(0))).GetHosts().Ignore();
            await Eventually.TrueAsync(() => session.Lost.IsCancellationRequested, $"the end of a connection that called {type}", Stop);
        }

        Assert.True(limited.Log.Has("a call is for another target"));
    }

    [Fact]
    public async Task Only_a_tier_reports_for_other_regions()
    {
        await using var link = limited.Link("ap", "hub");
        var overview = (await link.ConnectAsync(Eventually.Deadline, Stop)).Grains.GetGrain<IOverviewGrain>(0);
        RegionOverview? us = null;
        await Eventually.TrueAsync(
            async () => (us = Array.Find((await overview.Look()).Regions, one => one is { Region.Value: "us", Lag: not null })) is not null, "a report of us", Stop);
        foreach (var regions in new[] { "ap below", "beside" })
        {
            await overview.Report(new(NodeId.Parse("ap"), Hub.Node, Hub.Cluster, [.. regions.Split(' ').Select(name => us! with { Region = RegionName.Parse(name) })]));
        }

        Assert.Equal(["ap", "eu", "us"], (await overview.Look()).Regions.Select(one => one.Region.Value).Order());
    }

    private static string NameOf(MethodInfo method) => $"{method.DeclaringType!.Name}.{method.Name}";

    /// <summary>The refusal; null if the call got past the rights, whatever the grain then thought of its arguments.</summary>
    private async Task<string?> CallAsync(IGrainFactory grains, MethodInfo method, string caller, string? onBehalf)
    {
        var type = method.DeclaringType!;
        var grain = type.IsAssignableTo(typeof(IGrainWithStringKey)) ? grains.GetGrain(type, type == typeof(IShardStoreGrain) ? $"{limited.Flags}/0/hub" : "hub")
            : grains.GetGrain(type, type == typeof(IShardGrain) ? new ShardId(limited.Flags, 0).ToGrainKey() : type == typeof(IKeyspaceGrain) ? limited.Flags.Value : 0);
        try
        {
            var call = method.Invoke(grain, Array.ConvertAll(method.GetParameters(), parameter => ValueOf(parameter, NodeId.Parse(caller), onBehalf)))!;
            var task = call as Task ?? (Task)call.GetType().GetMethod("AsTask")!.Invoke(call, null)!;
            await task;
            return task.GetType().GetProperty("Result")?.GetValue(task) switch
            {
                IReadAnswer { Status: ReadStatus.Denied or ReadStatus.KeyspaceNotFound } read => $"{read.Status}",
                SummaryAnswer { Status: ReadStatus.Denied } => "denied",
                CommitManyAnswer { Outcomes: [{ Kind: CommitKind.Denied or CommitKind.KeyspaceNotFound } outcome] } => $"{outcome.Kind}",
                PeerAnswer peer => peer.Problem,
                string problem when type == typeof(IReportGrain) => problem,
                _ => null,
            };
        }
        catch (Exception e) when (e is UnauthorizedAccessException or QuicksilverException { Code: QuicksilverErrorCode.AccessDenied })
        {
            return e.Message;
        }
        catch (Exception e) when (type == typeof(IShardStoreGrain))
        {
            // The hub has no such grain. EdgeTests calls that of a region.
            return e.Message;
        }
        catch (Exception e) when (e is not (TimeoutException or OrleansException or TargetInvocationException))
        {
            return null;
        }
    }

    private object? ValueOf(ParameterInfo parameter, NodeId caller, string? onBehalf)
    {
        var read = new ReadRequirement(ReadConsistency.Eventual, default, default, true) { OnBehalf = onBehalf };
        var (region, type) = (RegionName.Parse("ap"), parameter.ParameterType);
        var command = parameter.Member.DeclaringType == typeof(ICatalogGrain) ? _commands.Create("planted") : _commands.Put(limited.Flags, "planted", "x");
        var cursor = new WatchCursor(Hub.Cluster, limited.Flags, Hub.Position);
        object[] samples =
        [
            read, KeyspaceName.Parse("flags"), NodeId.Parse("hub"), "text", Hub.Cluster, new CallerIdentity("root", CredentialId.Certificate, null),
            new GetManyRequest(read, ReadBlocks.PackKeys([Key.From("k")])), Blank<ScanRequest>() with { Requirement = read, Limit = 1 },
            Blank<WatchRequest>() with { Requirement = read, MaxBytes = 1_000 },
            Blank<HistoryRequest>() with { Requirement = read, Key = new("k"u8.ToArray()), Limit = 1 },
            Blank<ListKeyspacesRequest>() with { Requirement = read, Limit = 1 }, Blank<AuditRequest>() with { Requirement = read, Limit = 1 },
            new CommitManyRequest(CommandBatch.Pack([command])) { OnBehalf = onBehalf }, Blank<ReaderReport>() with { Id = "one", Name = "shop", Application = "", Cursor = cursor },
            new OpenPullRequest(caller, region, "", default, default, default, Keyspaces: ["flags"]), new OpenSnapshotRequest(caller, region, default, ["flags"]),
            new RegionReport(caller, NodeId.Parse("elsewhere"), default, [Blank<RegionOverview>() with { Region = region }]), Array.Empty<RosterEntry>(),
            new PeerRequest(caller, Hub.Node, default, default), new AdminCall("", "qs.IHub/Upgrade", "0", []),
        ];
        return type == typeof(CallerIdentity) && onBehalf is null && parameter.Member.DeclaringType == typeof(IAdminGrain) ? null
            : Array.Find(samples, sample => sample.GetType() == type) ?? (type.IsArray ? null : RuntimeHelpers.GetUninitializedObject(Nullable.GetUnderlyingType(type) ?? type));
    }

    private static T Blank<T>() => (T)RuntimeHelpers.GetUninitializedObject(typeof(T));
}
