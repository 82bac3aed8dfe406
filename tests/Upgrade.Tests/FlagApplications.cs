using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// An application with the packages of a released build and one with today's, which both run while their node is upgraded. Each user must
/// get the same flags from both and from the node, before and afterwards.
/// </summary>
internal sealed class FlagApplications : IDisposable
{
    private const string Keyspace = "rollouts";
    private const int Users = 100;

    private const string Rollout = """
        {"enabled":true,"conditions":{"client_filters":[{"name":"Microsoft.Targeting","parameters":{"Audience":
        {"Groups":[{"Name":"odd","RolloutPercentage":50}],"DefaultRolloutPercentage":30}}}]},"variants":[{"name":"a"},{"name":"b"}],
        "allocation":{"percentile":[{"variant":"a","from":0,"to":40},{"variant":"b","from":40,"to":100}]}}
        """;

    /// <summary>The applications read with the prefix <c>prod/</c> too, so they and the node hash different names for one key.</summary>
    private static readonly string[] Names = ["shop/half", "staged"];

    private readonly HttpClient _http;
    private readonly List<IHost> _hosts = [];
    private string _ofApplications = "";
    private string _ofNode = "";

    private FlagApplications(string address) => _http = new() { BaseAddress = new($"http://{address}"), Timeout = Eventually.Deadline };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <param name="address">The HTTP port of a node of that build.</param>
    public static async Task<FlagApplications> StartAsync(ReleasedBuild build, string address)
    {
        var applications = new FlagApplications(address);
        await applications.PutAsync("", "");
        await applications.PutAsync("/shop/half", Rollout);
        await applications.PutAsync("/prod/staged", Rollout.Replace("{\"enabled\"", "{\"id\":\"staged\",\"enabled\""));
        await applications.PutAsync("/Title", "before");
        applications._hosts.Add(PackageHost.Build(build, applications._http.BaseAddress!, Keyspace));
        applications._hosts.Add(PackageHost.Build(null, applications._http.BaseAddress!, Keyspace));
        (applications._ofApplications, applications._ofNode) = (await AnswersAsync(applications._hosts[0]), await applications.AnswersOfNodeAsync());
        Assert.Equal(applications._ofApplications[..Users], applications._ofNode[..Users]);
        Assert.Equal("-ab", string.Concat(applications._ofApplications.Distinct().Order()));
        await applications.CheckAsync("before");
        return applications;
    }

    /// <summary>Both applications follow a change, and nobody has moved.</summary>
    public async Task CheckAsync(string title)
    {
        await PutAsync("/Title", title);
        await PutAsync($"/{title}", "on");
        foreach (var services in _hosts.Select(host => host.Services))
        {
            await Eventually.TrueAsync(
                async () => services.GetRequiredService<IConfiguration>()["Title"] == title
                    && await services.GetRequiredService<IFeatureManager>().IsEnabledAsync(title),
                "a new setting and a new flag", Stop);
        }

        Assert.Equal(_ofApplications, await AnswersAsync(_hosts[0]));
        Assert.Equal(_ofApplications, await AnswersAsync(_hosts[1]));
        Assert.Equal(_ofNode, await AnswersOfNodeAsync());
    }

    public void Dispose()
    {
        _hosts.ForEach(host => host.Dispose());
        _http.Dispose();
    }

    private static IEnumerable<(string Name, TargetingContext Who)> Questions() =>
        from name in Names
        from user in Enumerable.Range(0, Users)
        select (name, new TargetingContext { UserId = $"user-{user}", Groups = user % 2 == 1 ? ["odd"] : [] });

    private static async Task<string> AnswersAsync(IHost host)
    {
        var (features, answers) = (host.Services.GetRequiredService<IVariantFeatureManager>(), "");
        foreach (var (name, who) in Questions())
        {
            answers += (await features.GetVariantAsync(name, who, Stop))?.Name ?? "-";
        }

        return answers;
    }

    private async Task<string> AnswersOfNodeAsync()
    {
        var answers = "";
        foreach (var (name, who) in Questions())
        {
            using var response = await _http.PostAsJsonAsync(
                $"/flags/{Keyspace}/ofrep/v1/evaluate/flags/{(name == "staged" ? "prod/staged" : name)}",
                new { context = new { targetingKey = who.UserId, groups = who.Groups } }, Stop);
            var answer = await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonNode>(Stop);
            answers += (bool)answer!["metadata"]!["enabled"]! ? (string?)answer["variant"] : "-";
        }

        return answers;
    }

    private async Task PutAsync(string key, string value)
    {
        using var content = new StringContent(value);
        using var response = await _http.PutAsync($"/v1/{Keyspace}{key}", value.Length == 0 ? null : content, Stop);

        // So that the reads that follow see the write.
        _http.DefaultRequestHeaders.Remove("Quicksilver-Session");
        _http.DefaultRequestHeaders.Add("Quicksilver-Session", response.EnsureSuccessStatusCode().Headers.GetValues("Quicksilver-Session"));
    }
}
