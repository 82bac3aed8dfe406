using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: valid settings are applied, whatever else their validator reads. Method: validators that depend on another source, on a
/// file, or on other options.
/// </summary>
public sealed class ValidatorInputTests(Node node) : IClassFixture<Node>
{
    [Theory]
    [InlineData("source")]
    [InlineData("keyspace")]
    [InlineData("file")]
    public async Task A_rejected_setting_is_applied_when_its_secret_arrives_in_a(string place)
    {
        var (keyspace, secrets, file) = ($"mail-{place}", $"secrets-{place}", node.PathOf($"password-{place}"));
        await node.PutAsync(keyspace, ("Title", "old"));
        await node.PutAsync(secrets, ("Other", "1"));
        var mounted = new ConfigurationBuilder().AddInMemoryCollection().Build();
        using var app = Start(keyspace, builder =>
        {
            builder.Configuration.AddConfiguration(mounted);
            builder.Configuration.AddQuicksilverConfiguration(secrets, options => options.StartTimeout = Eventually.Deadline);
            builder.Services.AddOptions<Mail>().BindConfiguration("Mail")
                .Validate(mail => !mail.Enabled || mail.Password is not null || File.Exists(file));
        });
        await node.PutAsync(keyspace, ("Mail/Enabled", "true"), ("Title", "new"));
        await app.IsAsync(HealthStatus.Degraded, "refuses key 'Mail/Enabled'");

        switch (place)
        {
            case "source":
                mounted["Mail:Password"] = "example";
                mounted.Reload();
                break;
            case "keyspace":
                await node.PutAsync(secrets, ("Mail/Password", "example"));
                break;
            default:
                await File.WriteAllTextAsync(file, "example");
                break;
        }

        await app.HasAsync("Title", "new");
        await app.IsAsync(HealthStatus.Healthy);
    }

    [Fact]
    public async Task An_application_that_started_without_its_secret_becomes_healthy_when_it_arrives()
    {
        var file = node.PathOf("late-password");
        await node.PutAsync("early", ("Mail/Enabled", "true"));
        using var app = Start("early", builder =>
            builder.Services.AddOptions<Mail>().BindConfiguration("Mail").Validate(mail => !mail.Enabled || File.Exists(file)));
        await app.IsAsync(HealthStatus.Degraded, "started with key 'Mail/Enabled'");

        await File.WriteAllTextAsync(file, "example");

        await app.IsAsync(HealthStatus.Healthy);
    }

    [Theory]
    [InlineData("function")]
    [InlineData("class")]
    public async Task A_validator_sees_the_change_in_the_other_options_that_it_reads(string kind)
    {
        await node.PutAsync(kind, ("Mail/Size", "5"), ("Quota/Size", "10"));
        using var app = Start(kind, builder =>
        {
            builder.Services.AddOptions<Quota>().BindConfiguration("Quota");
            var options = builder.Services.AddOptions<Mail>().BindConfiguration("Mail");
            if (kind == "function")
            {
                options.Validate<IOptionsMonitor<Quota>>((mail, quota) => mail.Size <= quota.CurrentValue.Size);
            }
            else
            {
                builder.Services.AddSingleton<IValidateOptions<Mail>, QuotaValidator>();
            }
        });
        var monitor = app.Get<IOptionsMonitor<Mail>>();
        Assert.Equal(5, monitor.CurrentValue.Size);

        await node.PutAsync(kind, ("Mail/Size", "50"), ("Quota/Size", "100"));
        await app.HasAsync("Mail:Size", "50");

        await node.PutAsync(kind, ("Quota/Size", "20"));
        await app.IsAsync(HealthStatus.Degraded, "refuses key 'Quota/Size'");
        Assert.Equal(50, monitor.CurrentValue.Size);

        await node.PutAsync(kind, ("Quota/Size", "100"));
        await app.IsAsync(HealthStatus.Healthy);
    }

    private App Start(string keyspace, Action<HostApplicationBuilder> add) => new(node.Url, builder =>
    {
        builder.AddQuicksilverConfiguration(keyspace, options => options.StartTimeout = Eventually.Deadline);
        add(builder);
    });

    public sealed class Mail
    {
        public bool Enabled { get; set; }

        public string? Password { get; set; }

        public int Size { get; set; }
    }

    public sealed class Quota
    {
        public int Size { get; set; }
    }

    private sealed class QuotaValidator(IOptionsMonitor<Quota> quota) : IValidateOptions<Mail>
    {
        public ValidateOptionsResult Validate(string? name, Mail options) =>
            options.Size <= quota.CurrentValue.Size ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail("Too large.");
    }
}
