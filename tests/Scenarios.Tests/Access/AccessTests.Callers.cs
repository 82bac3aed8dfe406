using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Api.V1;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;
using V1Condition = Quicksilver.Api.V1.Condition;
using V1Mutation = Quicksilver.Api.V1.Mutation;

namespace Quicksilver.Scenarios.Tests;

/// <content>How each cell is asked: over HTTP, over gRPC and by the .NET client.</content>
public sealed partial class AccessTests
{
    private HttpClient HttpOf(string node, string name, Credentials? credentials)
    {
        var handler = new SocketsHttpHandler { SslOptions = new() { RemoteCertificateValidationCallback = (_, _, _, _) => true } };
        if (CertificateOf(name) is { } file)
        {
            var certificate = X509Certificate2.CreateFromPemFile(PathOf($"{file}.pem"), PathOf($"{file}.key"));
            handler.SslOptions.ClientCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true);
        }

        var client = new HttpClient(handler) { BaseAddress = new($"https://127.0.0.1:{_cluster.HttpPort(node)}"), Timeout = TimeSpan.FromSeconds(60) };
        if (credentials is not null)
        {
            client.DefaultRequestHeaders.Authorization = new("Bearer", credentials.CreateToken(TimeProvider.System.GetUtcNow()));
        }

        _clients.Add(client);
        return client;
    }

    /// <summary>What was read or done; with an exclamation mark in front where it was refused.</summary>
    private async Task<string> HttpAsync(HttpClient http, string node, string operation)
    {
        var words = operation.Split(' ');
        if (words[0] is "resolve" or "update" or "catalog" or "ping" or "health")
        {
            return NotAsked;
        }

        if (words is ["consul", var path])
        {
            using var answer = await http.GetAsync($"https://127.0.0.1:{_cluster.ConsulPort(node)}/v1/kv/{path}", Stop);
            return (answer.StatusCode is HttpStatusCode.OK or HttpStatusCode.NotFound ? "" : "!") + await answer.Content.ReadAsStringAsync(Stop);
        }

        var at = $"https://127.0.0.1:{_cluster.HttpPort(PlaceOf(words, node))}";
        if (words[0] is "create" or "drop" && words[1] == "tmp")
        {
            await PrepareAsync(words[0], node);
        }

        var (method, target, body) = words switch
        {
            ["get", var keyspace, var keys, ..] when keys.Contains(',', StringComparison.Ordinal) => ("GET", $"/v1/{keyspace}?{string.Join('&', keys.Split(',').Select(key => $"key={key}"))}", null),
            ["get", var keyspace, var key, .. var rest] => ("GET", $"/v1/{keyspace}/{key}{(rest.Length > 0 ? "?consistency=linearizable" : "")}", null),
            ["get-body", var keyspace, var keys] => ("POST", $"/v1/{keyspace}:get", System.Text.Json.JsonSerializer.Serialize(new { keys = keys.Split(',') })),
            ["replace", var keyspace, var key] => ("PUT", $"/v1/{keyspace}/{key}", $"value of {key}"),
            ["history", var keyspace, var key] => ("GET", $"/v1/{keyspace}/{key}?history", null),
            ["scan", var keyspace, .. var bounds] => ("GET", $"/v1/{keyspace}?{string.Join('&', bounds.Select(bound => bound == "keys" ? "keysOnly" : bound))}", null),
            ["watch", var keyspace, .. var prefix] => ("GET", $"/v1/{keyspace}?watch&prefix={prefix.FirstOrDefault()}", null),
            ["follow", var keyspace, var prefixes] => ("GET", $"/v1/{keyspace}?watch&initial&{string.Join('&', prefixes.Split(',').Select(prefix => $"prefix={prefix}"))}", null),
            ["put" or "put-at-eu", "quicksilver.access", var key] => ("PUT", $"/v1/quicksilver.access/{key}", "read nothing\n"),
            ["put", var keyspace, var key] when !key.Contains(',', StringComparison.Ordinal) => ("PUT", $"/v1/{keyspace}/{key}", $"value of {key}"),
            ["put", var keyspace, var keys, .. var conditions] => ("POST", $"/v1/{keyspace}", $$"""{"conditions":[{{string.Join(',', conditions.Select(JsonOf))}}],"mutations":[{{string.Join(',', keys.Split(',').Select(key => $$"""{"put":"{{key}}","value":"value of {{key}}"}"""))}}]}"""),
            ["delete", var keyspace, var key] => ("DELETE", $"/v1/{keyspace}/{key}", null),
            ["delete-prefix", var keyspace, var prefix] => ("POST", $"/v1/{keyspace}", $$"""{"mutations":[{"deletePrefix":"{{prefix}}"}]}"""),
            ["evaluate", var keyspace, .. var flag] => ("POST", string.Join('/', [$"/flags/{keyspace}/ofrep/v1/evaluate/flags", .. flag]), "{}"),
            ["flag-events", var keyspace] => ("GET", $"/flags/{keyspace}?watch", null),
            ["list"] => ("GET", "/v1", null),
            ["audit"] => ("GET", "/v1?history", null),
            ["create", var keyspace] => ("PUT", $"/v1/{keyspace}", null),
            ["drop", var keyspace] => ("DELETE", $"/v1/{keyspace}?confirm={keyspace}", null),
            ["live"] => ("GET", "/healthz/live", null),
            ["readiness"] => ("GET", "/healthz/ready", null),
            [var other] => ("GET", $"/{other}", (string?)null),
            _ => throw new InvalidDataException(operation),
        };
        using var request = new HttpRequestMessage(new(method), at + target);
        request.Content = body is null ? null : new StringContent(body);
        if (words[0] == "replace")
        {
            request.Headers.Add("If-Match", "*");
        }

        using var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Stop);
        using var content = new StreamReader(await response.Content.ReadAsStreamAsync(Stop));
        var text = words[0] is "watch" or "follow" or "flag-events" ? await content.ReadLineAsync(Stop) : await content.ReadToEndAsync(Stop);
        if (words[0] == "readiness")
        {
            return Shown(text);
        }

        if (words[0] == "evaluate" && response.StatusCode is HttpStatusCode.BadRequest or HttpStatusCode.NotFound)
        {
            // The values are not flags: an evaluation that is permitted says so.
            return (text!.Contains("PARSE_ERROR", StringComparison.Ordinal) ? "" : "!") + text;
        }

        var isDone = response.IsSuccessStatusCode || (response.StatusCode == HttpStatusCode.PreconditionFailed && words[0] != "replace") || text!.Contains("KeyNotFound", StringComparison.Ordinal);
        Assert.True(isDone || response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden || text!.Contains("KeyspaceNotFound", StringComparison.Ordinal) || words[0] == "put-at-eu", $"{operation}: {text}");
        return (isDone ? "" : "!") + text;
    }

    private string PlaceOf(string[] words, string node) => words[0] == "put-at-eu" ? "eu" : words is ["put", "quicksilver.access", ..] ? Hub : node;

    private static string JsonOf(string condition) => condition == "if-absent"
        ? """{"key":"shop/a","absent":true}"""
        : $$"""{"key":"{{condition.Split('=')[1]}}","unchangedSince":1000000}""";

    /// <summary>There is a keyspace to drop, and none to create.</summary>
    private async Task PrepareAsync(string verb, string node)
    {
        if (verb == "drop")
        {
            await _admin.Catalog.CreateAsync("tmp", cancellation: Stop);
        }
        else if (await _admin.Catalog.FindAsync("tmp", ReadOptions.Linearizable, Stop) is not null)
        {
            await _admin.Catalog.DeleteAsync("tmp", Stop);
        }

        await _cluster.LevelAsync(node, Stop);
    }

    private async Task<string> GrpcAsync(HttpClient http, string node, string operation)
    {
        var words = operation.Split(' ');
        if (words[0] is "create" or "drop" && words[1] == "tmp")
        {
            await PrepareAsync(words[0], node);
        }

        if (words[0] == "consul")
        {
            return NotAsked;
        }

        var at = PlaceOf(words, node);
        using var channel = GrpcChannel.ForAddress($"https://127.0.0.1:{_cluster.HttpPort(at)}", new() { HttpClient = http });
        var client = new Quicksilver.Api.V1.Quicksilver.QuicksilverClient(channel);
        try
        {
            switch (words)
            {
                case ["get", var keyspace, var keys, .. var rest]:
                    return (await client.GetAsync(
                        new()
                        {
                            Keyspace = keyspace, Keys = { keys.Split(',').Select(ByteString.CopyFromUtf8) }, Consistency = rest.Length > 0 ? Consistency.Linearizable : Consistency.Session,
                        },
                        cancellationToken: Stop)).Entries.FirstOrDefault()?.Value.ToStringUtf8() ?? "";
                case ["history", var keyspace, var key]:
                    return (await client.HistoryAsync(new() { Keyspace = keyspace, Key = ByteString.CopyFromUtf8(key) }, cancellationToken: Stop)).ToString();
                case ["scan", var keyspace, .. var bounds]:
                    string Bound(string name) => bounds.FirstOrDefault(bound => bound.StartsWith($"{name}=", StringComparison.Ordinal))?[(name.Length + 1)..] ?? "";
                    return (await client.ScanAsync(
                        new()
                        {
                            Keyspace = keyspace, Prefix = ByteString.CopyFromUtf8(Bound("prefix")), Start = ByteString.CopyFromUtf8(Bound("start")), End = ByteString.CopyFromUtf8(Bound("end")),
                            KeysOnly = bounds.Contains("keys"),
                        },
                        cancellationToken: Stop)).ToString();
                case ["watch", var keyspace, .. var prefix]:
                    using (var watch = client.Watch(new() { Keyspace = keyspace, Prefix = ByteString.CopyFromUtf8(prefix.FirstOrDefault() ?? "") }, cancellationToken: Stop))
                    {
                        await watch.ResponseStream.MoveNext(Stop);
                        return watch.ResponseStream.Current.ToString();
                    }

                case ["follow", var keyspace, var prefixes]:
                    using (var watch = client.Watch(
                        new() { Keyspace = keyspace, Prefixes = { prefixes.Split(',').Select(ByteString.CopyFromUtf8) }, WithInitialState = true }, cancellationToken: Stop))
                    {
                        await watch.ResponseStream.MoveNext(Stop);
                        return watch.ResponseStream.Current.ToString();
                    }

                case ["put" or "put-at-eu", var keyspace, var keys, .. var conditions]:
                    var value = keyspace == "quicksilver.access" ? "read nothing\n" : null;
                    var commit = new CommitRequest { Keyspace = keyspace };
                    commit.Mutations.AddRange(keys.Split(',').Select(key => new V1Mutation { Put = new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value ?? $"value of {key}") } }));
                    commit.Conditions.AddRange(conditions.Select(condition => condition == "if-absent"
                        ? new V1Condition { Absent = ByteString.CopyFromUtf8("shop/a") }
                        : new V1Condition { UnchangedSince = new() { Key = ByteString.CopyFromUtf8(condition.Split('=')[1]), Revision = 1_000_000 } }));
                    return (await client.CommitAsync(commit, cancellationToken: Stop)).ToString();
                case ["delete", var keyspace, var key]:
                    return (await client.DeleteAsync(new() { Keyspace = keyspace, Key = ByteString.CopyFromUtf8(key) }, cancellationToken: Stop)).ToString();
                case ["delete-prefix", var keyspace, var prefix]:
                    return (await client.CommitAsync(new() { Keyspace = keyspace, Mutations = { new V1Mutation { DeletePrefix = ByteString.CopyFromUtf8(prefix) } } }, cancellationToken: Stop)).ToString();
                case ["list"]:
                    return (await client.ListKeyspacesAsync(new(), cancellationToken: Stop)).ToString();
                case ["audit"]:
                    return (await client.AuditAsync(new(), cancellationToken: Stop)).ToString();
                case ["create", var keyspace]:
                    return (await client.CreateKeyspaceAsync(new() { Name = keyspace }, cancellationToken: Stop)).ToString();
                case ["drop", var keyspace]:
                    return (await client.DeleteKeyspaceAsync(new() { Name = keyspace }, cancellationToken: Stop)).ToString();
                case ["status"]:
                    return (await client.StatusAsync(new(), cancellationToken: Stop)).ToString();
                case ["access"]:
                    return (await client.AccessAsync(new(), cancellationToken: Stop)).ToString();
                case ["resolve" or "update" or "catalog" or "ping" or "health", ..]:
                    return await AskAsync(channel, words);
                default:
                    // Only HTTP has it.
                    return await HttpAsync(http, node, operation);
            }
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.Unauthenticated or StatusCode.PermissionDenied or StatusCode.NotFound or StatusCode.InvalidArgument)
        {
            return $"!{e.Status.Detail}";
        }
    }

    /// <summary>The .NET client with the credentials of each principal.</summary>
    private sealed class SdkClients(AccessTests tests, string node, Dictionary<string, Credentials> credentials) : IAsyncDisposable
    {
        private readonly Dictionary<string, QuicksilverClient> _clients = [];

        private QuicksilverClient Of(string name)
        {
            if (!_clients.TryGetValue(name, out var client))
            {
                var file = tests._directory.Sub($"{name}-{node}.key");
                File.WriteAllText(file, credentials[name].ToString());

                // One is refused until his time is over.
                var options = new QuicksilverClientOptions { Deadline = name == "rev" ? TimeSpan.FromSeconds(20) : Eventually.Deadline, Credentials = file };
                options.Gateways.Add($"127.0.0.1:{tests._cluster.HttpPort(node)}");
                _clients[name] = client = new(options, TimeProvider.System, NullLoggerFactory.Instance);
            }

            return client;
        }

        public async Task<string> RunAsync(string name, string operation)
        {
            var words = operation.Split(' ');
            if (!credentials.ContainsKey(name) || words[0] is "evaluate" or "flag-events" or "get-body" or "replace" or "status" or "metrics" or "live" or "access" or "readiness" or "catalog" or "ping" or "health" || words.Contains("quicksilver.access"))
            {
                return NotAsked;
            }

            // Who was removed is refused before anything is asked, and the client tries for a while: one read and one write show it.
            if (name == "rev" && operation is not ("get flags shop/a" or "put flags shop/a"))
            {
                return NotAsked;
            }

            if (words[0] == "consul")
            {
                return NotAsked;
            }

            if (words[0] is "create" or "drop" && words[1] == "tmp")
            {
                await tests.PrepareAsync(words[0], node);
            }

            try
            {
                return await RunAsync(Of(name), words);
            }
            catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.KeyspaceNotFound or QuicksilverErrorCode.NotAGateway)
            {
                return $"!{e.Message}";
            }
        }

        private static async Task<string> RunAsync(QuicksilverClient client, string[] words)
        {
            switch (words)
            {
                case ["get", var keyspace, var keys, .. var rest]:
                    var read = await client.Keyspace(keyspace).GetManyAsync([.. keys.Split(',').Select(Key.From)], rest.Length > 0 ? ReadOptions.Linearizable : null, Stop);
                    return read[0]?.Text ?? "";
                case ["history", var keyspace, var key]:
                    return string.Join(' ', await client.Keyspace(keyspace).History.ListAsync(key, Stop).Select(version => version.Entry?.Text).ToListAsync(Stop));
                case ["scan", var keyspace, .. var bounds]:
                    byte[] Bound(string name) => Encoding.UTF8.GetBytes(bounds.FirstOrDefault(bound => bound.StartsWith($"{name}=", StringComparison.Ordinal))?[(name.Length + 1)..] ?? "");
                    return $"{await client.Keyspace(keyspace).ScanAsync(new() { Prefix = Bound("prefix"), Start = Bound("start"), End = Bound("end") }, Stop).CountAsync(Stop)} rows";
                case ["watch", var keyspace, .. var prefix]:
                    return (await client.Keyspace(keyspace).WatchAsync(new() { Prefix = Encoding.UTF8.GetBytes(prefix.FirstOrDefault() ?? "") }, Stop).FirstAsync(Stop)).ToString();
                case ["follow", var keyspace, var prefixes]:
                    var follow = new WatchOptions { Prefixes = [.. prefixes.Split(',').Select(prefix => Key.From(prefix))], WithInitialState = true };
                    return (await client.Keyspace(keyspace).WatchAsync(follow, Stop).FirstAsync(Stop)).ToString();
                case ["put", var keyspace, var keys, .. var conditions]:
                    return (await client.Keyspace(keyspace).CommitAsync(
                        [.. conditions.Select(condition => condition == "if-absent" ? Model.Condition.Absent("shop/a") : Model.Condition.UnchangedSince(condition.Split('=')[1], new(1_000_000)))],
                        [.. keys.Split(',').Select(key => Model.Mutation.Put(key, Encoding.UTF8.GetBytes($"value of {key}")))], cancellation: Stop)).ToString();
                case ["delete", var keyspace, var key]:
                    return (await client.Keyspace(keyspace).DeleteAsync(key, cancellation: Stop)).ToString();
                case ["delete-prefix", var keyspace, var prefix]:
                    return (await client.Keyspace(keyspace).DeletePrefixAsync(prefix, cancellation: Stop)).ToString();
                case ["list"]:
                    return string.Join(' ', await client.Catalog.ListAsync(cancellation: Stop).Select(keyspace => keyspace.Name.Value).ToListAsync(Stop));
                case ["audit"]:
                    return (await client.Catalog.ReadAuditPageAsync(cancellation: Stop)).ToString();
                case ["resolve", var keyspace]:
                    return (await client.Catalog.FindAsync(keyspace, cancellation: Stop))?.ToString() ?? "!";
                case ["update", var keyspace]:
                    return (await client.Catalog.UpdateAsync(keyspace, KeyspaceSettings.Default, Stop)).ToString();
                case ["create", var keyspace]:
                    return (await client.Catalog.CreateAsync(keyspace, cancellation: Stop)).ToString();
                case ["drop", var keyspace]:
                    return (await client.Catalog.DeleteAsync(keyspace, Stop)).ToString();
                default:
                    throw new InvalidDataException(string.Join(' ', words));
            }
        }

        public async ValueTask DisposeAsync()
        {
            foreach (var client in _clients.Values)
            {
                await client.DisposeAsync();
            }
        }
    }
}
