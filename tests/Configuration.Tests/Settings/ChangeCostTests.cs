using System.Text;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: a change of settings costs what it touches, and a listing costs its children.
/// Method: the bytes that a call allocates with 500 tenants and with 5,000 are compared. No node takes part.
/// </summary>
public sealed class ChangeCostTests
{
    [Theory]
    [InlineData("value")]
    [InlineData("new tenant")]
    [InlineData("first tenant deleted")]
    [InlineData("array")]
    [InlineData("rejection and correction")]
    [InlineData("beside an unused document")]
    public void TenTimesTheSettingsDoNotMakeAChangeMuchDearer(string change)
    {
        var (small, large) = (Allocated(500, change), Allocated(5_000, change));
        Assert.True(large < 2 * small, $"{small} bytes, and then {large}.");
    }

    [Fact]
    public void ALookupAllocatesNothing()
    {
        using var settings = WithTenants(10);
        settings.Put("Unused", "1");
        settings.Apply();
        Assert.Equal(0, Least(_ => Assert.True(
            settings.Provider.TryGet("TENANTS:t00003:name", out var _) && !settings.Provider.TryGet("Tenants:t00003:None", out var _))));
    }

    private static long Allocated(int tenants, string change)
    {
        using var settings = WithTenants(tenants);
        if (change == "beside an unused document")
        {
            settings.Put("Prices.json", $"[{string.Join(',', Enumerable.Range(0, tenants))}]");
            settings.Apply();
        }

        settings.Provider.Reject("Tenants:t00400", "It is closed.");
        return Least(round =>
        {
            switch (change)
            {
                case "new tenant":
                    settings.Put($"Tenants/new{round}/Name", "tea");
                    break;
                case "first tenant deleted":
                    settings.Rows.RemovePrefix(Encoding.UTF8.GetBytes($"Tenants/t{round:D5}/"));
                    break;
                case "array":
                    settings.Put("Tenants/t00007/Hosts.json", $$"""[{"Port":{{round}}},{"Port":1}]""");
                    break;
                case "rejection and correction":
                    settings.Put("Limits.json", "{");
                    Assert.Null(settings.Apply().InUse);
                    settings.Put("Limits.json", $"{round}");
                    break;
                default:
                    settings.Put("Tenants/t00007/Name", $"{round}");
                    break;
            }

            Assert.NotNull(settings.Apply().InUse);
            Assert.Equal(["Hosts", "Name"], settings.Provider.GetChildKeys([], "Tenants:t00007"));
        });
    }

    private static FedSettings WithTenants(int count)
    {
        var settings = new FedSettings([]);
        for (var i = 0; i < count; i++)
        {
            settings.Put($"Tenants/t{i:D5}/Name", "tea");
            settings.Put($"Tenants/t{i:D5}/Hosts.json", """[{"Port":80}]""");
        }

        settings.Apply();
        return settings;
    }

    /// <summary>The least of several calls leaves out first uses, and tables that grow.</summary>
    internal static long Least(Action<int> call) => Enumerable.Range(0, 5).Min(round =>
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        call(round);
        return GC.GetAllocatedBytesForCurrentThread() - before;
    });
}
