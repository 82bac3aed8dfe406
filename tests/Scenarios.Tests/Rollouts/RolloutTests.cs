using System.Buffers;
using System.Globalization;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Sequencing;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: readers get a change only when their ring has it, and operators can steer that. Method: qs against a hub and two regions in this
/// process, each of which is a ring. No reader reports, so a ring advances only by an order.
/// </summary>
public sealed class RolloutTests(RolloutTests.Rings rings) : IClassFixture<RolloutTests.Rings>
{
    private static readonly string[] Regions = ["eu", "us", "hub"];

    public sealed class Rings : IAsyncLifetime
    {
        public LiveCluster Cluster { get; private set; } = null!;

        public async ValueTask InitializeAsync() =>
            Cluster = await LiveCluster.StartAsync(CancellationToken.None, change: settings => LiveCluster.WithConsul(settings, "routes"));

        public ValueTask DisposeAsync() => Cluster.DisposeAsync();
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => rings.Cluster;

    [Fact]
    public async Task A_change_reaches_one_ring_after_another_over_every_protocol()
    {
        await using var writer = Cluster.Connect("us");
        await writer.Catalog.CreateAsync("routes", cancellation: Stop);
        await writer.Keyspace("routes").CommitAsync([], [Flag("old"), Mutation.Put("gone/1", default), Mutation.Put("gone/2", default)], cancellation: Stop);
        await StageAsync("routes");

        using var directory = new TempDirectory();
        await using var embedded = new QuicksilverReplica(
            new() { NodeId = "app", Region = "us", DataDirectory = directory.Path, Upstreams = { Cluster.Gateway("us") } },
            TimeProvider.System, NullLoggerFactory.Instance);
        await embedded.StartAsync(Stop);

        var large = new byte[25 << 20];
        new Random(1).NextBytes(large);
        await writer.Keyspace("routes.next").CommitAsync(
            [], [Mutation.DeletePrefix("gone/"), Flag("new"), Mutation.Put("large", large)], cancellation: Stop);
        Assert.Equal("update checkout\ndelete gone/1\ndelete gone/2\ncreate large\n", await QsAsync("rollout", "diff", "routes", "--keys-only"));
        var waiting = Cluster.QsAsync("eu", "rollout", "wait", "routes");
        for (var ring = 1; ring <= Regions.Length; ring++)
        {
            await BakingAsync("routes", ring);
            for (var i = 0; i < Regions.Length; i++)
            {
                await AssertServedAsync(Regions[i], i < ring ? large : null);
            }

            // A client of Consul that comes from another ring must get new data at once, and so another index.
            var marks = await Task.WhenAll(Regions.Select(ConsulMarkAsync));
            Assert.Equal(Regions.Length, marks.Distinct().Count());

            // A linearizable read has the hub resolve the name, which must be for the region that asked.
            await using var strict = Cluster.Connect("us");
            Assert.Equal(ring > 1, await strict.Keyspace("routes").GetAsync("gone/1", ReadOptions.Linearizable, Stop) is null);
            await embedded.Keyspace("routes").GetAsync("checkout", ReadOptions.AtLeast(strict.Session!.Value.Position), Stop);
            Assert.Equal(ring == 1, embedded.Keyspace("routes").TryGet("gone/1"u8, new ArrayBufferWriter<byte>()));
            Assert.Contains("old", await QsAsync("get", "routes.stable", "checkout"), StringComparison.Ordinal);
            Assert.False(waiting.IsCompleted);
            await QsAsync("rollout", "next", "routes", "--skip-bake");
        }

        Assert.Equal(ExitCodes.Ok, (await waiting).ExitCode);
        Assert.Equal("", await QsAsync("rollout", "diff", "routes"));
        Assert.Contains("routes/state", await QsAsync("audit", "quicksilver.rollouts"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_abort_takes_a_change_back_and_a_pushed_key_stays()
    {
        await QsAsync("keyspace", "create", "shop");
        await QsAsync("put", "shop", "price", "10");
        await QsAsync("guard", "set", "shop", "--not-empty", "--yes");
        await StageAsync("shop");
        await RefusedAsync(ExitCodes.Guarded, "write to 'shop.next'", "put", "shop", "price", "0", "--override-guard");
        await RefusedAsync(ExitCodes.Guarded, "write to 'shop.next'", "flag", "on", "shop", "sale");
        using var files = new TempDirectory();
        await File.WriteAllTextAsync(Path.Combine(files.Path, "title"), "Shop", Stop);
        await RefusedAsync(ExitCodes.Guarded, "Use 'shop.next'", "plan", "shop", files.Path);
        await RefusedAsync(ExitCodes.Guarded, "not-empty", "put", "shop.next", "price", "");

        await using var client = Cluster.Connect("hub");
        var bad = (await client.Keyspace("shop.next").PutAsync("price", "-1", cancellation: Stop)).Revision;
        await BakingAsync("shop", 1);
        await QsAsync("rollout", "next", "shop", "--skip-bake");
        await QsAsync("put", "shop.next", "open", "no");
        await QsAsync("rollout", "push", "shop", "open");
        Assert.Equal("-1 -1 10 10", await CopiesAsync("shop", "price"));
        Assert.Equal("no no no no", await CopiesAsync("shop", "open"));
        await RefusedAsync(ExitCodes.NotFound, "No copy of 'shop' has the key 'opn'", "rollout", "push", "shop", "opn");

        await QsAsync("replication", "pause", "--region", "eu", "--for", "5m");
        var aborted = await Cluster.QsAsync("hub", "rollout", "abort", "shop");
        await QsAsync("replication", "resume", "--region", "eu");
        Assert.Contains("region eu (paused) still serves a change of 'shop' that was taken back", aborted.Errors, StringComparison.Ordinal);
        Assert.Equal("10 10 10 10", await CopiesAsync("shop", "price"));
        Assert.Equal("no no no no", await CopiesAsync("shop", "open"));
        Assert.Contains("held, because it was aborted", await QsAsync("rollout", "status", "shop"), StringComparison.Ordinal);
        Assert.Contains("Keyspace 'shop' is held", (await Cluster.QsAsync("hub", "status")).Errors, StringComparison.Ordinal);
        await RefusedAsync(ExitCodes.ConditionFailed, "qs rollout resume shop", "rollout", "wait", "shop");
        const string TakenBack = "\"result\":\"takenBack\"";
        Assert.Contains(TakenBack, (await Cluster.QsAsync("hub", "rollout", "wait", "shop", "--json")).Output, StringComparison.Ordinal);

        await QsAsync("rollout", "resume", "shop");
        await BakingAsync("shop", 1);
        Assert.StartsWith("discarded the changes of price;", await QsAsync("rollout", "discard", "shop"), StringComparison.Ordinal);
        Assert.Equal("10 10 10 10", await CopiesAsync("shop", "price"));
        Assert.Equal("10\n", await QsAsync("get", "shop.next", "price"));
        await RefusedAsync(ExitCodes.ConditionFailed, "was discarded", "rollout", "wait", "shop", "--revision", $"{bad}");
        await RefusedAsync(ExitCodes.Usage, "does not exist", "rollout", "wait", "shop", "--revision", "999999999");
        await QsAsync("rollout", "wait", "shop");
        Assert.Contains(TakenBack, await QsAsync("rollout", "status", "shop", "--json"), StringComparison.Ordinal);
    }

    /// <summary>A busy machine may delay one push, but a timer or a bake would delay all of them.</summary>
    [Fact]
    public async Task A_push_during_a_bake_reaches_all_regions_within_two_seconds_and_survives_the_finish()
    {
        await QsAsync("keyspace", "create", "kill");
        await StageAsync("kill");
        await QsAsync("put", "kill.next", "other", "1");
        await BakingAsync("kill", 1);
        await using var hub = Cluster.Connect("hub");
        await using var eu = Cluster.Connect("eu");
        await using var us = Cluster.Connect("us");
        var (rollouts, pushed) = (new RolloutClient(hub), 0);
        await Eventually.TrueAsync(
            async () =>
            {
                await hub.Keyspace("kill.next").PutAsync("switch", $"{++pushed}", cancellation: Stop);
                var start = TimeProvider.System.GetTimestamp();
                var keys = await rollouts.ReadForPushAsync("kill", ["switch"], Stop);
                await rollouts.OrderAsync("kill", new(OrderKind.Push) { Keys = keys }, Stop);
                foreach (var reader in new[] { hub, eu, us })
                {
                    var read = await reader.Keyspace("kill").GetAsync("switch", ReadOptions.AtLeast(hub.Session!.Value.Position), Stop);
                    Assert.Equal($"{pushed}", read?.Text);
                }

                return TimeProvider.System.GetElapsedTime(start) < TimeSpan.FromSeconds(2);
            },
            "a push that takes under 2 s", Stop);

        for (var ring = 1; ring <= Regions.Length; ring++)
        {
            await QsAsync("rollout", "next", "kill", "--skip-bake");
        }

        Assert.Equal("1 1 1 1", await CopiesAsync("kill", "other"));
        Assert.Equal($"{pushed} {pushed} {pushed} {pushed}", await CopiesAsync("kill", "switch"));
    }

    [Fact]
    public async Task Wait_ends_with_the_rollout_of_what_was_written_before_it()
    {
        await QsAsync("keyspace", "create", "two");
        await QsAsync("rollout", "set", "two", "--ring", "eu", "--quiet", "0");
        await QsAsync("put", "two.next", "a", "first");
        await BakingAsync("two", 1);

        // Its first line of progress shows that it has started.
        using var errors = new FirstLine();
        var waiting = QsCommand.RunAsync(
            ["rollout", "wait", "two", "--gateway", Cluster.Gateway("hub"), "--timeout", "60"], Stream.Null, errors);
        await errors.Written.WaitAsync(Eventually.Deadline, Stop);
        await QsAsync("put", "two.next", "b", "second");
        await QsAsync("rollout", "next", "two", "--skip-bake");
        Assert.Equal(ExitCodes.Ok, await waiting.WaitAsync(Eventually.Deadline, Stop));
        Assert.Equal("first\n", await QsAsync("get", "two.stable", "a"));
        Assert.Equal("create b\n", await QsAsync("rollout", "diff", "two", "--keys-only"));
    }

    private sealed class FirstLine : StringWriter
    {
        private readonly TaskCompletionSource _written = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Written => _written.Task;

        public override void Write(string? value) => _written.TrySetResult();
    }

    [Fact]
    public async Task What_cannot_be_staged_is_refused_and_staging_ends_without_a_loss()
    {
        await QsAsync("keyspace", "create", "rules");
        await QsAsync("put", "rules", "a", "1", "--ttl", "1h");
        await RefusedAsync(ExitCodes.Usage, "'ap' matches no region", "rollout", "set", "rules", "--ring", "ap");
        await QsAsync("keyspace", "create", "quicksilver.rollouts");
        await RefusedAsync(ExitCodes.ConditionFailed, "belongs to Quicksilver", "rollout", "set", "quicksilver.rollouts", "--ring", "eu");
        await QsAsync("put", "rules", "a", "1");
        await QsAsync("keyspace", "create", "rules.ring3");
        await RefusedAsync(ExitCodes.ConditionFailed, "needs the name 'rules.ring3'", Set("rules"));
        await QsAsync("keyspace", "delete", "rules.ring3");
        await StageAsync("rules");
        await RefusedAsync(ExitCodes.Guarded, "qs rollout off rules", "keyspace", "delete", "rules.ring1");
        await RefusedAsync(ExitCodes.Error, "Only the hub", "delete", "quicksilver.rollouts", "rules/state");

        // A watch that goes on in another ring moves there.
        await using var eu = Cluster.Connect("eu");
        await using var us = Cluster.Connect("us");
        var cursor = (await eu.Keyspace("rules").WatchAsync(cancellation: Stop).FirstAsync(Stop)).Cursor;
        Assert.IsType<WatchEvent.Progress>(await us.Keyspace("rules").WatchAsync(new() { From = cursor }, Stop).FirstAsync(Stop));

        // Large rows, so that few exceed an ordinary transaction. They are written during a hold, or a part would start.
        await RefusedAsync(ExitCodes.ConditionFailed, "has passed all rings", "rollout", "abort", "rules");
        await QsAsync("put", "rules.next", "a", "2");
        await QsAsync("rollout", "abort", "rules");
        for (var i = 0; i < 5; i++)
        {
            await eu.Keyspace("rules.next").PutAsync($"big{i}", new byte[1 << 20], cancellation: Stop);
        }

        await RefusedAsync(ExitCodes.ConditionFailed, "held", "rollout", "wait", "rules");
        await RefusedAsync(ExitCodes.ConditionFailed, "not rolled out", "rollout", "off", "rules");
        await QsAsync("rollout", "set", "rules", "--ring", "eu", "--timed", "--bake", "0", "--quiet", "0");
        await QsAsync("rollout", "next", "rules", "--in-parts");
        await BakingAsync("rules", 1, orDone: true);
        await Cluster.QsAsync("hub", "rollout", "next", "rules", "--skip-bake");
        await QsAsync("rollout", "wait", "rules");
        await QsAsync("rollout", "off", "rules");

        await QsAsync("put", "rules", "b", "2");
        await Cluster.LevelAsync("eu", Stop);
        Assert.Equal(7, await eu.Keyspace("rules").ScanKeysAsync(cancellation: Stop).CountAsync(Stop));
        Assert.DoesNotContain("rules.", await QsAsync("keyspace", "list"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_the_hub_makes_a_step_and_only_with_the_present_state()
    {
        await QsAsync("keyspace", "create", "fence");
        await StageAsync("fence");
        await using var client = Cluster.Connect("hub");
        var state = (await client.Keyspace("quicksilver.rollouts").GetAsync("fence/state", cancellation: Stop))!.Revision;
        var ring = (await client.Catalog.FindAsync("fence.ring1", cancellation: Stop))!.Id;
        var services = Cluster["hub"].Services;
        async Task<CommitKind> StepAsync(Revision fence)
        {
            var (command, now) = (new ByteWriter(), services.GetRequiredService<NodeContext>().Clock.Now);
            CommandWriter.WriteTransaction(
                command, ring, new(now, 1, (ulong)fence.Value), [Condition.RevisionIs("fence/state", fence)], [Mutation.Delete("a")], CommandOptions.RolloutStep);
            Assert.Contains("made by the hub itself", CommandView.Validate(command.WrittenSpan), StringComparison.Ordinal);
            return (await services.GetRequiredService<ISequencer>().CommitAsync([command.WrittenMemory], Stop))[0].Kind;
        }

        Assert.Equal(CommitKind.ConditionFailed, await StepAsync(new(state.Value - 1)));
        Assert.Equal(CommitKind.Committed, await StepAsync(state));

        string[] orders = ["{", "{}", """{"kind":"Push","keys":[null]}""", """{"kind":"Set","plan":{"rings":[null],"bake":"00:00:01"}}""", """{"kind":99}"""];
        foreach (var order in orders)
        {
            var sent = await client.Keyspace("quicksilver.rollouts").PutAsync("fence/order", order, cancellation: Stop);
            var answer = await new RolloutClient(client).FollowAsync("fence", Stop).FirstAsync(one => one.Order == sent.Revision.Value, Stop);
            Assert.NotNull(answer.Refusal);
        }
    }

    /// <param name="large">The large value if the region must have the change; else null.</param>
    private async Task AssertServedAsync(string region, byte[]? large)
    {
        await Cluster.LevelAsync(region, Stop);
        await using var client = Cluster.Connect(region);
        var rows = await client.Keyspace("routes").GetManyAsync(["checkout", "gone/2", "large"], cancellation: Stop);
        Assert.Equal(large is null, rows[1] is not null);
        Assert.True(large is null ? rows[2] is null : rows[2]!.Value.Span.SequenceEqual(large));

        using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{Cluster.HttpPort(region)}") };
        using var flag = await http.PostAsJsonAsync("/flags/routes/ofrep/v1/evaluate/flags/checkout", new JsonObject { ["context"] = new JsonObject() }, Stop);
        string[] answers =
        [
            rows[0]!.Text, await http.GetStringAsync("/v1/routes/checkout", Stop), await flag.Content.ReadAsStringAsync(Stop),
            await http.GetStringAsync($"http://127.0.0.1:{Cluster.ConsulPort(region)}/v1/kv/checkout?raw", Stop),
        ];
        Assert.All(answers, answer => Assert.Contains(large is null ? "\"old\"" : "\"new\"", answer, StringComparison.Ordinal));
    }

    private async Task<long> ConsulMarkAsync(string region)
    {
        using var http = new HttpClient();
        using var answer = await http.GetAsync($"http://127.0.0.1:{Cluster.ConsulPort(region)}/v1/kv/checkout", Stop);
        return long.Parse(answer.Headers.GetValues("X-Consul-Index").Single(), CultureInfo.InvariantCulture) >> 40;
    }

    private static Mutation Flag(string value) => Mutation.Put("checkout", Encoding.UTF8.GetBytes(
        $$$"""{"enabled":true,"variants":[{"name":"v","configuration_value":"{{{value}}}"}],"allocation":{"default_when_enabled":"v"}}"""));

    private static string[] Set(string name) => ["rollout", "set", name, "--ring", "eu", "--ring", "*", "--ring", "hub", "--quiet", "0"];

    private async Task StageAsync(string name)
    {
        await QsAsync(Set(name));
        await Task.WhenAll(Cluster.LevelAsync("eu", Stop), Cluster.LevelAsync("us", Stop));
    }

    private async Task BakingAsync(string name, int ring, bool orDone = false)
    {
        await using var client = Cluster.Connect("hub");
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        limit.CancelAfter(Eventually.Deadline);
        await new RolloutClient(client).FollowAsync(name, limit.Token)
            .FirstAsync(state => (state.Phase, state.Ring) == (RolloutPhase.Baking, ring) || (orDone && state.Finished > 0), limit.Token);
    }

    /// <summary>The values of a key in the rings, and in the stable copy.</summary>
    private async Task<string> CopiesAsync(string name, string key)
    {
        await using var client = Cluster.Connect("hub");
        string[] copies = ["ring1", "ring2", "ring3", "stable"];
        return string.Join(' ', await Task.WhenAll(
            copies.Select(async copy => (await client.Keyspace($"{name}.{copy}").GetAsync(key, cancellation: Stop))?.Text)));
    }

    private async Task<string> QsAsync(params string[] args)
    {
        var run = await Cluster.QsAsync("hub", args);
        Assert.True(run.ExitCode == ExitCodes.Ok, $"qs {string.Join(' ', args)} ended with {run.ExitCode}: {run.Errors}");
        return run.Output;
    }

    private async Task RefusedAsync(int code, string reason, params string[] args)
    {
        var run = await Cluster.QsAsync("hub", args);
        Assert.True(run.ExitCode == code && run.Errors.Contains(reason, StringComparison.Ordinal), $"qs {string.Join(' ', args)}: {run.ExitCode}, {run.Errors}");
    }
}
