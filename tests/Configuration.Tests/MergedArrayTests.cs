using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: an item that comes back from an earlier source is logged. Method: a host with a settings file and a real node.</summary>
public sealed class MergedArrayTests(Node node) : IClassFixture<Node>
{
    [Theory]
    [InlineData("shorter", """["first","secret"]""", """["first"]""", "Shop:Admins:1")]
    [InlineData("emptied", """["secret"]""", "[]", "Shop:Admins:0")]
    [InlineData("field", """[{"Name":"a","Role":"secret"}]""", """[{"Name":"b"}]""", "Shop:Admins:0:Role")]
    public async Task Array_that_inherits_from_the_settings_file_is_logged_once(string keyspace, string imported, string edited, string setting)
    {
        await node.PutAsync(keyspace, ("Shop/Admins.json", imported));
        using var app = Start(keyspace, imported);
        Assert.DoesNotContain("merges arrays", app.Log, StringComparison.Ordinal);

        await node.PutAsync(keyspace, ("Shop/Admins.json", edited));
        await app.UntilAsync(() => app.Log.Contains($"also has '{setting}' from JsonStream", StringComparison.Ordinal));
        await node.PutAsync(keyspace, ("Other", "1"));
        await app.UntilAsync(() => app.Reloads >= 2);

        Assert.Equal(2, app.Log.Split("merges arrays").Length);
        Assert.DoesNotContain("secret", app.Log, StringComparison.Ordinal);
        using var restarted = Start(keyspace, imported);
        Assert.Contains($"also has '{setting}'", restarted.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Thousands_of_arrays_cause_few_scans_of_another_source_and_few_warnings()
    {
        var tenants = Enumerable.Range(0, 3000).ToList();
        await node.PutAsync("many", ("Tenants.json", JsonSerializer.Serialize(tenants.ToDictionary(n => $"t{n}", n => new[] { n }))));
        var source = new CountingSource();
        tenants.ForEach(n => source.Set($"Tenants:t{n}:1", "inherited"));

        using var app = new App(node.Url, builder =>
        {
            builder.Configuration.Sources.Add(source);
            builder.AddQuicksilverConfiguration("many", options => options.StartTimeout = Eventually.Deadline);
        });

        Assert.InRange(source.Scans, 1, tenants.Count / 5);
        Assert.InRange(app.Log.Split("merges arrays").Length - 1, 1, 10);
    }

    [Fact]
    public async Task Array_that_inherits_from_an_earlier_keyspace_is_logged()
    {
        await node.PutAsync("defaults", ("Shop.json", """{"Admins":["a","b"],"Hosts":["a"]}"""));
        await node.PutAsync("overrides", ("shop.json", """{"admins":["c"],"hosts":["c"]}"""));

        using var app = new App(node.Url, builder =>
        {
            builder.AddQuicksilverConfiguration("defaults", options => options.StartTimeout = Eventually.Deadline);
            builder.AddQuicksilverConfiguration("overrides", options => options.StartTimeout = Eventually.Deadline);
        });

        Assert.Contains("also has 'Shop:Admins:1' from Quicksilver keyspace 'defaults'", app.Log, StringComparison.Ordinal);
        Assert.Equal(2, app.Log.Split("merges arrays").Length);
    }

    private App Start(string keyspace, string admins) => new(node.Url, builder =>
    {
        builder.Configuration.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes($$"""{"Shop":{"Admins":{{admins}} } }""")));
        builder.AddQuicksilverConfiguration(keyspace, options => options.StartTimeout = Eventually.Deadline);
    });

    private sealed class CountingSource : ConfigurationProvider, IConfigurationSource
    {
        public int Scans { get; private set; }

        public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

        public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
        {
            Scans++;
            return base.GetChildKeys(earlierKeys, parentPath);
        }
    }
}
