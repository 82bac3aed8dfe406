using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Client.Tests;

/// <summary>Goal: options come from the configuration, and a mistake stops the start. Method: hosts without a cluster.</summary>
public sealed class RegistrationTests
{
    private const string None = "ConnectionStrings:quicksilver=none";

    public static TheoryData<string> Options =>
    [
        .. typeof(QuicksilverClientOptions).GetProperties().Where(option => !option.PropertyType.IsSubclassOf(typeof(Delegate)))
            .Select(option => option.Name),
    ];

    /// <summary>Where the first call and the second call name an identity.</summary>
    public static MatrixTheoryData<string, string> PlacesOfIdentities => new(["nowhere", "setting", "string", "option"], ["string", "option"]);

    [Theory]
    [MemberData(nameof(Options))]
    public void Each_option_binds_from_a_single_value(string name)
    {
        var (options, property) = (new QuicksilverClientOptions(), typeof(QuicksilverClientOptions).GetProperty(name)!);
        var text = property.GetValue(options) switch
        {
            bool isOn => $"{!isOn}",
            TimeSpan => "00:00:07",
            _ => "node:1",
        };

        ClientSettings.Bind(NewBuilder($"Client:{name}={text}").Configuration.GetSection("Client"), options);

        Assert.Equal(text, Samples.Describe(property.GetValue(options)).Trim('[', ']'));
    }

