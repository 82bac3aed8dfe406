using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: the rules change the arguments and answers of a limited caller as the design says, and change nothing in the mode log. Method:
/// each call passes the real gate, and the test looks at what its grain gets.
/// </summary>
[Trait(Tier.Name, Tier.Quick)]
[SuppressMessage("Reliability", "CA2012", Justification = "The calls are expressions that name a method. They never run.")]
[SuppressMessage("Usage", "xUnit1051", Justification = "The calls are expressions that name a method. They never run.")]
public sealed class RewrittenCallTests
{
    private static readonly ReadRequirement s_read = new(ReadConsistency.Eventual, default, default, true) { Credential = "forged" };

    [Theory]
    [InlineData("limited", "shop", null)]
    [InlineData("log", null, "forged")]
    public async Task An_application_reads_as_its_principal(string mode, string? principal, string? credential)
    {
        await using var bench = new GateBench(mode);
        bench.Allow("shop", AccessRight.Read);
        object[] samples =
        [
            s_read, KeyspaceName.Parse("flags"), new GetManyRequest(s_read, ReadBlocks.PackKeys([Key.From("k")])), Blank<SummaryRequest>(),
            Blank<ScanRequest>() with { Requirement = s_read }, Blank<WatchRequest>() with { Requirement = s_read },
            Blank<HistoryRequest>() with { Requirement = s_read }, Blank<ListKeyspacesRequest>() with { Requirement = s_read },
            Blank<AuditRequest>() with { Requirement = s_read }, CancellationToken.None,
        ];
        Type[] grains = [typeof(IShardGrain), typeof(IKeyspaceGrain), typeof(ICatalogGrain), typeof(ISummaryGrain)];
        foreach (var method in grains.SelectMany(grain => grain.GetMethods())
            .Where(method => method.Name != nameof(IShardGrain.CommitMany)))
        {
            object[] sent = [.. method.GetParameters().Select(parameter => samples.Single(parameter.ParameterType.IsInstanceOfType))];
            var call = await bench.CallAsync("shop", method, sent, () => new SummaryAnswer(ReadStatus.Ok, [], null, false, null));
            var read = call.Passed!.Select(one => one!.GetType().GetProperty("Requirement")?.GetValue(one) ?? one).OfType<ReadRequirement>()
                .Single();
            Assert.Equal((method.Name, principal, credential), (method.Name, read.OnBehalf, read.Credential));
        }
    }

    [Theory]
    [InlineData("limited", "cert:tool", "tool")]
    [InlineData("log", "somebody", "")]
    public async Task An_application_steers_and_asks_under_its_own_name(string mode, string by, string described)
    {
        await using var bench = new GateBench(mode);
        bench.Allow("tool", AccessRight.Maintain);
        Assert.Equal(by, (await bench.CallAsync<IReplicationGrain>("tool", grain => grain.Pause(default, "somebody"))).Passed![1]);
        Assert.Equal(
            ["a:1", TimeSpan.Zero, by],
            (await bench.CallAsync<IReplicationGrain>("tool", grain => grain.Pin("a:1", default, "somebody"))).Passed);
        var asked = await bench.CallAsync<IIdentityGrain>("tool", grain => grain.Describe(new("", "", null)));
        Assert.Equal(described, Assert.IsType<CallerIdentity>(asked.Passed![0]).Principal);

        var members = new AdminCall("", "qs.IHub/Members", "0", []);
        var relayed = await bench.CallAsync<IAdminGrain>("tool", grain => grain.Call(null, members, default));
        Assert.Equal(described, (relayed.Passed![0] as CallerIdentity)?.Principal ?? "");
    }

    [Theory]
    [InlineData("limited", false, "eu", "eu-1")]
    [InlineData("limited", true, "eu us", "eu-1 us-0")]
    [InlineData("log", false, "eu us", "eu-1 us-0 hub")]
    public async Task A_node_speaks_for_its_region_and_a_tier_for_all_regions(string mode, bool isTier, string regions, string nodes)
    {
        await using var bench = new GateBench(mode);
        bench.Allow("region.eu", isTier ? [AccessRight.Operate, AccessRight.Upstream] : [AccessRight.Operate]);
        Assert.Equal(regions, await ReportAsync("eu", "us"));
        Assert.Equal("", await ReportAsync("us", "eu"));
        Assert.Equal(!isTier, bench.Log.Has("qs access grant region.eu --upstream"));

        RosterEntry[] entries = [Entry("eu-1", "eu"), Entry("us-0", "us"), Entry("hub", "eu")];
        var exchange = await bench.CallAsync<IRosterGrain>("eu/eu-0", grain => grain.Exchange(default, entries));
        Assert.Equal(nodes, string.Join(' ', Assert.IsType<RosterEntry[]>(exchange.Passed![1]).Select(entry => entry.Node)));

        static RosterEntry Entry(string node, string region) =>
            new(NodeId.Parse(node), RegionName.Parse(region), NodeRole.Replica, "", "", 9, false);

        async Task<string> ReportAsync(params string[] names)
        {
            RegionOverview[] all = [.. names.Select(name => Blank<RegionOverview>() with { Region = RegionName.Parse(name) })];
            var call = await bench.CallAsync<IOverviewGrain>(
                "eu/eu-0", grain => grain.Report(new(NodeId.Parse("eu-0"), default, default, all)));
            return string.Join(' ', Assert.IsType<RegionReport>(call.Passed![0]).Regions.Select(one => one.Region));
        }
    }

