using System.ComponentModel.DataAnnotations;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: a value that the application's own rules refuse is not applied, and the message names its key. Method: hosts with only the
/// README's line, and transactions that change good keys beside the bad one.
/// </summary>
public sealed class OwnValidatorTests(Node node) : IClassFixture<Node>
{
    [Theory]
    [InlineData("range", "0")]
    [InlineData("condition", "13")]
    [InlineData("binding", "hidden")]
    public async Task A_refused_value_is_not_applied_and_only_its_key_is_named(string keyspace, string bad)
    {
        await node.PutAsync(keyspace, ("Paging/Size", "20"));
        using var app = Start(keyspace, salt: "from another source");
        var paging = app.Get<IOptionsMonitor<Paging>>();

        await node.PutAsync(keyspace, ("Banner", "tea"), ("Paging/Size", bad), ("Title", "shop"));
        await app.IsAsync(HealthStatus.Degraded, "refuses key 'Paging/Size'");
        Assert.Equal((20, null), (paging.CurrentValue.Size, app.Settings["Banner"]));
        Assert.DoesNotMatch("Banner|Title|hidden", app.Log);
        await Eventually.TrueAsync(
            async () => (await node.QsAsync("readers", keyspace, "--json")).Contains("Paging/Size", StringComparison.Ordinal),
            "a report that stops a rollout", TestContext.Current.CancellationToken);

        await node.PutAsync(keyspace, ("Paging/Size", "30"));
        await app.IsAsync(HealthStatus.Healthy);
        Assert.Equal((30, "tea"), (paging.CurrentValue.Size, app.Settings["Banner"]));
    }

    [Theory]
    [InlineData("started-range", "5000")]
    [InlineData("started-condition", "13")]
    public async Task An_application_that_starts_with_a_refused_value_is_unhealthy_until_it_is_corrected(string keyspace, string bad)
    {
        await node.PutAsync(keyspace, ("Banner", "tea"), ("Paging/Size", bad));
        using var app = Start(keyspace, salt: "from another source");

        await app.IsAsync(HealthStatus.Degraded, "started with key 'Paging/Size'");
        await Eventually.TrueAsync(
            async () => (await node.RunQsAsync("readers", keyspace, "--wait", "0.1")).Errors.Contains("Paging/Size", StringComparison.Ordinal),
            "a receipt that names the key", TestContext.Current.CancellationToken);

        await node.PutAsync(keyspace, ("Paging/Size", "30"));
        await app.IsAsync(HealthStatus.Healthy);
    }

    [Fact]
    public async Task Options_that_are_invalid_without_the_change_do_not_hold_it_back()
    {
        await node.PutAsync("lacking", ("Paging/Size", "20"));
        using var app = Start("lacking", salt: null);

        await node.PutAsync("lacking", ("Banner", "tea"));

        await app.HasAsync("Banner", "tea");
        await app.IsAsync(HealthStatus.Healthy);
    }

    [Fact]
    public async Task A_callback_that_throws_blames_the_key_that_its_exception_quotes()
    {
        await node.PutAsync("levels", ("Banner", "coffee"));
        using var app = new App(node.Url, builder =>
        {
            builder.AddQuicksilverConfiguration("levels", options => options.StartTimeout = Eventually.Deadline);
            builder.Logging.AddConfiguration(builder.Configuration.GetSection("Logging"));
        });

        await node.PutAsync("levels", ("Banner", "tea"), ("Logging/LogLevel/Shop", "Verbose"), ("Title", "shop"));

        await app.IsAsync(HealthStatus.Degraded, "after key 'Logging/LogLevel/Shop'");
        Assert.DoesNotMatch("Banner|Title|Verbose", app.Log);
    }

    private App Start(string keyspace, string? salt) => new(node.Url, builder =>
    {
        builder.Configuration.AddInMemoryCollection([new("Paging:Salt", salt)]);
        builder.AddQuicksilverConfiguration(keyspace, options => options.StartTimeout = Eventually.Deadline);
        builder.Services.AddOptions<Paging>().BindConfiguration("Paging").ValidateDataAnnotations().Validate(paging => paging.Size != 13);
    });

    public sealed class Paging
    {
        [Range(1, 200)]
        public int Size { get; set; } = 10;

        [Required]
        public string? Salt { get; set; }
    }
}
