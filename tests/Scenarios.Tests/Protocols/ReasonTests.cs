using System.Net;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Testing;
using static Quicksilver.Core.ErrorReasons;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: refusals and problems have their typed reasons, and the words that programs still search for. Method: the answers of the real
/// producers, compared with the expected reasons and with <see cref="ReleasedTexts"/>.
/// </summary>
public sealed class ReasonTests(SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private sealed class ShopOptions
    {
        public int Port { get; set; }
    }

    [Fact]
    public void Denied_writes_have_their_reasons()
    {
        using var directory = new TempDirectory();
        using var hub = new HubStore(directory.Sub("hub"));
        hub.JudgePrincipals();
        hub.RaiseTo(FeatureLevels.Guards);
        hub.Apply(hub.Commands.Create(GuardPolicy.Keyspace.Value), hub.Allow("writer", "write flags\n"));
        hub.Apply(hub.Commands.Put(HubStore.Flags, "a", "1"), hub.Commands.Put(HubStore.Flags, "b", "1"));
        var slowSchema = $$"""schema {"anyOf":[{{string.Join(',', Enumerable.Repeat("""{"minItems":2}""", 60))}}]}""";
        (string Guard, Mutation[] Write, ErrorReasons Reasons)[] cases =
        [
            ("not-empty", [Put("k", "")], None),
            (slowSchema, [Put("k", $"[[\"{new string('x', Limits.MaxValueBytes - 6)}\"]]")], TooMuchWork),
            ("deletes 1", [Mutation.Delete("a"), Mutation.Delete("b")], DeletesGuard),
        ];
        foreach (var (guard, write, reasons) in cases)
        {
            Assert.True(hub.ApplyOne(hub.Commands.Put(new(3), "flags", $"{guard}\n")).IsSuccess);
            var overriding = Commands.As("writer", hub.Commands.Transaction(HubStore.Flags, write, options: CommandOptions.OverrideGuard));
            Check(hub.Commands.Transaction(HubStore.Flags, write), reasons | Overridable, ReleasedTexts.Overridable);
            Check(overriding, reasons | OverrideDenied, ReleasedTexts.OverrideDenied);
        }

        Check(hub.Commands.Put(HubStore.Access, "later/row", ""), UnknownAccessRow);
        Check(hub.Commands.Drop("flags"), None);

        static Mutation Put(string key, string value) => Mutation.Put(key, Encoding.UTF8.GetBytes(value));

        void Check(ReadOnlyMemory<byte> command, ErrorReasons expected, string pattern = "")
        {
            var revision = hub.Store.Progress.Position.Revision;
            var outcome = hub.ApplyOne(command);
            Assert.Matches(pattern, outcome.Problem);
            Assert.Equal((CommitKind.Denied, expected), (outcome.Kind, outcome.Reasons));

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
    public void Words_that_stand_for_a_state_keep_their_spelling()
    {
        Assert.Matches(ReleasedTexts.AwaitsApproval, RolloutPlan.Approval);
        Assert.Matches(ReleasedTexts.InSync, RegionOverview.InSync);
    }

    [Fact]
    public async Task Problems_of_a_reader_arrive_with_their_reasons()
    {
        const string Name = "reasons";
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

        await ProblemAsync(ReaderReasons.FailingChecks);
        await client.Keyspace(Name).PutAsync("Shop/Port", "no number", cancellation: Stop);
        await ProblemAsync(ReaderReasons.RejectedRevision);
        await host.StopAsync(Stop);

        async Task ProblemAsync(ReaderReasons reasons)
        {
            var census = await Eventually.AnswerAsync(
                () => ReaderCensus.TakeAsync(admin, KeyspaceName.Parse(Name), Eventually.Deadline, Stop), $"a reader with {reasons}", Stop,
                found => found.Instances is [var one] && one.StatedReasons == reasons);
            Assert.Equal(reasons, KnownTexts.ReasonsOfReader(ReaderReasons.None, census.Instances[0].Problem));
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
    [InlineData("""{"detail":"Other words","reasons":["OfLaterVersion","RevokedKey"]}""", true)]
    [InlineData("""{"detail":"The former key of this machine is revoked.","reasons":[64,null]}""", false)]
    [InlineData("<html>", false)]
    public void A_joining_machine_recognises_its_revoked_key_by_the_reason(string body, bool isRevoked) =>
        Assert.Equal(isRevoked ? RevokedKey : None, SigningMembers.ReasonsOf(Encoding.UTF8.GetBytes(body)));
}
