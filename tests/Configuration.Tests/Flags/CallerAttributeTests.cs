using System.Net.Http.Json;
using System.Security.Claims;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using Microsoft.FeatureManagement;
using Quicksilver.FeatureManagement;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

public interface IReportsGrain : IGrainWithIntegerKey
{
    Task<bool> HasReports();
}

public sealed class ReportsGrain(IFeatureManager flags) : Grain, IReportsGrain
{
    public Task<bool> HasReports() => flags.IsEnabledAsync("reports");
}

/// <summary>
/// Goal: each caller is judged by its own attributes, of any usual type. Method: a web application with a silo, and a real node.
/// </summary>
[Collection(FlagNode.Name)]
public sealed class CallerAttributeTests(Node node)
{
    private static readonly string[] s_plans = ["pro", "free", "pro", "free"];
    private static readonly string[] s_roles = ["editor", "admin"];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task No_way_to_reach_the_manager_gives_a_caller_the_plan_of_another()
    {
        await DefineAsync("plans", "plan in pro");
        await using var app = BuildWebApplication();
        var singleton = app.Services.GetRequiredService<IFeatureManager>();
        await using var pooled = app.Services.CreateAsyncScope();
        var (kept, ofEndedScope) = (pooled.ServiceProvider.GetRequiredService<IFeatureManager>(), ResolveInEndedScope(app.Services));
        var inRequest = new Dictionary<string, Func<IServiceProvider, Task<bool>>>
        {
            ["injected"] = services => services.GetRequiredService<IFeatureManager>().IsEnabledAsync("reports"),
            ["variants"] = services => services.GetRequiredService<IVariantFeatureManager>().IsEnabledAsync("reports", Stop).AsTask(),
            ["snapshot"] = services => services.GetRequiredService<IFeatureManagerSnapshot>().IsEnabledAsync("reports"),
            ["singleton"] = _ => singleton.IsEnabledAsync("reports"),
            ["pooled"] = _ => kept.IsEnabledAsync("reports"),
        };
        var anywhere = new Dictionary<string, Func<string, Task<bool>>>
        {
            ["job"] = plan => RunJobAsync(app.Services, plan),
            ["grain"] = plan => AsAsync(plan, app.Services.GetRequiredService<IGrainFactory>().GetGrain<IReportsGrain>(0).HasReports),
        };
        app.MapGet("/{way}/{plan}", (string way, string plan, Tenant tenant, IServiceProvider services) =>
        {
            tenant.Plan = inRequest.ContainsKey(way) ? plan : "of the request, which must not count";
            return inRequest.TryGetValue(way, out var evaluate) ? evaluate(services) : anywhere[way](plan);
        });
        await app.StartAsync(Stop);

        using var http = new HttpClient { BaseAddress = new(app.Urls.Single()) };
        foreach (var way in inRequest.Keys.Concat(anywhere.Keys))
        {
            await CheckAsync($"{way} in a request", plan => http.GetFromJsonAsync<bool>($"/{way}/{plan}", Stop));
        }

        await Task.WhenAll(anywhere.Select(way => CheckAsync(way.Key, way.Value)));
        await CheckAsync("a worker", plan => AsAsync(plan, () => singleton.IsEnabledAsync("reports")));
        await CheckAsync("an ended scope", plan => AsAsync(plan, () => ofEndedScope.IsEnabledAsync("reports")));
        await app.StopAsync(Stop);
    }

    [Fact]
    public async Task Every_kind_of_list_matches_and_what_cannot_be_used_is_reported_without_its_value()
    {
        await DefineAsync("roles", "roles in admin,7");
        using var app = new App(node.Url, builder => builder.AddQuicksilverFeatureManagement("roles", Wait));
        Task<bool> HasAsync(object roles) => app.Get<IFeatureManager>().IsEnabledAsync(
            "reports", app.Get<IFlagSegments>().ContextOf("ada", null, new Dictionary<string, object?> { ["roles"] = roles }));
        object[] lists =
        [
            s_roles, s_roles.ToHashSet(), s_roles.Select(role => role), new StringValues(s_roles), new StringValues("admin"),
            new List<int?> { null, 7 }, JsonSerializer.SerializeToElement(s_roles), JsonSerializer.SerializeToNode(s_roles)!,
        ];
        foreach (var list in lists)
        {
            Assert.True(await HasAsync(list), list.GetType().Name);
        }

        Assert.False(await HasAsync(s_roles[..1]));
        Assert.DoesNotContain("counts as missing", app.Log, StringComparison.Ordinal);
        Assert.False(await HasAsync(new[] { new Claim("role", "secret") }) || await HasAsync(new Claim("role", "secret")));
        Assert.Single(app.Log.Split('\n'), line => line.Contains("'roles' counts as missing", StringComparison.Ordinal));
        Assert.DoesNotContain("secret", app.Log, StringComparison.Ordinal);

        using var http = new HttpClient();
        using var answer = await http.PostAsJsonAsync(
            $"{node.Url}/flags/roles/ofrep/v1/evaluate/flags/reports", new { context = new { roles = new { admin = true } } }, Stop);
        Assert.Equal(
            "roles is an object", (string?)(await answer.Content.ReadFromJsonAsync<JsonNode>(Stop))!["metadata"]!["unusedAttributes"]);
        Assert.Matches(
            """quicksilver_flag_evaluations_total\{.*flag="reports",keyspace="roles",result="off"\} 1\b""",
            await http.GetStringAsync($"{node.Url}/metrics", Stop));
    }

