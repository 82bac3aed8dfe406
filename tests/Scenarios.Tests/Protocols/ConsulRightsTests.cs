using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a client of Consul gets the keys that it may read and no sign of others, and a new index only if it must reload. Method:
/// HTTPS requests with secrets to one secured cluster, with a new keyspace for each test. A query without <c>wait</c> blocks for
/// longer than a test may take.
/// </summary>
[Collection(Audited.Name)]
public sealed class ConsulRightsTests(AuditedCluster secured) : IAsyncLifetime
{
    private QuicksilverClient _admin = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        var options = new QuicksilverClientOptions { Deadline = Eventually.Deadline, Certificate = secured.Certificate };
        options.Gateways.Add(secured.Cluster.Gateway("hub"));
        _admin = new(options, TimeProvider.System, NullLoggerFactory.Instance);
        await _admin.Catalog.CreateAsync("routes", cancellation: Stop);
    }

    public async ValueTask DisposeAsync()
    {
        await _admin.Catalog.DeleteAsync("routes", cancellation: Stop);
        await _admin.DisposeAsync();
    }

    private async Task<string> QsAsync(string line)
    {
        var run = await secured.Cluster.QsAsync("hub", [.. line.Split(' '), "--certificate", secured.Certificate]);
        Assert.True(run.ExitCode == 0, run.Errors);
        await secured.Cluster.LevelAsync("eu", Stop);
        return run.Output.Trim();
    }

    private static string Reading(IEnumerable<string> prefixes) => string.Join(' ', prefixes.Select(prefix => $"--read routes/{prefix}").Append("--open-prefix"));

    private async Task<string> AddAsync(string principal, params string[] prefixes)
    {
        await QsAsync($"access add {principal} {Reading(prefixes)}");
        return await QsAsync($"access secret add {principal}");
    }

    private ConsulClient Connect(string node, string? secret = null) =>
        new(secured.Http(node, secret), $"https://127.0.0.1:{secured.Cluster.ConsulPort(node)}");

    private async Task CommitAsync(params Mutation[] mutations)
    {
        await _admin.Keyspace("routes").CommitAsync([], mutations, cancellation: Stop);
        await secured.Cluster.LevelAsync("eu", Stop);
    }

    private Task PutAsync(params string[] keys) => CommitAsync([.. keys.Select(key => Mutation.Put(key, "v"u8.ToArray()))]);

    [Fact]
    public async Task A_list_has_the_permitted_keys_and_an_index_that_follows_only_them_and_the_rights()
    {
        const string List = "f/?keys&separator=/";
        await PutAsync("f/a/1", "f/b/1", "f/c/1", "f/hidden/1");
        var secret = await AddAsync("filtered", "f/a/", "f/a/1", "f/c/", "other/");
        using ConsulClient eu = Connect("eu", secret), hub = Connect("hub", secret);
        var first = await eu.GetAsync(List);
        Assert.Equal((HttpStatusCode.OK, """["f/a/","f/c/"]""", true), (first.Status, first.Body, first.IsFiltered));
        Assert.Matches("""^\[{[^}]*"f/a/1"[^}]*},{[^}]*"f/c/1"[^}]*}\]$""", (await eu.GetAsync("?recurse")).Body);
        Assert.False((await eu.GetAsync("f/a/?recurse")).IsFiltered);
        Assert.Equal(HttpStatusCode.Forbidden, (await eu.GetAsync("f/hidden/1")).Status);

        // A prefix with keys of others looks like one without any.
        var none = await eu.GetAsync("f/hidden/?recurse");
        Assert.Equal((HttpStatusCode.NotFound, true), (none.Status, none.IsFiltered));
        Assert.Equal(none, await eu.GetAsync("f/unused/?recurse"));

        var blocked = eu.GetAsync($"{List}&index={first.Index}");
        var blockedOnNone = eu.GetAsync($"f/b/?keys&index={none.Index}");
        await CommitAsync(
            Mutation.DeletePrefix("f/hidden/"), Mutation.Put("f/b/2", "v"u8.ToArray()), Mutation.Put("other/1", "v"u8.ToArray()));
        Assert.Equal(first, await eu.GetAsync(List));
        Assert.Equal(first, await hub.GetAsync($"{List}&index={first.Index}&wait=20ms"));
        Assert.Equal(none, await eu.GetAsync("f/hidden/?recurse"));
        Assert.Equal(none, await eu.GetAsync($"f/hidden/?recurse&index={none.Index}&wait=20ms"));
        Assert.False(blocked.IsCompleted || blockedOnNone.IsCompleted);

        await CommitAsync(Mutation.Delete("f/c/1"));
        ConsulAnswer[] answers = [await blocked, await eu.GetAsync(List), await hub.GetAsync($"{List}&index={first.Index}")];
        Assert.All(answers, answer => Assert.Equal(("""["f/a/"]""", true), (answer.Body, answer.Index > first.Index)));

        // Rights change during a query and between two, and no permitted key changes.
        var seen = answers[0].Index;
        (string[] Prefixes, string Body)[] steps = [(["f/b/"], """["f/b/"]"""), (["f/"], """["f/a/","f/b/"]"""), (["other/"], "")];
        foreach (var (prefixes, body) in steps)
        {
            // An open query finds a wider right only at its next check, up to 3 s later.
            var open = prefixes is ["f/"] ? null : eu.GetAsync($"{List}&index={seen}");
            await QsAsync($"access set filtered {Reading(prefixes)}");
            var later = await hub.GetAsync($"{List}&index={seen}");
            Assert.All(
                [later, open is null ? later : await open], answer => Assert.Equal((body, true), (answer.Body, answer.Index != seen)));
            seen = later.Index;
            await (prefixes is ["f/b/"] ? blockedOnNone : Task.CompletedTask);
        }

        Assert.Equal("""["f/b/1","f/b/2"]""", (await blockedOnNone).Body);
        await QsAsync($"access set filtered {Reading(Enumerable.Range(0, Limits.MaxWatchPrefixes + 1).Select(i => $"f/{i}/"))}");
        Assert.Equal(HttpStatusCode.UnprocessableEntity, (await eu.GetAsync(List)).Status);
    }

    [Fact]
    public async Task An_index_is_kept_at_any_age_and_after_a_truncation_only_if_the_node_checked_that_part_of_the_log()
    {
        await PutAsync("i/calm/a", "i/gone/a", "i/gone/b");
        var secret = await AddAsync("indexed", "i/");
        using ConsulClient eu = Connect("eu", secret), hub = Connect("hub", secret);
        var (calm, gone) = (await eu.GetAsync("i/calm/?recurse"), await eu.GetAsync("i/gone/?keys"));
        Assert.Equal(gone, await eu.GetAsync($"i/gone/?keys&index={gone.Index}&wait=1ms"));
        await Task.WhenAll(Enumerable.Range(0, 32).Select(async _ =>
        {
            for (var i = 0; i < 10; i++)
            {
                await Task.WhenAll(
                    Enumerable.Range(0, 32).Select(async _ => await _admin.Keyspace("routes").PutAsync("busy", "v", cancellation: Stop)));
            }
        }));
        await CommitAsync(Mutation.Delete("i/gone/b"));

        // The hub commits by itself too, so the end of the log may later be beyond what the next query has checked.
        var checkedUpTo = secured.Cluster["eu"].Status.Position.Revision;

        // However short the wait is.
        Assert.Equal(calm, await eu.GetAsync($"i/calm/?recurse&index={calm.Index}&wait=1ns"));
        Assert.True((await hub.GetAsync($"i/gone/?keys&index={gone.Index}&wait=1ns")).Index > gone.Index + 10_000);

        foreach (var node in new[] { secured.Cluster["hub"], secured.Cluster["eu"] })
        {
            node.Store.CutLog(checkedUpTo.Next, Stop);
        }

        await PutAsync("busy");
        Assert.Equal(calm, await eu.GetAsync($"i/calm/?recurse&index={calm.Index}&wait=20ms"));
        Assert.True((await hub.GetAsync($"i/calm/?recurse&index={calm.Index}")).Index > calm.Index);
        var deleted = await eu.GetAsync($"i/gone/?keys&index={gone.Index}");
        Assert.Equal(("""["i/gone/a"]""", true), (deleted.Body, deleted.Index > gone.Index));
    }

    /// <summary>The requests of Spring Cloud Consul 4, whose health check sends no token.</summary>
    [Fact]
    public async Task Spring_loads_its_contexts_with_the_token_in_the_URL_and_passes_its_health_check()
    {
        await PutAsync("config/shop/price", "config/application/hidden");
        var secret = await AddAsync("spring", "config/shop/");
        using var spring = Connect("eu");
        Assert.Contains(
            "config/shop/price", (await spring.GetAsync($"config/shop/?recurse&token={secret}")).Body, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await spring.GetAsync($"config/application/?recurse&token={secret}")).Status);
        Assert.Equal(
            $"\"127.0.0.1:{secured.Cluster.ConsulPort("eu")}\"", (await spring.SendAsync(HttpMethod.Get, "/v1/status/leader")).Body);
        Assert.Equal("{}", (await spring.SendAsync(HttpMethod.Get, "/v1/catalog/services")).Body);

        var wrong = await spring.GetAsync($"config/shop/?recurse&token={secret[..^4]}none", ("X-Consul-Token", secret));
        Assert.Equal(HttpStatusCode.Forbidden, wrong.Status);
        Assert.DoesNotContain(secured.Refusals.Append(wrong.Body), line => line.Contains(secret[13..^4], StringComparison.Ordinal));
    }
}
