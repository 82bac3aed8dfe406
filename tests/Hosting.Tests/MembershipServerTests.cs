using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Npgsql;
using Orleans;
using Orleans.Configuration;
using Orleans.Runtime;
using Orleans.Runtime.MembershipService;
using Quicksilver.Hosting.Membership;
using Quicksilver.Testing;
using StackExchange.Redis;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: a server that refuses is named before a node starts, and an older schema is corrected. Method: real servers, with another application's queries,
/// without rights, and with what the provider does to its rows.
/// </summary>
public sealed class MembershipServerTests
{
    private static readonly ClusterOptions s_cluster = new() { ServiceId = "quicksilver", ClusterId = "eu" };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static Task<string?> TryPrepareAsync(MembershipKind kind, string text) => MembershipStores.PrepareAsync(new(kind, text), s_cluster, TimeProvider.System, Stop);

    private static async Task PrepareAsync(MembershipKind kind, string text) => Assert.Null(await TryPrepareAsync(kind, text));

    private static async Task RefusedAsync(MembershipKind kind, string text, string expected)
    {
        var e = await Assert.ThrowsAsync<ConfigurationException>(() => TryPrepareAsync(kind, text));
        Assert.Contains(expected, e.Message, StringComparison.Ordinal);
        Assert.Contains($"Quicksilver:Membership:{kind} is '", e.Message, StringComparison.Ordinal);
    }

    /// <summary>The store is not ready until <paramref name="repair"/> is done.</summary>
    private static async Task WaitedForAsync(MembershipKind kind, string text, string why, Func<Task> repair)
    {
        Assert.StartsWith(why, await TryPrepareAsync(kind, text), StringComparison.Ordinal);
        await repair();
        await Eventually.TrueAsync(async () => await TryPrepareAsync(kind, text) is null, "a store that is ready", Stop);
    }

    [Theory(Explicit = true)]
    [InlineData(MembershipKind.Redis)]
    [InlineData(MembershipKind.PostgreSql)]
    [InlineData(MembershipKind.AzureTable)]
    public async Task A_server_that_starts_after_the_node_is_waited_for(MembershipKind kind)
    {
        Assert.SkipWhen(MembershipServer.Missing($"{kind}") is not null, $"No server was started: this needs {MembershipServer.Missing($"{kind}")}.");
        await using var server = await MembershipServer.StartAsync($"{kind}", Stop);
        await server.KillAsync(Stop);
        await WaitedForAsync(kind, server.Setting.Value, "", () => server.StartAsync(Stop));
    }

    [Fact(Explicit = true)]
    public async Task Redis_with_another_password_is_refused_and_one_that_cannot_write_yet_is_waited_for()
    {
        Assert.SkipWhen(MembershipServer.Missing("Redis") is not null, $"No server was started: this needs {MembershipServer.Missing("Redis")}.");
        await using var server = await MembershipServer.StartAsync("Redis", Stop);
        await PrepareAsync(MembershipKind.Redis, server.Setting.Value);
        await RefusedAsync(MembershipKind.Redis, $"{server.Setting.Value.Split(',')[0]},password=another", "cannot be used");

        await using var connection = await ConnectionMultiplexer.ConnectAsync($"{server.Setting.Value},allowAdmin=true");
        var redis = Assert.Single(connection.GetServers());
        await redis.ExecuteAsync("REPLICAOF", "127.0.0.1", Ports.Free());
        await WaitedForAsync(MembershipKind.Redis, server.Setting.Value, "the server only reads", () => redis.ExecuteAsync("REPLICAOF", "NO", "ONE"));

        // A driver that may not do what the table needs.
        await RefusedAsync(MembershipKind.Redis, $"{server.Setting.Value},$EVAL=", "cannot be used");

        // Without memory for a new table.
        await redis.FlushAllDatabasesAsync();
        await redis.ConfigSetAsync("maxmemory", "1");
        await WaitedForAsync(MembershipKind.Redis, server.Setting.Value, "OOM", () => redis.ConfigSetAsync("maxmemory", "0"));
    }

