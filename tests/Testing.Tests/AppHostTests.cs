using System.Text.Json.Nodes;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Quicksilver.Testing.Tests;

/// <summary>
/// Goal: an Aspire app host can be published, and seeds flags whole. Method: app hosts in this process, without the orchestrator.
/// They are in this project because it has no node, whose packages conflict with Aspire's.
/// </summary>
public sealed class AppHostTests : IDisposable
{
    private const string Beta = """{"id":"beta","enabled":true,"variants":[{"name":"A"}]}""";

    private readonly TempDirectory _directory = new();

    [Fact]
    public async Task Published_application_gets_its_connection_string_from_a_secret_parameter()
    {
        var builder = Builder("--operation", "publish", "--publisher", "manifest", "--output-path", _directory.Sub("manifest.json"));
        builder.Services.AddLogging(logging => logging.ClearProviders());

        // Neither file exists: publishing must not read them.
        // snippet: aspire-flags
        var quicksilver = builder.AddQuicksilver("qs").WithKeyspace("shop", "shop.json").WithFlags("flags", "flags.json");
        // end snippet
        builder.AddContainer("web", "web").WithReference(quicksilver).WaitFor(quicksilver);
        await using var app = builder.Build();
        await app.RunAsync(TestContext.Current.CancellationToken);

        var manifest = await File.ReadAllTextAsync(_directory.Sub("manifest.json"), TestContext.Current.CancellationToken);
        var resources = JsonNode.Parse(manifest)!["resources"]!;
        Assert.Equal("{qs.connectionString}", (string?)resources["web"]!["env"]!["ConnectionStrings__quicksilver"]);
        Assert.Equal("parameter.v0", (string?)resources["qs"]?["type"]);
        Assert.Equal("{qs.value}", (string?)resources["qs"]!["connectionString"]);
        Assert.True((bool)resources["qs"]!["inputs"]!["value"]!["secret"]!);

        // Publishers for Compose, Kubernetes and Azure do not use the manifest; they follow the expression.
        var parameter = Assert.IsAssignableFrom<ParameterResource>(
            Assert.Single(quicksilver.Resource.ConnectionStringExpression.ValueProviders));
        Assert.Contains(parameter, builder.Resources);
        Assert.Empty(builder.Resources.OfType<ExecutableResource>());
    }

    [Fact]
    public void Seed_file_keeps_each_flag_whole_and_splits_settings()
    {
        var hub = Builder().AddQuicksilver("qs");
        string[] Keys(string json, bool isOfFlags)
        {
            var file = _directory.Sub("seed.json");
            File.WriteAllText(file, json);
            _ = isOfFlags ? hub.WithFlags("k", file, "p/") : hub.WithKeyspace("k", file, "p/");
            return [.. hub.Resource.Pending.Dequeue().Keys.Select(pair => $"{pair.Key}={pair.Value}")];
        }

        var byName = $$"""{ "beta": {{Beta}}, /* by hand */ "old": "off", "new": true, }""";
        Assert.Equal([$"p/beta={Beta}", "p/old=off", "p/new=true"], Keys(byName, isOfFlags: false));
        Assert.Equal([$"p/beta={Beta}", "p/old=off", "p/new=true"], Keys(byName, isOfFlags: true));
        Assert.Equal(
            [$"p/beta={Beta}"], Keys($$"""{ "Title": "Tea", "feature_management": { "feature_flags": [{{Beta}}] } }""", isOfFlags: true));

        Assert.Equal(["p/Cache/Enabled=True"], Keys("""{ "Cache": { "Enabled": true } }""", isOfFlags: false));
        Assert.Equal(
            ["p/cache/enabled=True", "p/title=Tea"], Keys("""{ "cache": { "enabled": true }, "title": "Tea" }""", isOfFlags: false));

        Assert.Contains(
            "'Title' is not a flag", Assert.Throws<FormatException>(() => Keys("""{ "Title": "Tea" }""", isOfFlags: true)).Message);
        Assert.Contains("'A' twice", Assert.Throws<FormatException>(() => Keys("""{ "a": true, "A": false }""", isOfFlags: true)).Message);
    }

    private static IDistributedApplicationBuilder Builder(params string[] args) =>
        DistributedApplication.CreateBuilder(new DistributedApplicationOptions { Args = args, DisableDashboard = true });

    public void Dispose() => _directory.Dispose();
}