    [Theory]
    [InlineData("limited", "shop", false)]
    [InlineData("limited", "keeper", true)]
    [InlineData("log", "shop", true)]
    public async Task Access_rows_and_their_summary_reach_only_those_who_may_read_them(string mode, string caller, bool seesAll)
    {
        await using var bench = new GateBench(mode);
        bench.Allow("shop", AccessRight.Operate);
        bench.Allow("keeper", AccessRight.Access);
        var rows = new ByteWriter();
        AccessRowBlock.WriteRow(rows, "certificate/0123456789abcdef"u8, "revoked"u8);
        AccessRowBlock.WriteRow(rows, "principal/root"u8, "secret"u8);
        var all = new AccessPage(default!, new(rows.WrittenMemory), new("principal/z"u8.ToArray()));
        var page = Assert.IsType<AccessPage>((await bench.CallAsync<IAccessGrain>(caller, grain => grain.Read(default), () => all)).Result);
        var text = Encoding.Latin1.GetString(page.Rows.Span);
        Assert.Contains("revoked", text, StringComparison.Ordinal);
        Assert.Equal((seesAll, seesAll), (text.Contains("secret", StringComparison.Ordinal), page.Next.Length > 0));

        var summary = new SummaryAnswer(
            ReadStatus.Ok, [Blank<KeyspaceSummary>() with { Name = AccessRows.Keyspace.Value }], null, false, null);
        var listed = await bench.CallAsync<ISummaryGrain>(
            caller, grain => grain.List(Blank<SummaryRequest>(), s_read, default), () => summary);
        Assert.Equal(seesAll, Assert.IsType<SummaryAnswer>(listed.Result).Keyspaces.Length > 0);
    }

    [Theory]
    [InlineData("limited")]
    [InlineData("log")]
    public async Task A_session_belongs_to_its_caller_and_ends_with_its_right(string mode)
    {
        await using var bench = new GateBench(mode);
        var isLimited = mode == "limited";
        bench.Allow("shop", AccessRight.Read);
        var open = new OpenPullRequest(
            NodeId.Parse("shop-1"), RegionName.Parse("eu"), "shop:1", default, default, default, Keyspaces: ["flags"]);
        var opened = await bench.CallAsync<ILogSourceGrain>(
            "shop", grain => grain.Open(open), () => Blank<OpenPullAnswer>() with { Session = 7 });
        Assert.Equal(isLimited ? "" : "shop:1", Assert.IsType<OpenPullRequest>(opened.Passed![0]).Gateway);
        Assert.Null((await bench.CallAsync<ILogSourceGrain>("admin", grain => grain.Open(open))).Passed);

        var next = Blank<NextPageRequest>() with { Session = 7 };
        var stolen = await bench.CallAsync<ILogSourceGrain>("blog", grain => grain.Next(next, default));
        Assert.Equal(isLimited ? 0 : 7, Assert.IsType<NextPageRequest>(stolen.Passed![0]).Session);
        var outlasting = await bench.CallAsync<ILogSourceGrain>("shop", grain => grain.Next(next, default), () =>
        {
            bench.Allow("shop");
            return "page";
        });
        Assert.Equal(next, outlasting.Passed![0]);
        Assert.Equal(isLimited, outlasting.Result is QuicksilverException);
        Assert.True(bench.Log.Has("qs access grant shop --read flags"));
    }

    [Fact]
    public async Task A_hash_is_only_of_all_data_or_of_keyspaces_that_the_caller_may_read()
    {
        await using var bench = new GateBench();
        bench.Allow("tool", AccessRight.Operate, AccessRight.Read);
        foreach (var method in typeof(INodeGrain).GetMethods().Where(method => method.Name.EndsWith("Hash", StringComparison.Ordinal)))
        {
            foreach (var keyspace in new[] { null, "flags", "secrets" })
            {
                var call = await bench.CallAsync("tool", method, [0L, default(Revision), keyspace?.Split(), false, false, false]);
                Assert.Equal(keyspace == "secrets", call.Passed is null);
            }
        }
    }

    private static T Blank<T>() => (T)RuntimeHelpers.GetUninitializedObject(typeof(T));
}
