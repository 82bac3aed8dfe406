using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: the alerts and the dashboard are right, however a Prometheus labels the nodes. Method: promtool evaluates each fault of
/// production in each layout. Beside it runs a healthy staging cluster that is like a restored copy: it has the same names and revisions,
/// and another history.
/// </summary>
[Trait(Tier.Name, Tier.Integration)]
public sealed class RuleLayoutTests
{
    internal const string ThreeBesideThree = "three AKS clusters beside three";

    private const string Scope = "otel_scope_";

    private static readonly string Rules = Repository.PathOf("infra", "prometheus", "quicksilver.rules.yml");

    private static readonly string[] Nodes = ["hub-0", "hub-eu-0", "hub-us-0", "us-0"];

    private static readonly Dictionary<string, (Labels Production, Labels? Staging)> Layouts = new()
    {
        ["no labels"] = (new(), null),
        ["the label cluster"] = (new("production"), new("staging")),
        ["two jobs"] = (new(Job: "production"), new(Job: "staging")),
        ["two namespaces"] = (new("", "production", "store"), new("", "staging", "store")),
        ["two releases in a namespace"] = (new("", "shop", "production"), new("", "shop", "staging")),
        ["one AKS cluster beside one"] = (new("production", "shop", "store"), new("staging", "shop", "store")),
        ["one AKS cluster beside three"] = (new("production", "shop", "store"), new("staging-*", "shop", "store")),
        ["three AKS clusters beside one"] = (new("production-*", "shop", "store"), new("staging", "shop", "store")),
        [ThreeBesideThree] = (new("production-*", "shop", "store"), new("staging-*", "shop", "store")),
    };

    /// <summary>Each is NODES:METRIC=VALUES, with the start of the nodes' names. A later one replaces an earlier one.</summary>
    private static readonly string[] Healthy =
    [
        ":history=1", ":revision=1+1", "hub:raft_leader=0", "hub-0:raft_leader=1", "hub:raft_has_leader=1", "hub:raft_members=3", "hub:raft_term=900",
        "hub:raft_members_answering=0", "hub-0:raft_members_answering=3", "hub-eu:backup_age_seconds=600", "hub:rollouts_held=0",
        "us:shards_count=32", "us:shards_copies=1", "us:shards_complete=32", "us:shards_settled=1", "us:degraded=0", "us:lag_seconds=1",
        ":logs_dropped_total=0", "hub:certificate_expires_seconds=40000", "hub:certificate_lifetime_seconds=86400",
    ];

    private static readonly Fault[] Faults =
    [
        new("nothing", "", []),
        new("an earlier backup from another member", "", ["hub-0:backup_age_seconds=90000"]),
        new("a member is down", "HubDegraded NodeDown", ["hub-0:raft_members_answering=2"], Down: "hub-us"),
        new("all members are down", "NoLeader NodeDown", [], Down: "hub"),
        new("the pods of a region vanish", "RegionDown", [], Down: "us", Vanishes: true),
        new("no majority and no backup", "NoLeader HubDegraded BackupOld ElectionsFrequent ShardMoveUnfinished",
            ["hub:raft_leader=0", "hub:raft_has_leader=0", "hub:backup_age_seconds=_", "hub:raft_term=1+1", "us:shards_moving=1"]),
        new("all else",
            "BackupOld ReplicationStopped Disconnected LagHigh DiskLow WritesStalled Corruption CertificateExpires "
            + "RequestsRejected SnapshotsRepeated PagesRejected ShardCopiesMissing ShardMoveStuck ValuesUnavailable ValuesMismatched "
            + "RolloutHeld RolloutUndecided AuditLagHigh TaskFailing ClockSkew Degraded AccessExpires",
            [
                "hub-eu:backup_age_seconds=9000", "us:replication_state=4", "us:upstream_connected=0", "us:lag_seconds=90",
                "us:disk_free_bytes=1", "us:storage_stalls_seconds_total=0+60", "us:scrub_damaged=1",
                "us:certificate_expires_seconds=1", "us:reads_refused_total=0+1", "us:replication_bootstraps_total=0+1",
                "us:replication_refused_total=0+1", "us:shards_complete=31", "us:shards_settled=0", "us:shards_moved_bytes_total=0",
                "us:values_unavailable_total=0+1", "us:values_mismatched_total=0+1", "hub:rollouts_held=1", "hub:audit_lag_seconds=900",
                "us:task_failing=1", "us:clock_skew_seconds=60", "us:degraded=1", "us:access_expires_seconds=1", "hub:rollouts_undecided=1",
            ]),
    ];

