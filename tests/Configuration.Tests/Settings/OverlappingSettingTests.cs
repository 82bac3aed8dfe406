using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: a setting that several sources or keys have never gets a wrong value in silence. Method: hosts and a real node.</summary>
public sealed class OverlappingSettingTests(Node node) : IClassFixture<Node>
{
    private const string File = """{"Title":"Tea","Admins":[{"Name":"ada","Role":"owner"},{"Name":"mallory"}]}""";

    [Theory]
    [InlineData("host")]
    [InlineData("classic")]
    [InlineData("plain")]
    public async Task Array_hides_the_items_of_an_earlier_source(string kind)
    {
        await node.PutAsync(kind, ("Admins.json", """[{"Name":"bob","Role":null}]"""));
        using var files = new TempDirectory();
        await System.IO.File.WriteAllTextAsync(files.Sub("settings.json"), File, TestContext.Current.CancellationToken);
        void AddFile(IConfigurationBuilder builder) =>
            builder.AddJsonFile(files.Sub("settings.json")).AddInMemoryCollection([new("ConnectionStrings:quicksilver", node.Url)]);
        var (modern, plain) = (Host.CreateEmptyApplicationBuilder(null), new ConfigurationBuilder());
        AddFile(modern.Configuration);
        AddFile(plain);

        using var owner = kind switch
        {
            "host" => modern.AddQuicksilverConfiguration(kind, Patient).Configuration as IDisposable,
            "classic" => new HostBuilder().ConfigureAppConfiguration(AddFile).AddQuicksilverConfiguration(kind, Patient).Build(),
            _ => plain.AddQuicksilverConfiguration(kind, Patient).Build() as IDisposable,
        };

        var settings = owner as IConfiguration ?? (IConfiguration)((IHost)owner!).Services.GetService(typeof(IConfiguration))!;
        Assert.Equal([new Admin { Name = "bob" }], settings.GetSection("Admins").Get<Admin[]>()!);
        Assert.Equal(("Tea", null, null), (settings["Title"], settings["Admins:1:Name"], settings["Admins:0:Role"]));
    }

    [Theory]
    [InlineData("flat", """[{"Host":"b","Tls":{"Verify":true}}]""", "Up:0:Port")]
    [InlineData("nested", """[{"Host":"b","Port":1,"Tls":{"Name":"b"}}]""", "Up:0:Tls:Verify")]
    public async Task Item_that_would_get_null_for_a_setting_of_an_earlier_source_is_rejected(string keyspace, string items, string path)
    {
        await node.PutAsync(keyspace, ("Up.json", """[{"Host":"a","Port":443},{"Host":"second"}]"""));
        using var app = new App(node.Url, builder =>
        {
            builder.Configuration.AddInMemoryCollection([new("Up:0:Host", "local"), new("Up:0:Port", "5001"), new("Up:0:Tls:Verify", "false")]);
            builder.AddQuicksilverConfiguration(keyspace, Patient);
        });

        await node.PutAsync(keyspace, ("Up.json", items));
        await app.IsAsync(HealthStatus.Degraded, $"leaves out '{path}'");
        Assert.Equal("a", app.Settings["Up:0:Host"]);
    }

    [Fact]
    public async Task Array_hides_an_earlier_keyspace_while_it_exists_and_not_the_settings_of_the_client()
    {
        await node.PutAsync("defaults", ("Hosts.json", """["a","b"]"""));
        await node.PutAsync("overrides", ("hosts.json", "[]"), ("Quicksilver/Client/Gateways.json", "[]"));
        using var app = new App(node.Url, builder =>
        {
            builder.Configuration.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes("""{"Quicksilver":{"Client":{"Gateways":["a:1"]}}}""")));
            builder.AddQuicksilverConfiguration("defaults", Patient).AddQuicksilverConfiguration("overrides", Patient);
        });

        Assert.Empty(app.Settings.GetSection("Hosts").GetChildren());
        Assert.Equal("a:1", ClientSettings.WithoutKeyspaces(app.Settings)["Quicksilver:Client:Gateways:0"]);
        await node.PutAsync("overrides", ("hosts.json", "{}"));
        await app.HasAsync("Hosts:1", "b");
    }

    [Fact]
    public async Task Key_that_another_spelling_overrides_degrades_the_application()
    {
        await node.PutAsync("spellings", ("Shop/Title", "new"), ("Shop:Title", "old"));
        using var app = new App(node.Url, "spellings");

        await app.IsAsync(HealthStatus.Degraded, "Key 'Shop/Title' has no effect");
        await node.PutAsync("spellings", ("Shop:Title", "new"));
        await app.IsAsync(HealthStatus.Healthy);
    }

    private static void Patient(QuicksilverSourceOptions options) => options.StartTimeout = Eventually.Deadline;

    public sealed record Admin
    {
        public string? Name { get; set; }

        public string? Role { get; set; }

        public int Weight { get; set; } = 1;
    }
}
