using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: the Consul port is off by default, and its answers are bounded. Method: its settings and its rows, without a node.</summary>
public sealed class ConsulPortTests
{
    private static NodeSettings Read(string consul) => SettingsReader.Read(
        new ConfigurationBuilder().AddCommandLine(
            [.. $"Role=hub NodeId=hub-0 DataDirectory=/data Hub:Members=hub-0=127.0.0.1:32000 {consul}".Trim().Split(' ').Select(setting => $"--Quicksilver:{setting}")]).Build(),
        "Production").Nodes[0];

    [Fact]
    public void The_port_is_off_until_it_is_set_with_a_keyspace()
    {
        Assert.Null(Read("").Consul);
        var node = Read("Consul:Port=8500 Consul:Keyspace=routes Consul:Reads=Linearizable");
        Assert.Equal(new(8500, KeyspaceName.Parse("routes"), IsLinearizable: true), node.Consul);
        Assert.Contains(NodeHost.PortsOf(node), port => port.Endpoint.Port == 8500);
    }

    [Theory]
    [InlineData("Consul:Port=8500", "Keyspace")]
    [InlineData("Consul:Keyspace=routes", "Port")]
    [InlineData("Consul:Port=65536 Consul:Keyspace=routes", "Port")]
    [InlineData("Consul:Port=8500 Consul:Keyspace=routes Consul:Reads=stale", "Reads")]
    public void A_missing_or_invalid_setting_is_named(string consul, string key) =>
        Assert.Equal($"Quicksilver:Consul:{key}", Assert.Throws<ConfigurationException>(() => Read(consul)).Key);

    [Fact]
    public async Task The_health_check_fails_at_a_node_that_is_not_ready()
    {
        var refused = await Assert.ThrowsAsync<QuicksilverException>(
            () => ConsulHealth.AnswerAsync(new DefaultHttpContext(), isReady: false));
        Assert.Equal(QuicksilverErrorCode.Unavailable, refused.Code);
    }

    [Fact]
    public void The_cache_of_indexes_keeps_those_in_use_and_proves_nothing_for_evicted_ones()
    {
        var cache = new ConsulIndexCache(maxEntries: 2);
        cache.NoteUnchanged(default, new(1), new(50));
        cache.NoteUnchanged(default, new(2), new(50));
        for (var other = 3; other < 9; other++)
        {
            cache.NoteUnchanged(default, new(other), new(50));
            Assert.Equal(new(50), cache.UnchangedUntil(default, new(1)));
        }

        Assert.Equal(new(2), cache.UnchangedUntil(default, new(2)));
    }

    [Fact]
    public void An_answer_ends_at_its_limits_of_bytes_keys_and_memory()
    {
        var value = new Entry(new byte[Limits.MaxValueBytes], default, new(1));
        void Fill(ConsulRows rows, int count, Entry? entry) => Enumerable.Range(0, count).ToList().ForEach(i => rows.Put($"{i}", entry));
        Fill(new(_ => { }), 15, value);
        Assert.Contains("16 MiB", Assert.Throws<BadRequestException>(() => Fill(new(_ => { }), 16, value)).Message, StringComparison.Ordinal);
        Assert.Contains("100000 keys", Assert.Throws<BadRequestException>(() => Fill(new(_ => { }), ConsulRows.MaxKeys + 1, null)).Message, StringComparison.Ordinal);
        var memory = new AnswerMemory(2 * Limits.MaxValueBytes);
        Assert.Equal(QuicksilverErrorCode.Overloaded, Assert.Throws<QuicksilverException>(() => Fill(new(bytes => memory.Take(bytes)), 3, value)).Code);
    }
}