    public static TheoryData<string> LayoutNames => [.. Layouts.Keys];

    [Fact]
    public void The_faults_cover_every_alert() => Assert.Equal(
        Regex.Matches(File.ReadAllText(Rules), @"- alert: (\w+)").Select(match => match.Groups[1].Value).Order(),
        Faults.SelectMany(fault => fault.Expected).Distinct().Order());

    [Theory]
    [MemberData(nameof(LayoutNames))]
    public Task Each_fault_fires_its_alerts_for_production_and_no_others(string layout) => CheckAlertsAsync(layout, Rules, Scope);

    /// <summary>Azure Monitor adds the ID of its workspace to the series that it stores.</summary>
    [Fact]
    public async Task A_label_that_the_server_adds_to_recorded_series_does_not_merge_two_hubs()
    {
        using var directory = new TempDirectory();
        var rules = Regex.Replace(File.ReadAllText(Rules), "- record: .*", "$0\n        labels: { workspace: one }");
        File.WriteAllText(directory.Sub("rules.yml"), rules);
        await CheckAlertsAsync(ThreeBesideThree, directory.Sub("rules.yml"), Scope);
    }

    [Fact]
    public Task A_backup_from_a_region_in_another_cluster_counts()
    {
        var fault = new Fault("", "", ["hub:backup_age_seconds=_"]);
        var hub = SeriesOf(new("first"), "a", fault);
        var region = SeriesOf(new("second"), "a", new("", "", ["us:backup_age_seconds=600"]))
            .Where(one => one.Series.Contains("\"us-0\"", StringComparison.Ordinal));
        return RunAsync([Rules], [Case("backup", hub.Concat(region), AlertChecks(fault))]);
    }

    [Theory]
    [MemberData(nameof(LayoutNames))]
    public Task The_dashboard_shows_all_of_production_and_nothing_of_staging(string layout)
    {
        var (production, staging) = Layouts[layout];
        var board = JsonNode.Parse(File.ReadAllText(Repository.PathOf("infra", "grafana", "quicksilver.json")))!;
        var cluster = board["templating"]!["list"]!.AsArray().Single(variable => (string?)variable!["name"] == "cluster")!;
        var chosen = new Dictionary<string, string>
        {
            ["$cluster"] = string.Join('|', Nodes.Select(production.ClusterOf).Distinct().Take((bool?)cluster["multi"] == true ? 3 : 1)),
            ["$namespace"] = production.Namespace,
            ["$job"] = production.Job,
            ["$release"] = production.Release,
            ["$region"] = ".*",
        };
        var selectors = board["panels"]!.AsArray().SelectMany(panel => panel!["targets"]!.AsArray())
            .SelectMany(target => Regex.Matches((string)target!["expr"]!, @"quicksilver_\w+(\{.*?\})?"))
            .Select(match => Regex.Matches(match.Value, @"\w+=~?""\$\w+""").Select(label => label.Value))
            .Select(labels => Regex.Replace(string.Join(',', labels), @"\$\w+", variable => chosen[variable.Value])).Distinct();
        var series = SeriesOf(production, "a", Faults[0]).Concat(SeriesOf(staging, "b", Faults[0]));
        var checks = selectors.Select(labels => Check($"count by (history) (quicksilver_history{{{labels}}})", ["{history=\"a\"}"], 4));
        return RunAsync([], [Case(layout, series, checks)]);
    }

    /// <param name="scope">The start of the labels for the node and its region.</param>
    internal static Task CheckAlertsAsync(string layout, string rules, string scope)
    {
        var (production, staging) = Layouts[layout];
        return RunAsync([rules],
            from fault in Faults
            select Case(fault.Name, SeriesOf(production, "a", fault, scope).Concat(SeriesOf(staging, "b", Faults[0], scope)), AlertChecks(fault)));
    }

