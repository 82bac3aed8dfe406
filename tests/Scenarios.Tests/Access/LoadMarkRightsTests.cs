using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a caller makes tables wait only for keys that it may write. Method: a limited cluster.</summary>
public sealed class LoadMarkRightsTests(LimitedCluster limited) : IClassFixture<LimitedCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_mark_needs_the_right_to_write_its_whole_prefix()
    {
        limited.AddApplication("loader");
        await limited.QsAsync("keyspace", "create", "loaded");
        await limited.QsAsync("access", "add", "loader", "--write", "loaded/list/");
        await using var client = limited.Connect("loader", "hub");
        var keys = client.Keyspace("loaded");

        Assert.False(await new LoadMark(keys, default).BeginAsync(Stop));
        Assert.True(await new LoadMark(keys, "list/"u8.ToArray()).BeginAsync(Stop));

        var refused = await Assert.ThrowsAsync<QuicksilverException>(() => LoadMark.RemoveAllAsync(keys, default, Stop));
        Assert.Equal(QuicksilverErrorCode.AccessDenied, refused.Code);
        Assert.Equal(CommitStatus.Committed, (await LoadMark.RemoveAllAsync(keys, "list/"u8.ToArray(), Stop)).Status);
    }
}
