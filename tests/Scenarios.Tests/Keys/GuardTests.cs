using System.Net;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;
using V1 = Quicksilver.Api.V1;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: people and applications meet the guards as docs/guards.md says. Method: the commands of the page, HTTP, gRPC and the SDK at a running cluster. What
/// each guard refuses is in GuardJudgeTests.
/// </summary>
public sealed class GuardTests(SharedCluster shared)
{
    private const string Name = "guarded";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => shared.Cluster;

    private async Task<QsRun> QsAsync(int expected, string node, params string[] args)
    {
        var run = await Cluster.QsAsync(node, args);
        Assert.True(run.ExitCode == expected, $"qs {string.Join(' ', args)} ended with {run.ExitCode}: {run.Errors}");
        return run;
    }

    [Fact]
    public async Task Guards_are_shown_set_refuse_and_are_overridden_over_every_protocol()
    {
        Assert.Contains("does not exist yet.", (await QsAsync(2, "hub", "guard", "set", Name, "--not-empty")).Errors, StringComparison.Ordinal);
        await QsAsync(0, "hub", "keyspace", "create", Name);
        await QsAsync(0, "hub", "put", Name, "old", "");
        var before = JsonElement.Parse((await QsAsync(0, "hub", "put", Name, "k", "v", "--json")).Output).GetProperty("revision").GetInt64();

        var shown = await QsAsync(2, "hub", "guard", "set", Name, "--not-empty", "--deletes", "2");
        Assert.Equal("old\tis empty\n", shown.Output);
        Assert.StartsWith("qs: Checked 2 stored values: 1 violates these guards.", shown.Errors, StringComparison.Ordinal);
        await QsAsync(0, "us", "guard", "set", Name, "--not-empty", "--deletes", "2", "--yes");
        Assert.Contains($"{Name}\n  not-empty\n  deletes 2\n", (await QsAsync(0, "hub", "guard", "list")).Output, StringComparison.Ordinal);

        var refused = await QsAsync(7, "us", "put", Name, "k", "");
        Assert.StartsWith($"qs: The guard 'not-empty' of keyspace '{Name}' refuses this: the value of 'k' is empty. If it is meant, repeat it with --override-guard", refused.Errors, StringComparison.Ordinal);
        await QsAsync(0, "us", "put", Name, "k", "", "--override-guard");
        Assert.Matches($"\tput\tk\toverrode not-empty\n$", (await QsAsync(0, "hub", "audit", Name)).Output);

        await ProtocolsAsync();

        // What deletes many keys in small steps is judged as a whole, and what brings back as any write.
        using var directory = new TempDirectory();
        await File.WriteAllTextAsync(directory.Sub("rows"), """{"key":"k","value":"v"}""", Stop);
        string[] import = ["import", Name, directory.Sub("rows"), "--delete-missing", "--yes", "--batch", "1"];
        Assert.Contains("4 keys would be deleted at once", (await QsAsync(7, "hub", import)).Errors, StringComparison.Ordinal);
        await QsAsync(0, "hub", [.. import, "--override-guard"]);
        string[] undo = ["undo", Name, "", "--to", $"{before}", "--yes"];
        await QsAsync(7, "hub", undo);
        await QsAsync(0, "hub", [.. undo, "--override-guard"]);
        Assert.Equal("k\nold\n", (await QsAsync(0, "hub", "scan", Name, "--keys-only")).Output);

        await File.WriteAllTextAsync(directory.Sub("schema"), "{\n  \"title\": \"Geöffnet\",\n  \"type\": \"object\"\n}\n", Stop);
        await QsAsync(0, "hub", "guard", "set", Name, "--schema", directory.Sub("schema"), "--yes");
        Assert.Contains("the value of 'k' breaks the schema: must be object", (await QsAsync(7, "hub", "put", Name, "k", "[]")).Errors, StringComparison.Ordinal);

        await File.WriteAllTextAsync(directory.Sub("schema"), """{ "x-team": "shop", "uniqueItems": true, "widget": 1 }""", Stop);
        Assert.Contains("check nothing (at #/widget)", (await QsAsync(0, "hub", "guard", "set", Name, "--schema", directory.Sub("schema"), "--yes")).Errors, StringComparison.Ordinal);
        Assert.Contains("at /1: must differ from item 0", (await QsAsync(7, "hub", "put", Name, "k", "[1,1]")).Errors, StringComparison.Ordinal);

        await QsAsync(0, "us", "guard", "remove", Name);
        await QsAsync(0, "us", "put", Name, "k", "");
    }

    /// <summary>Leaves three keys more.</summary>
    private async Task ProtocolsAsync()
    {
        await using var client = Cluster.Connect("eu");
        var keyspace = client.Keyspace(Name);
        var e = await Assert.ThrowsAsync<QuicksilverException>(() => keyspace.PutAsync("sdk", "", cancellation: Stop).AsTask());
        Assert.Equal((QuicksilverErrorCode.GuardRefused, WriteOutcome.NotCommitted, false), (e.Code, e.Outcome, e.IsTransient));
        Assert.Equal(ErrorReasons.Overridable, e.Reasons);
        await keyspace.PutAsync("sdk", "", new() { OverrideGuard = true }, Stop);

        using var http = new HttpClient();
        async Task<HttpStatusCode> PutAsync(string query)
        {
            using var response = await http.PutAsync(new Uri($"http://127.0.0.1:{Cluster.HttpPort("us")}/v1/{Name}/http{query}"), new ByteArrayContent([]), Stop);
            if (!response.IsSuccessStatusCode)
            {
                var problem = JsonElement.Parse(await response.Content.ReadAsStringAsync(Stop));
                Assert.Equal("""["Overridable"]""", problem.GetProperty("reasons").GetRawText());
                Assert.EndsWith("the value of 'http' is empty.", problem.GetProperty("summary").GetString(), StringComparison.Ordinal);
            }

            return response.StatusCode;
        }

        Assert.Equal((HttpStatusCode.UnprocessableEntity, HttpStatusCode.OK), (await PutAsync(""), await PutAsync("?overrideGuard=true")));

        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{Cluster.HttpPort("us")}");
        var put = new V1.PutRequest { Keyspace = Name, Key = ByteString.CopyFromUtf8("grpc") };
        var grpc = new V1.Quicksilver.QuicksilverClient(channel);
        var refused = await Assert.ThrowsAsync<RpcException>(() => grpc.PutAsync(put, cancellationToken: Stop).ResponseAsync);
        Assert.Equal((StatusCode.FailedPrecondition, "Overridable"), (refused.StatusCode, refused.Trailers.GetValue("quicksilver-reasons")));
        put.Options = new() { OverrideGuard = true };
        await grpc.PutAsync(put, cancellationToken: Stop);
    }
}