    /// <summary>The expected alerts still fire at the end, and no other one has ever fired.</summary>
    private static IEnumerable<object> AlertChecks(Fault fault)
    {
        // Without any member, the age of the backup is unknown.
        var firing = $$"""ALERTS{alertstate="firing", alertname!="{{(fault.Down == "hub" ? "QuicksilverBackupOld" : "")}}"}""";
        return
            from alerts in new[] { firing, $"last_over_time({firing}[1d])" }
            let joined = $"""label_join({alerts}, "site", ",", "cluster", "namespace", "job", "helm_release")"""
            select Check(
                $"""group by (alertname, wrong) (label_replace({joined}, "wrong", "staging", "site", ".*staging.*"))""",
                fault.Expected.Select(name => $"{{alertname=\"{name}\"}}"), 1);
    }

    private static IEnumerable<Input> SeriesOf(Labels? labels, string history, Fault fault, string scope = Scope)
    {
        foreach (var node in labels is null ? [] : Nodes)
        {
            var isDown = fault.Down is not null && node.StartsWith(fault.Down, StringComparison.Ordinal);
            var target = labels!.Of(node);
            yield return new($"up{{{target}}}", isDown ? fault.Up : "1x50");

            var metrics = Healthy.Concat(fault.Changes)
                .Select(line => line.Split(':', '=')).Where(parts => node.StartsWith(parts[0], StringComparison.Ordinal))
                .GroupBy(parts => parts[1], parts => parts[2]);
            foreach (var metric in metrics)
            {
                var own = metric.Key switch
                {
                    "history" => $",history=\"{history}\"",
                    "access_expires_seconds" => ",cause=\"certificate\"",
                    _ => "",
                };
                yield return new(
                    $"quicksilver_{metric.Key}{{{target},{scope}node=\"{node}\",{scope}region=\"{node.Split('-')[0]}\"{own}}}",
                    metric.Last() + (isDown ? $"x{fault.Samples} stale" : "x50"));
            }
        }
    }

    private static object Check(string expr, IEnumerable<string> expected, int value) =>
        new { expr, eval_time = "100m", exp_samples = expected.Select(labels => new { labels, value }) };

    private static object Case(string name, IEnumerable<Input> series, IEnumerable<object> checks) =>
        new { name, interval = "2m", input_series = series, promql_expr_test = checks };

    private static async Task RunAsync(string[] rules, IEnumerable<object> tests)
    {
        using var directory = new TempDirectory();
        var text = JsonSerializer.Serialize(new { rule_files = rules, evaluation_interval = "4m", tests }, JsonSerializerOptions.Web);
        await File.WriteAllTextAsync(directory.Sub("test.yml"), text, TestContext.Current.CancellationToken);
        await RuleTests.RunAsync("test", "rules", directory.Sub("test.yml"));
    }

    private sealed record Input(string Series, string Values);

    /// <param name="Down">The start of the names of the nodes that stop.</param>
    /// <param name="Vanishes">True if those nodes are no targets any more. They stop later, because that alert lasts an hour.</param>
    private sealed record Fault(string Name, string Alerts, string[] Changes, string? Down = null, bool Vanishes = false)
    {
        public int Samples => Vanishes ? 30 : 9;

        public string Up => Vanishes ? "1x30 stale" : "1x9 0x40";

        public IEnumerable<string> Expected => Alerts.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(one => $"Quicksilver{one}");
    }

    /// <param name="Cluster">A star stands for the place of the node: hub, eu or us.</param>
    private sealed record Labels(string Cluster = "", string Namespace = "", string Release = "", string Job = "quicksilver")
    {
        public string ClusterOf(string node) => Cluster.Replace("*", node.Split('-')[^2], StringComparison.Ordinal);

        public string Of(string node) =>
            $"cluster=\"{ClusterOf(node)}\",namespace=\"{Namespace}\",helm_release=\"{Release}\",job=\"{Job}\",instance=\"{node}\"";
    }
}
