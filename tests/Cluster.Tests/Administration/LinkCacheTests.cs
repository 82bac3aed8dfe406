using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Quicksilver.Cluster.Tests;

/// <summary>Goal: a link is shared, stays while it is used, and is closed when idle. Method: links that are never started, and a fake clock.</summary>
public sealed class LinkCacheTests
{
    [Fact]
    public async Task Only_a_link_without_users_is_closed_after_a_minute()
    {
        var (time, opened) = (new FakeTimeProvider(), new List<string>());
        await using var cache = new LinkCache(
            gateways =>
            {
                opened.Add(gateways[0]);
                return new(new() { Gateways = gateways }, time, NullLoggerFactory.Instance);
            },
            time);
        void UseOnce(string region) => cache.Use(region, [$"{region}:1"]).Release();

        await using var held = cache.Use("eu", ["eu:1"]);
        UseOnce("eu");
        UseOnce("us");
        time.Advance(TimeSpan.FromSeconds(40));
        UseOnce("us");
        Assert.Equal(["eu:1", "us:1"], opened);
        time.Advance(TimeSpan.FromMinutes(2));
        UseOnce("eu");
        UseOnce("us");
        Assert.Equal(["eu:1", "us:1", "us:1"], opened);
    }
}