    [Theory]
    [InlineData("Other=1", "ConnectionStrings:quicksilver is missing")]
    [InlineData("ConnectionStrings:quicksilver=Gateway=127.0.0.1:80a80", "is not HOST:PORT")]
    [InlineData("ConnectionStrings:quicksilver=https://127.0.0.1:1;Credentials=absent.key", "absent.key")]
    [InlineData("ConnectionStrings:quicksilver=https://127.0.0.1:1;Certificate=a.pem", "Certificate needs Gateway")]
    [InlineData($"{None} Quicksilver:Client:Gateways=127.0.0.1:1", "both a connection string and Gateways")]
    [InlineData($"{None} Quicksilver:Client:Dedline=5s", "Quicksilver:Client:Dedline is unknown")]
    [InlineData($"{None} Quicksilver:Client:Deadline=1", "write a time")]
    public async Task A_mistake_stops_the_start(string settings, string cause)
    {
        Action<HostApplicationBuilder>[] overloads = [one => one.AddQuicksilverClient(), one => one.Services.AddQuicksilverClient()];
        foreach (var add in overloads.Take(settings.Contains("Quicksilver:Client:", StringComparison.Ordinal) ? 1 : 2))
        {
            var builder = NewBuilder(settings.Split(' '));
            add(builder);
            using var host = builder.Build();

            Assert.Contains(cause, (await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync())).Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_callback_runs_once_at_the_start_and_the_client_has_one_health_check(bool hasConfiguration)
    {
        var (builder, calls) = (NewBuilder(None), 0);
        builder.Services.AddQuicksilverClient(_ => calls++);
        if (hasConfiguration)
        {
            builder.AddQuicksilverClient();
        }

        using var host = builder.Build();
        await host.StartAsync();
        Assert.Equal(1, calls);

        Assert.Single(host.Services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations);
        var client = (QuicksilverClient)host.Services.GetRequiredService<IQuicksilverClient>();
        Assert.Equal(1, calls);
        Assert.True(client.HasNoCluster, "The client must use the connection string.");
    }

    [Fact]
    public async Task An_invalid_address_in_code_stops_the_start()
    {
        var builder = NewBuilder();
        builder.Services.AddQuicksilverClient(options => options.Gateways.Add("127.0.0.1:80a80"));
        using var host = builder.Build();

        await Assert.ThrowsAsync<ArgumentException>(() => host.StartAsync());
    }

    [Theory]
    [InlineData("http://127.0.0.1:2,http://127.0.0.1:1", true)]
    [InlineData("http://127.0.0.1:3", false)]
    [InlineData("none", false)]
    public async Task A_second_registration_with_other_addresses_stops_the_start(string second, bool starts)
    {
        var builder = NewBuilder("ConnectionStrings:quicksilver=Endpoint=http://127.0.0.1:1,http://127.0.0.1:2");
        builder.Services.AddQuicksilverClient().AddQuicksilverClient(options => options.ConnectionString = second);
        using var host = builder.Build();

        var failure = await Record.ExceptionAsync(() => host.StartAsync(TestContext.Current.CancellationToken));

        Assert.Equal(starts ? null : true, failure?.Message.Contains("AddKeyedQuicksilverClient", StringComparison.Ordinal));
    }

    [Fact]
    public void A_call_without_the_configuration_does_not_add_the_gateways_of_its_section()
    {
        var builder = NewBuilder("Quicksilver:Client:Gateways:0=127.0.0.1:2", "Quicksilver:Client:Own=1");
        QuicksilverClientOptions? used = null;
        builder.Services.AddQuicksilverClient(options => (used = options).Gateways.Add("127.0.0.1:1"));
        using var host = builder.Build();

        host.Services.GetRequiredService<IQuicksilverClient>();

        Assert.Equal(["127.0.0.1:1"], used!.Gateways);
    }

    /// <summary>The missing file shows that the first call's identity is in use.</summary>
    [Theory]
    [InlineData("https://127.0.0.1:1;Gateway=127.0.0.1:2")]
    [InlineData("https://127.0.0.1:1")]
    public async Task A_second_registration_that_repeats_only_addresses_keeps_the_identity(string second)
    {
        var builder = NewBuilder("ConnectionStrings:quicksilver=https://127.0.0.1:1;Gateway=127.0.0.1:2");
        builder.Services.AddQuicksilverClient(options => options.Credentials = "first.key")
            .AddQuicksilverClient(options => options.ConnectionString = second);
        using var host = builder.Build();

        var failure = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync(TestContext.Current.CancellationToken));

        Assert.Contains("first.key", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_callback_that_finds_no_connection_string_leaves_that_of_the_configuration()
    {
        var builder = NewBuilder(None);
        builder.Services.AddQuicksilverClient(options => options.ConnectionString = null);
        using var host = builder.Build();

        Assert.True(((QuicksilverClient)host.Services.GetRequiredService<IQuicksilverClient>()).HasNoCluster);
    }

    [Theory]
    [MemberData(nameof(PlacesOfIdentities))]
    public async Task A_second_registration_with_another_identity_stops_the_start(string first, string second)
    {
        const string Node = "https://127.0.0.1:1";
        static Action<QuicksilverClientOptions> Name(string place, string file) => place switch
        {
            "option" => options => options.Credentials = file,
            "string" => options => options.ConnectionString = $"{Node};Credentials={file}",
            _ => _ => { },
        };
        var builder = NewBuilder($"ConnectionStrings:quicksilver={Node}{(first == "setting" ? ";Credentials=first.key" : "")}");
        builder.Services.AddQuicksilverClient(Name(first, "first.key")).AddQuicksilverClient(Name(second, "second.key"));
        using var host = builder.Build();

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync(TestContext.Current.CancellationToken));

        Assert.Contains("different identities", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_second_registration_configures_the_client()
    {
        var builder = NewBuilder(None, "ConnectionStrings:other=none");
        builder.Services.AddQuicksilverClient(null).AddQuicksilverClient(options => options.MergeReads = false);
        builder.AddKeyedQuicksilverClient("other");
        builder.AddKeyedQuicksilverClient("other", options => options.MergeReads = false);
        using var services = builder.Services.BuildServiceProvider();

        Assert.False(((QuicksilverClient)services.GetRequiredService<IQuicksilverClient>()).MergesReads);
        Assert.False(((QuicksilverClient)services.GetRequiredKeyedService<IQuicksilverClient>("other")).MergesReads);
    }

    [Fact]
    public async Task Without_a_cluster_the_host_starts_and_its_table_does_not_pose_as_empty()
    {
        var builder = NewBuilder(None);
        builder.AddQuicksilverClient().AddTable<string>("one").AddTable<string>("two").AddTable<string>("one").AddTable<int>("one");
        using var host = builder.Build();
        await host.StartAsync();

        Assert.Throws<QuicksilverException>(() => host.Services.GetRequiredKeyedService<ITable<string>>("one").Current);
        var ambiguous = Assert.Throws<InvalidOperationException>(host.Services.GetRequiredService<ITable<string>>);
        Assert.Contains("one, two", ambiguous.Message, StringComparison.Ordinal);
    }

    private static HostApplicationBuilder NewBuilder(params string[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine(settings);
        return builder;
    }
}
