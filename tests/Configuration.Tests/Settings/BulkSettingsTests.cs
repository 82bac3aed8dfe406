using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: settings change as a whole, also if a watch cannot deliver the revision. Method: a host against a real node.</summary>
public sealed class BulkSettingsTests(Node node) : IClassFixture<Node>
{
    [Fact]
    public async Task A_revision_that_is_too_large_for_the_watch_is_loaded_as_a_whole()
    {
        const int Keys = 10_001;
        await node.PutAsync("bulk", ("k0", "old"), ("k9999", "old"));
        using var app = new App(node.Url, "bulk");
        var seen = new ConcurrentQueue<string>();
        using var listening = ChangeToken.OnChange(
            app.Settings.GetReloadToken, () => seen.Enqueue($"{app.Settings.AsEnumerable().Count(pair => pair.Value == "new")}"));

        await node.PutAsync("bulk", [.. Enumerable.Range(0, Keys).Select(i => ($"k{i}", "new"))]);
        await node.PutAsync("bulk", ("after", "1"));

        await app.HasAsync("after", "1");
        await app.UntilAsync(() => !seen.IsEmpty);
        Assert.Equal([$"{Keys}"], seen.Distinct());
    }
}
