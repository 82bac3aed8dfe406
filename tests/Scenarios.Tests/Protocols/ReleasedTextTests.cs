using System.Net;
using System.Net.Http.Json;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Client.Protocol;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Policies;
using Quicksilver.Sequencing;
using Quicksilver.Testing;
using static Quicksilver.Model.ErrorReasons;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: released programs still find the words that they search for, and today's programs find the same reasons if an older node has
/// dropped the typed ones. Method: the answers of the real producers, compared with <see cref="ReleasedTexts"/> and with their own texts.
/// </summary>
public sealed class ReleasedTextTests(SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private sealed class ShopOptions
    {
        public int Port { get; set; }
    }

    [Fact]
    public void Denied_writes_have_their_released_words_and_the_same_reasons_with_and_without_the_field()
    {
        using var directory = new TempDirectory();
        using var hub = new HubStore(directory.Sub("hub"));
        hub.JudgePrincipals();
        hub.RaiseTo(FeatureLevels.Guards);
        hub.Apply(hub.Commands.Create(GuardPolicy.Keyspace.Value), hub.Allow("writer", "write flags\n"));
        hub.Apply(hub.Commands.Put(HubStore.Flags, "a", "1"), hub.Commands.Put(HubStore.Flags, "b", "1"));
        var slowSchema = $$"""schema {"anyOf":[{{string.Join(',', Enumerable.Repeat("""{"minItems":2}""", 60))}}]}""";
        (string Guard, Mutation[] Write, ErrorReasons Reasons, string? Pattern)[] cases =
        [
            ("not-empty", [Put("k", "")], None, null),
            ("not-empty", [Put("The guard 'deletes'", "")], None, null),
            ("not-empty", [Put("to judge it takes too much work", "")], None, null),
            (slowSchema, [Put("k", $"[[\"{new string('x', Limits.MaxValueBytes - 6)}\"]]")], TooMuchWork, ReleasedTexts.TooMuchWork),
            ("deletes 1", [Mutation.Delete("a"), Mutation.Delete("b")], DeletesGuard, ReleasedTexts.DeletesGuard),
        ];
        foreach (var (guard, write, reasons, pattern) in cases)
        {
            Assert.True(hub.ApplyOne(hub.Commands.Put(new(3), "flags", $"{guard}\n")).IsSuccess);
            var overriding = Commands.As("writer", hub.Commands.Transaction(HubStore.Flags, write, options: CommandOptions.OverrideGuard));
            Check(hub.Commands.Transaction(HubStore.Flags, write), reasons | Overridable, pattern, ReleasedTexts.Overridable);
            Check(overriding, reasons | OverrideDenied, pattern, ReleasedTexts.OverrideDenied);
        }

        Check(hub.Commands.Put(HubStore.Access, "later/row", ""), UnknownAccessRow, ReleasedTexts.UnknownAccessRow);
        Check(hub.Commands.Drop("flags"), None);

        static Mutation Put(string key, string value) => Mutation.Put(key, Encoding.UTF8.GetBytes(value));

        void Check(ReadOnlyMemory<byte> command, ErrorReasons expected, params string?[] patterns)
        {
            var revision = hub.Store.Progress.Position.Revision;
            var outcome = hub.ApplyOne(command);
            Assert.All(patterns.OfType<string>(), pattern => Assert.Matches(pattern, outcome.Problem));
            Assert.Equal((CommitKind.Denied, expected), (outcome.Kind, outcome.StatedReasons));
            Assert.Equal(expected, (outcome with { StatedReasons = None }).Reasons);

            var reworded = outcome.ToWire();
            reworded.Problem = "Other words";
            Assert.Equal(expected, reworded.ToOutcome().Reasons);

            // A refusal takes no revision, and a retry with the same operation ID is judged again.
            Assert.Equal((outcome, revision), (hub.ApplyOne(command), hub.Store.Progress.Position.Revision));
        }
    }

    [Fact]
    public void The_steps_of_a_starting_member_are_recognised()
    {
        var (name, step) = (NodeId.Parse("hub-2"), "");
        var reporter = new MemberReporter(new(name, new IPEndPoint(IPAddress.Loopback, 1)), told => step = told, null!, NullLogger.Instance);
        (bool, bool) Recognise() => (new StartingNode(name, step).AwaitsRepair, KnownTexts.IsOutsideHub(step));

        reporter.DemandRepair(new NeedsRepairException("The log is lost."));
        Assert.Matches(ReleasedTexts.AwaitsRepair, step);
        Assert.Equal((true, false), Recognise());
        reporter.Report(new(MemberNotice.NotApproved));
        Assert.Equal((false, true), Recognise());
        reporter.ReportRestore(null);
        Assert.Equal((false, true), Recognise());
    }

    [Fact]
    public async Task The_state_of_a_node_with_a_failed_store_has_its_released_words()
    {
        await using var cluster = LiveCluster.Create(hubs: 1, proxied: false, settings => settings);
        await cluster.StartAsync("hub", Stop);

        cluster["hub"].Services.GetRequiredService<NodeContext>().Store.Fail(new(Storage.StorageFault.Io, "The disk is gone."));

        Assert.Matches(ReleasedTexts.StorageFailed, cluster["hub"].Status.State);
    }

    [Fact]
    public void Words_that_stand_for_a_state_keep_their_spelling()
    {
        Assert.Matches(ReleasedTexts.AwaitsApproval, RolloutPlan.Approval);
        Assert.Matches(ReleasedTexts.InSync, RegionOverview.InSync);
    }

    [Fact]
    public async Task Problems_of_a_reader_have_their_released_words_and_arrive_with_their_reasons()
    {
        const string Name = "released-texts";
        var node = $"http://127.0.0.1:{shared.Cluster.HttpPort("hub")}";
        await using var client = shared.Cluster.Connect("hub");
        await using var admin = new AdminConnection([shared.Cluster.Gateway("hub")], null, TimeProvider.System, NullLoggerFactory.Instance);
        await client.Catalog.CreateAsync(Name, cancellation: Stop);
        await client.Keyspace(Name).PutAsync("Shop/Port", "1", cancellation: Stop);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration["ConnectionStrings:quicksilver"] = node;
        builder.AddQuicksilverConfiguration(Name, options =>
        {
            options.StartTimeout = Eventually.Deadline;
            options.Validate<ShopOptions>("Shop");
        });
        builder.Services.AddHealthChecks().AddCheck("price", () => HealthCheckResult.Unhealthy(), ["rollout"]);
        using var host = builder.Build();
        await host.StartAsync(Stop);

        Assert.Matches(ReleasedTexts.FailingChecks, await ProblemAsync(ReaderReasons.FailingChecks));
        await client.Keyspace(Name).PutAsync("Shop/Port", "no number", cancellation: Stop);
        Assert.Matches(ReleasedTexts.RejectedRevision, await ProblemAsync(ReaderReasons.RejectedRevision));
        await host.StopAsync(Stop);

        using var http = new HttpClient();
        using var refusal = await http.PostAsJsonAsync($"{node}/v1/{Name}", new { mutations = new[] { new { delete = "a", later = 1 } } }, Stop);
        Assert.Matches(ReleasedTexts.UnknownField, await refusal.Content.ReadAsStringAsync(Stop));

        async Task<string> ProblemAsync(ReaderReasons reasons)
        {
            var census = await Eventually.AnswerAsync(
                () => ReaderCensus.TakeAsync(admin, KeyspaceName.Parse(Name), Eventually.Deadline, Stop), $"a reader with {reasons}", Stop,
                found => found.Instances is [var one] && one.StatedReasons == reasons);
            Assert.Equal(reasons, KnownTexts.ReasonsOfReader(ReaderReasons.None, census.Instances[0].Problem));
            return census.Instances[0].Problem;
        }
    }

    [Fact]
    public void A_rejected_key_and_a_reader_that_catches_up_are_recognised_without_the_field()
    {
        var rejections = new Rejections();
        rejections.Add("a", null, "It is odd.");

        var report = StateReport.Of("shop", []).With("", [.. rejections.Faults]).AsCatchingUp();

        Assert.Equal(ReaderReasons.Other | ReaderReasons.CatchingUp, report.Reasons);
        Assert.Equal(report.Reasons, KnownTexts.ReasonsOfReader(ReaderReasons.None, report.Problem!));
        Assert.True(KnownTexts.NamesKey(report.Problem!, "a"));
    }

    [Theory]
    [InlineData("""{"detail":"The key of this machine is revoked. Delete node.key in its folder 'certificates'"}""", true)]
    [InlineData("""{"detail":"Other words","reasons":["OfLaterVersion","RevokedKey"]}""", true)]
    [InlineData("""{"detail":"The former key of this machine is revoked.","reasons":[64,null]}""", false)]
    [InlineData("<html>", false)]
    public void A_joining_machine_recognises_its_revoked_key_in_the_answer_of_any_version(string body, bool isRevoked) =>
        Assert.Equal(isRevoked ? RevokedKey : None, SigningMembers.ReasonsOf(Encoding.UTF8.GetBytes(body)));
}
