using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>A repository with its pipeline, and the doors through which a person changes the same keyspace.</summary>
internal sealed class OnCall(LiveCluster cluster, Site site, QuicksilverClient client, string name) : IAsyncDisposable
{
    private readonly TempDirectory _repository = new();

    public string Name => name;

    public Site Site => site;

    public QuicksilverClient Client => client;

    public bool IsStaged { get; private set; }

    /// <summary>The keyspace that writers use.</summary>
    public string Written => IsStaged ? RolloutNames.Next(name) : name;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static async Task<OnCall> StartAsync(LiveCluster cluster, string name)
    {
        var client = cluster.Connect("hub");
        await client.Catalog.CreateAsync(name, cancellation: Stop);
        return new(cluster, await Site.EnterAsync([cluster.Gateway("hub")], mayWrite: true), client, name);
    }

    public async Task StageAsync(string plan)
    {
        await QsAsync($"rollout set {name} {plan}");
        IsStaged = true;
    }

    /// <param name="code">Null if any exit code will do.</param>
    public async Task<QsRun> QsAsync(string line, int? code = 0)
    {
        var run = await cluster.QsAsync("hub", line.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        Assert.True(run.ExitCode == (code ?? run.ExitCode), $"qs {line}: exit code {run.ExitCode}: {run.Output}{run.Errors}");
        return run;
    }

    /// <summary>Runs <c>qs plan</c> or <c>qs apply</c> on a commit with these keys. Returns its lines of JSON.</summary>
    public async Task<JsonElement[]> RunPipelineAsync(string command, IReadOnlyDictionary<string, string> files, int? code = 0)
    {
        var file = _repository.Sub("keys.json");
        await File.WriteAllTextAsync(file, JsonSerializer.Serialize(files), Stop);
        var run = await QsAsync($"{command} {Written} {file} --format json --json --max-delete 100%", code);
        return [.. run.Output.TrimEnd().Split('\n').Select(line => JsonElement.Parse(line))];
    }

    public static IEnumerable<string> DriftOf(JsonElement[] plan) =>
        plan.SkipLast(1).Where(step => step.GetProperty("event").GetString() == "drift").Select(step => $"{step.GetProperty("key")}");

    public static Revision RevisionOf(JsonElement[] plan) => new(plan[^1].GetProperty("revision").GetInt64());

    /// <summary>As the hub has it.</summary>
    public Task<SortedDictionary<string, string>> ReadAsync(string copy) => ReadAsync(client.Keyspace(copy), ReadOptions.Linearizable);

    public static async Task<SortedDictionary<string, string>> ReadAsync(IKeyspace keyspace, ReadOptions options) => new(
        await keyspace.ScanAsync(new() { Read = options }, Stop).ToDictionaryAsync(row => $"{row.Key}", row => row.Entry.Text, null, Stop),
        StringComparer.Ordinal);

    /// <summary>A change in the dashboard, which must succeed. Returns the answer.</summary>
    public async Task<string> SendAsync(HttpMethod method, string target, string? body = null, params (string, string)[] headers)
    {
        using var answer = await site.SendAsync(method, target, body, [Site.Change, .. headers]);
        var text = await answer.Content.ReadAsStringAsync(Stop);
        Assert.True(answer.IsSuccessStatusCode, $"{method} {target}: {(int)answer.StatusCode} {text}");
        return text;
    }

    /// <param name="value">Null to delete the key.</param>
    public async Task EditInDashboardAsync(string key, string? value)
    {
        var seen = await client.Keyspace(Written).GetAsync(key, ReadOptions.Linearizable, Stop);
        await SendAsync(
            value is null ? HttpMethod.Delete : HttpMethod.Put, $"/v1/{Written}/{key}", value,
            seen is null ? ("If-None-Match", "*") : ("If-Match", $"\"{seen.Revision}\""));
    }

    public async Task UndoInDashboardAsync(Revision revision)
    {
        string Request(string? digest) => JsonSerializer.Serialize(new { revision = revision.Value, digest });
        var preview = JsonElement.Parse(await SendAsync(HttpMethod.Post, $"/api/undo/{name}/preview", Request(null)));
        await SendAsync(HttpMethod.Post, $"/api/undo/{name}/run", Request(preview.GetProperty("digest").GetString()));
    }

    /// <summary>Sends what the page has shown with the order, as its button does.</summary>
    public async Task OrderInDashboardAsync(string order)
    {
        var shown = await site.GetAsync(
            $"/api/rollouts/{name}", page => page.GetProperty("orders").EnumerateArray().Any(one => one.GetString() == order), $"'{order}'");
        var listed = (await site.GetAsync($"/api/rollouts/{name}/pending")).GetProperty("listed").GetString();
        var step = shown.GetProperty("step").GetString();
        await SendAsync(HttpMethod.Post, $"/api/orders/{name}/{order}", JsonSerializer.Serialize(new { confirm = name, step, listed }));
    }

    public async ValueTask DisposeAsync()
    {
        await site.DisposeAsync();
        await client.DisposeAsync();
        _repository.Dispose();
    }
}