    [Fact(Explicit = true)]
    public async Task A_postgresql_database_gets_what_it_lacks_or_is_refused()
    {
        Assert.SkipWhen(MembershipServer.Missing("PostgreSql") is not null, $"No server was started: this needs {MembershipServer.Missing("PostgreSql")}.");
        await using var server = await MembershipServer.StartAsync("PostgreSql", Stop);
        var text = server.Setting.Value;
        await using var connection = new NpgsqlConnection($"{text};Pooling=false");
        await connection.OpenAsync(Stop);
        async Task<object?> SqlAsync(string sql)
        {
            await using var command = new NpgsqlCommand(sql, connection);
            return await command.ExecuteScalarAsync(Stop);
        }

        // Another feature of Orleans was there first, and an earlier script of ours.
        await SqlAsync("CREATE TABLE OrleansQuery (QueryKey varchar(64) PRIMARY KEY, QueryText varchar(8000) NOT NULL)");
        await SqlAsync("INSERT INTO OrleansQuery VALUES ('WriteToStorageKey', 'theirs'), ('GatewaysQueryKey', 'SELECT 1 FROM quicksilver_silo')");
        await PrepareAsync(MembershipKind.PostgreSql, text);
        Assert.Equal("theirs", await SqlAsync("SELECT QueryText FROM OrleansQuery WHERE QueryKey = 'WriteToStorageKey'"));
        Assert.NotEqual("SELECT 1 FROM quicksilver_silo", await SqlAsync("SELECT QueryText FROM OrleansQuery WHERE QueryKey = 'GatewaysQueryKey'"));
        await CleanUpAsync(text);

        await SqlAsync("ALTER DATABASE quicksilver SET default_transaction_read_only = on");
        NpgsqlConnection.ClearAllPools();
        await WaitedForAsync(MembershipKind.PostgreSql, text, "the server only reads", () => SqlAsync("ALTER DATABASE quicksilver RESET default_transaction_read_only"));

        // Of several, none of which takes writes yet. The driver asks each again after a while.
        await SqlAsync("ALTER DATABASE quicksilver SET default_transaction_read_only = on");
        NpgsqlConnection.ClearAllPools();
        var host = text.Split(';').Single(part => part.StartsWith("Port=", StringComparison.Ordinal))[5..];
        await WaitedForAsync(
            MembershipKind.PostgreSql, $"{text.Replace("Host=127.0.0.1", $"Host=127.0.0.1:{host},localhost:{host}", StringComparison.Ordinal)};Target Session Attributes=read-write;Host Recheck Seconds=1",
            "none of the servers", () => SqlAsync("ALTER DATABASE quicksilver RESET default_transaction_read_only"));

        await SqlAsync("UPDATE OrleansQuery SET QueryText = 'theirs'");
        await SqlAsync("DELETE FROM OrleansQuery WHERE QueryKey = 'GatewaysQueryKey'");
        await RefusedAsync(MembershipKind.PostgreSql, text, "without GatewaysQueryKey");
        await RefusedAsync(MembershipKind.PostgreSql, text.Replace("Database=quicksilver", "Database=none", StringComparison.Ordinal), "\"none\" does not exist");
    }

    /// <summary>Orleans removes the rows of the dead, by either of its queries.</summary>
    private static async Task CleanUpAsync(string text)
    {
        var table = new AdoNetClusteringTable(
            new ServiceCollection().BuildServiceProvider(), Options.Create(s_cluster),
            Options.Create(new AdoNetClusteringSiloOptions { Invariant = "Npgsql", ConnectionString = text }), NullLogger<AdoNetClusteringTable>.Instance);
        await table.InitializeMembershipTableAsync(true, Stop);
        foreach (var (port, status) in new[] { (1, SiloStatus.Active), (2, SiloStatus.Joining), (3, SiloStatus.Dead) })
        {
            var read = await table.ReadAllAsync(Stop);
            Assert.True(await table.InsertRowAsync(MemoryMembershipTable.Row(port, 1, status), read.Version.Next(), Stop));
        }

        // A vote, as every dead silo has one.
        var voted = await table.ReadAllAsync(Stop);
        var (dead, etag) = voted.Members.Single(row => row.Item1.Status == SiloStatus.Dead);
        dead.SuspectTimes = [Tuple.Create(dead.SiloAddress, new DateTime(2020, 1, 2, 3, 4, 5, 678, DateTimeKind.Utc))];
        Assert.True(await table.UpdateRowAsync(dead, etag, voted.Version.Next(), Stop));
        await table.CleanupDefunctSiloEntriesAsync(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero), Stop);
        Assert.Equal([1, 2], (await table.ReadAllAsync(Stop)).Members.Select(row => row.Item1.SiloAddress.Endpoint.Port).Order());
    }
}