    [Fact]
    public async Task The_users_of_an_organisation_get_one_result_with_and_without_a_context()
    {
        await node.PutAsync("orgs", ("inbox", "on"));
        await node.QsAsync("flag", "percent", "orgs", "inbox", "60", "--by", "org");
        await node.QsAsync("flag", "variant", "orgs", "inbox", "a", "--range", "0-50", "--by", "org", "--exact");
        await node.QsAsync("flag", "variant", "orgs", "inbox", "b", "--default");
        var attributes = new Dictionary<string, object?>();
        using var app = new App(node.Url, builder => builder.AddQuicksilverFeatureManagement("orgs", Wait).WithAttributes(_ => attributes));
        var (flags, seen) = (app.Get<IVariantFeatureManager>(), new SortedSet<string?>());

        Assert.False(await flags.IsEnabledAsync("inbox", Stop));
        Assert.Contains("draws by the attribute 'org', but was evaluated without it", app.Log, StringComparison.Ordinal);
        for (var org = 0; org < 30; org++)
        {
            attributes["org"] = org;
            var variant = (await flags.GetVariantAsync("inbox", Stop))?.Name;
            Assert.Equal(
                variant, (await flags.GetVariantAsync("inbox", app.Get<IFlagSegments>().ContextOf("ada", null, attributes), Stop))?.Name);
            seen.Add(variant);
        }

        Assert.Equal([null, "a", "b"], seen.ToList());
        Assert.DoesNotContain("WithTargeting", app.Log, StringComparison.Ordinal);
    }

    private static void Wait(QuicksilverSourceOptions options) => options.StartTimeout = Eventually.Deadline;

    private static async Task CheckAsync(string way, Func<string, Task<bool>> evaluate) =>
        Assert.Equal($"{way}: True,False,True,False", $"{way}: {string.Join(',', await Task.WhenAll(s_plans.Select(evaluate)))}");

    private static async Task<bool> AsAsync(string plan, Func<Task<bool>> evaluate)
    {
        RequestContext.Set("plan", plan);
        return await evaluate();
    }

    private static async Task<bool> RunJobAsync(IServiceProvider services, string plan)
    {
        await using var scope = services.CreateAsyncScope();
        scope.ServiceProvider.GetRequiredService<Tenant>().Plan = plan;
        return await scope.ServiceProvider.GetRequiredService<IFeatureManager>().IsEnabledAsync("reports");
    }

    private static IFeatureManager ResolveInEndedScope(IServiceProvider services)
    {
        using var scope = services.CreateScope();
        return scope.ServiceProvider.GetRequiredService<IFeatureManager>();
    }

    private WebApplication BuildWebApplication()
    {
        // In this environment, the container checks the lifetimes of all services.
        var builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { EnvironmentName = Environments.Development });
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        builder.Configuration["ConnectionStrings:quicksilver"] = node.Url;
        builder.UseOrleans(silo => silo.UseLocalhostClustering(Ports.Free(), Ports.Free()));
        builder.Services.AddScoped<Tenant>();
        builder.AddQuicksilverFeatureManagement("plans", Wait)
            .WithAttributes(services => new Dictionary<string, object?> { ["plan"] = services.GetRequiredService<Tenant>().Plan });
        return builder.Build();
    }

    private async Task DefineAsync(string keyspace, string constraint)
    {
        await node.PutAsync(keyspace, ("reports", "on"));
        await node.QsAsync("flag", "segment", keyspace, "chosen", "--where", constraint);
        await node.QsAsync("flag", "target", keyspace, "reports", "--segment", "chosen", "--exact");
    }

    private sealed class Tenant
    {
        public string? Plan { get; set; } = RequestContext.Get("plan") as string;
    }
}
