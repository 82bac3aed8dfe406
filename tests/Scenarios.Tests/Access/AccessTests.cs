using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: everybody can do what he has a right to, and nothing else, over both protocols and at every region. Method: each cell of access-cells.txt, in a
/// cluster with certificates whose policies <c>qs</c> made.
/// </summary>
public sealed partial class AccessTests : IAsyncDisposable
{
    private static readonly (string Name, string[]? Rights)[] Principals =
    [
        ("anon", null), ("none", []), ("rd", ["--read", "flags"]), ("rp", ["--read", "flags/shop/"]), ("wp", ["--write", "flags/shop/"]),
        ("rwp", ["--role", "shop"]), ("own", ["--read", "flags", "--write", "flags", "--manage", "flags"]), ("op", ["--operate"]),
        ("adm", ["--access", "--operate", "--manage", "*"]), ("eu", null), ("hub", null), ("app", null), ("rev", ["--role", "shop"]),
    ];

    /// <summary>What a transport answers that does not have an operation, or that a principal could not use.</summary>
    private const string NotAsked = "-";

    /// <summary>A region whose disk is full as soon as it has the policies.</summary>
    private const string NotReady = "us";

    private static readonly string[] Keys = ["shop/a", "shop", "shopping", "pay/x"];

    private readonly TempDirectory _directory = new();
    private readonly List<IDisposable> _clients = [];
    private readonly Refusals _refusals = new();
    private CertificateAuthority _authority = null!;
    private LiveCluster _cluster = null!;
    private QuicksilverClient _admin = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string PathOf(string file) => _directory.Sub($"ca/{file}");

    private string Hub => _cluster.Hubs[0];

    private async Task StartAsync(int hubs)
    {
        _authority = CertificateAuthority.Create(_directory.Sub("ca"), "prod", TimeProvider.System);
        _authority.IssueApplication("app", CertificateAuthority.DefaultLife).Dispose();
        _authority.IssueNode(CertificateOf("eu")!, "eu", [], CertificateAuthority.DefaultLife).Dispose();
        _authority.IssueNode(CertificateOf("hub")!, "hub", [], CertificateAuthority.DefaultLife).Dispose();
        _cluster = await LiveCluster.StartAsync(Stop, hubs, proxied: true, change: settings =>
        {
            _authority.IssueNode(settings.NodeId.Value, settings.Region.Value, [], CertificateAuthority.DefaultLife).Dispose();
            return LiveCluster.WithConsul(settings, "flags") with { Certificate = CertificateFiles.Of(PathOf($"{settings.NodeId}.pem")) };
        }, log: _refusals);
        var options = new QuicksilverClientOptions { Deadline = Eventually.Deadline, Certificate = PathOf("app.pem") };
        foreach (var hub in _cluster.Hubs)
        {
            options.Gateways.Add(_cluster.Gateway(hub));
        }

        _admin = new(options, TimeProvider.System, NullLoggerFactory.Instance);
        await FillAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        await _admin.DisposeAsync();
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    private async Task<string> QsAsync(params string[] args)
    {
        var run = await _cluster.QsAsync(Hub, [.. args, "--certificate", PathOf("app.pem")]);
        Assert.True(run.ExitCode == 0, $"qs {string.Join(' ', args)}: {run.Errors}");
        return run.Output;
    }

    /// <summary>What every cell finds.</summary>
    private async Task FillAsync()
    {
        await _admin.Catalog.CreateAsync("flags", cancellation: Stop);
        await _admin.Catalog.CreateAsync("secrets", cancellation: Stop);
        await _admin.Keyspace("flags").CommitAsync([], [.. Keys.Select(key => Model.Mutation.Put(key, Encoding.UTF8.GetBytes($"value of {key}")))], cancellation: Stop);
        await _admin.Keyspace("secrets").PutAsync("k", "value of k", cancellation: Stop);
    }

    [Fact]
    public Task Every_cell_of_the_table_is_as_it_says() => AskCellsAsync(atBothNodes: false);

    [Fact(Explicit = true)]
    public Task Every_cell_of_the_table_is_the_same_at_the_hub_and_in_a_region() => AskCellsAsync(atBothNodes: true);

    /// <param name="atBothNodes">False to ask only in the region what both answer. It forwards its writes to the hub.</param>
    private async Task AskCellsAsync(bool atBothNodes)
    {
        await StartAsync(hubs: 1);

        var credentials = await AddPrincipalsAsync();
        var cells = ReadCells();
        var wrong = new List<string>();
        await using var gateway = new Gateway(this);
        foreach (var node in new[] { Hub, "eu", NotReady })
        {
            await _cluster.LevelAsync(node, Stop);
            if (node == NotReady)
            {
                await _cluster.StopAsync(node);
                _cluster.Change(node, settings => settings with { MinFreeDiskBytes = 1L << 50 });
                await _cluster.StartAsync(node, Stop);
            }

            var callers = Principals.Select(principal => HttpOf(node, principal.Name, credentials.GetValueOrDefault(principal.Name))).ToList();
            await using var sdk = new SdkClients(this, node, credentials);
            foreach (var words in cells.Where(words => IsAskedAt(node, words[0], atBothNodes)))
            {
                var operation = string.Join(' ', words[..^Principals.Length]);
                foreach (var ((name, _), http, expected) in Principals.Zip(callers, words[^Principals.Length..]))
                {
                    (string Name, Func<Task<string>> Ask)[] transports = words[0] == "gateway"
                        ? [("gateway", () => gateway.RunAsync(name, words[1..^Principals.Length]))]
                        : [("HTTP", () => HttpAsync(http, node, operation)), ("gRPC", () => GrpcAsync(http, node, operation)), ("SDK", () => sdk.RunAsync(name, operation))];
                    foreach (var transport in transports)
                    {
                        var answer = await transport.Ask();
                        if (answer == NotAsked)
                        {
                            continue;
                        }

                        if (!IsRight(answer, expected))
                        {
                            wrong.Add($"{operation} as {name} at {node}, {transport.Name}: expected {expected}, got {answer}");
                        }

                        if (!answer.StartsWith('!') && operation is "drop flags" or "delete-prefix flags shop" or "delete-prefix flags shop/")
                        {
                            await FillAsync();
                            await _cluster.LevelAsync(node, Stop);
                        }
                    }
                }
            }
        }

        Assert.True(wrong.Count == 0, $"{wrong.Count} cells:\n{string.Join('\n', wrong.Take(60))}");
    }

    /// <summary>Gateways are asked at the hub, which has all that they offer; why a node is not ready, where one is not.</summary>
    private bool IsAskedAt(string node, string verb, bool atBothNodes) => verb switch
    {
        "gateway" => node == Hub,
        "readiness" or "health" => node == NotReady,
        _ => node != NotReady && (atBothNodes || node != Hub),
    };

    /// <summary>Whether an answer is what a cell says.</summary>
    private static bool IsRight(string answer, string expected) => expected switch
    {
        "+" => !answer.StartsWith('!'),
        "p" => !answer.StartsWith('!') && !answer.Contains("secrets", StringComparison.Ordinal),
        _ => answer.StartsWith('!') && !answer.Contains("value of", StringComparison.Ordinal),
    };

    /// <summary>For each operation its words, and behind them what each principal is answered.</summary>
    private static List<string[]> ReadCells()
    {
        var cells = File.ReadLines(Repository.PathOf("tests", "Scenarios.Tests", "Access", "access-cells.txt")).Where(line => !line.StartsWith('#') && line.Length > 0)
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)).ToList();
        Assert.True(cells.Count > 60);
        return cells;
    }

    private async Task<Dictionary<string, Credentials>> AddPrincipalsAsync()
    {
        await QsAsync("access", "role", "shop", "--read", "flags/shop/", "--write", "flags/shop/");
        var credentials = new Dictionary<string, Credentials>();
        foreach (var (name, rights) in Principals)
        {
            if (rights is not null)
            {
                credentials[name] = Credentials.Parse(await QsAsync(["access", "add", name, .. rights]));
            }
        }

        await QsAsync("access", "remove", "rev");
        return credentials;
    }

    [Fact]
    public async Task Rights_and_keys_are_changed_and_count_at_once()
    {
        await StartAsync(hubs: 1);
        var early = await _admin.Keyspace("flags").PutAsync("shop/a", "of before the right", cancellation: Stop);
        await FillAsync();
        using var first = Credentials.Parse(await QsAsync("access", "add", "web", "--read", "flags", "--write", "flags/shop/"));
        await _cluster.LevelAsync("eu", Stop);
        var eu = HttpOf("eu", "web", first);
        var hub = HttpOf(Hub, "web", first);
        Assert.StartsWith("!", await HttpAsync(HttpOf(Hub, "web", null), Hub, "get flags shop/a"), StringComparison.Ordinal);
        Assert.Equal("value of shop/a", await HttpAsync(eu, "eu", "get flags shop/a"));
        var past = await HttpAsync(eu, "eu", "history flags shop/a");
        Assert.Contains("value of shop/a", past, StringComparison.Ordinal);
        Assert.DoesNotContain("of before the right", past, StringComparison.Ordinal);
        Assert.Equal("principal/web\n  read flags\n  write flags/shop/\n", await QsAsync("access", "list"));

        // That a key does not exist is known of a revision since which nothing has changed, and of no earlier one.
        Assert.Contains("KeyNotFound", await HttpAsync(eu, "eu", $"get flags none?at={_admin.Session!.Value.Position.Revision}"), StringComparison.Ordinal);
        Assert.Contains("AccessDenied", await HttpAsync(eu, "eu", $"get flags none?at={early.Revision}"), StringComparison.Ordinal);

        // Nobody is told to create what he may not.
        Assert.Contains("AccessDenied", await HttpAsync(hub, Hub, "create new"), StringComparison.Ordinal);

        // A prefix is written as keys are.
        await QsAsync("access", "role", "street", "--read", "flags/Straße 1/");
        Assert.EndsWith("role/street\n  read flags/Stra%C3%9Fe%201/\n", await QsAsync("access", "list"), StringComparison.Ordinal);

        // A token that qs makes, and one that was signed with the right key and is for another cluster, or too long.
        var file = _directory.Sub("web.key");
        await File.WriteAllTextAsync(file, first.ToString(), Stop);
        hub.DefaultRequestHeaders.Authorization = new("Bearer", (await QsRun.StartAsync("access", "token", file)).Output.Trim());
        Assert.Equal("value of shop/a", await HttpAsync(hub, Hub, "get flags shop/a"));
        using var foreign = Credentials.Parse(first.ToString().Replace(first.Cluster, new ClusterUuid(1, 2).ToString(), StringComparison.Ordinal));
        foreach (var bad in new[] { foreign.CreateToken(TimeProvider.System.GetUtcNow()), first.CreateToken(TimeProvider.System.GetUtcNow().AddHours(-1)), first.CreateToken(TimeProvider.System.GetUtcNow().AddHours(1)), "x.y.z", "" })
        {
            using var stranger = HttpOf(Hub, "web", null);
            Assert.True(stranger.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", $"Bearer {bad}"));
            Assert.StartsWith("!", await HttpAsync(stranger, Hub, "get flags shop/a"), StringComparison.Ordinal);
        }

        // A watch hears nothing of what is written after its right is gone, in a region that is behind.
        using var request = new HttpRequestMessage(HttpMethod.Get, $"https://127.0.0.1:{_cluster.HttpPort("eu")}/v1/flags?watch&prefix=shop");
        using var watch = await eu.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Stop);
        using var lines = new StreamReader(await watch.Content.ReadAsStreamAsync(Stop));
        Assert.Contains("cursor", await lines.ReadLineAsync(Stop), StringComparison.Ordinal);
        _cluster.Network("eu").BlackHole();
        await _admin.Keyspace("flags").PutAsync("shop/a", "before", cancellation: Stop);
        await QsAsync("access", "set", "web", "--write", "flags/shop/");
        await _admin.Keyspace("flags").PutAsync("shop/a", "after", cancellation: Stop);
        Assert.Equal("value of shop/a", await HttpAsync(eu, "eu", "get flags shop/a"));
        Assert.StartsWith("!", await HttpAsync(hub, Hub, "get flags shop/a"), StringComparison.Ordinal);
        _cluster.Network("eu").Heal();
        await _cluster.LevelAsync("eu", Stop);
        Assert.StartsWith("!", await HttpAsync(eu, "eu", "get flags shop/a"), StringComparison.Ordinal);
        var rest = "";
        try
        {
            rest = await lines.ReadToEndAsync(Stop);
        }
        catch (IOException)
        {
            // How HTTP says that a response is not complete.
        }

        Assert.DoesNotContain("after", rest, StringComparison.Ordinal);
        Assert.DoesNotContain("!", await HttpAsync(hub, Hub, "put flags shop/a"), StringComparison.Ordinal);

        // Who names his operation is refused as others are, and not asked to try again.
        using var named = new HttpRequestMessage(HttpMethod.Put, $"https://127.0.0.1:{_cluster.HttpPort(Hub)}/v1/flags/pay") { Content = new StringContent("x") };
        named.Headers.Add("Quicksilver-Operation", $"{TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds():x16}{new string('5', 32)}");
        using (var answer = await hub.SendAsync(named, Stop))
        {
            Assert.Equal(HttpStatusCode.Forbidden, answer.StatusCode);
        }

        var audit = (await QsAsync("audit", "flags", "--principal", "web", "--since", "1h")).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.EndsWith("\tweb\tput\tshop/a", Assert.Single(audit), StringComparison.Ordinal);
        Assert.True((await QsAsync("audit", "flags", "--json")).Split('\n').Length > 6);

        // Both keys, and then the second alone.
        using var second = Credentials.Parse(await QsAsync("access", "key", "web"));
        Assert.DoesNotContain("!", await HttpAsync(hub, Hub, "put flags shop/a"), StringComparison.Ordinal);
        Assert.DoesNotContain("!", await HttpAsync(HttpOf(Hub, "web", second), Hub, "put flags shop/a"), StringComparison.Ordinal);
        using var third = Credentials.Parse(await QsAsync("access", "key", "web", "--only"));
        Assert.StartsWith("!", await HttpAsync(hub, Hub, "put flags shop/a"), StringComparison.Ordinal);
        Assert.DoesNotContain("!", await HttpAsync(HttpOf(Hub, "web", third), Hub, "put flags shop/a"), StringComparison.Ordinal);
        Assert.Contains("principal/web", await QsAsync("access", "list", "--json"), StringComparison.Ordinal);
        await WriteTooMuchAsync(third);
    }

    /// <summary>In a region that holds one of two keyspaces, and then hears nothing from the hub.</summary>
    [Fact]
    public async Task Cursors_sessions_and_missing_keyspaces_give_no_rights_and_old_rights_can_be_refused()
    {
        await StartAsync(hubs: 1);
        using var reader = Credentials.Parse(await QsAsync("access", "add", "rd", "--read", "flags"));
        using var shop = Credentials.Parse(await QsAsync("access", "add", "rp", "--read", "flags/shop/", "--read", "secrets", "--fresh", "2s"));
        await _cluster.StopAsync("us");
        Assert.True(Subscription.TryCreate(["flags", AccessPolicy.Keyspace.Value], out var some, out _));
        _cluster.Change("us", settings => settings with { Keyspaces = some, DataDirectory = settings.DataDirectory + "-partial" });
        await _cluster.StartAsync("us", Stop);
        await _cluster.LevelAsync("us", Stop);
        var (all, few) = (HttpOf("us", "rd", reader), HttpOf("us", "rp", shop));
        async Task<string> GetAsync(HttpClient http, string target)
        {
            using var response = await http.GetAsync(new Uri(target, UriKind.Relative), Stop);
            return await response.Content.ReadAsStringAsync(Stop);
        }

        // As whoever needs fresh data. For a moment without processor time the region may have heard nothing for longer than he allows.
        async Task<string> GetFreshAsync(string target)
        {
            var answer = "";
            await Eventually.TrueAsync(async () => !(answer = await GetAsync(few, target)).Contains("has not heard from the hub", StringComparison.Ordinal), "fresh data", Stop);
            return answer;
        }

        using var first = await all.GetAsync(new Uri("/v1/flags?keysOnly&limit=1", UriKind.Relative), Stop);
        var cursor = System.Text.Json.JsonElement.Parse(await first.Content.ReadAsStringAsync(Stop)).GetProperty("cursor").GetString();
        few.DefaultRequestHeaders.Add("Quicksilver-Session", first.Headers.GetValues("Quicksilver-Session"));
        Assert.Equal("value of shop/a", await GetFreshAsync("/v1/flags/shop/a"));
        Assert.Contains("AccessDenied", await GetFreshAsync($"/v1/flags?keysOnly&cursor={cursor}"), StringComparison.Ordinal);
        Assert.DoesNotContain("shopping", await GetFreshAsync($"/v1/flags?keysOnly&prefix=shop/&cursor={cursor}"), StringComparison.Ordinal);

        // Whoever may not know of a keyspace does not hear either that it is somewhere else.
        Assert.Contains(AccessPolicy.Keyspace.Value, await GetAsync(HttpOf("us", "app", null), "/v1/secrets/k"), StringComparison.Ordinal);
        var elsewhere = await GetFreshAsync("/v1/secrets/k");
        Assert.Contains("KeyspaceNotHeld", elsewhere, StringComparison.Ordinal);
        Assert.DoesNotContain(AccessPolicy.Keyspace.Value, elsewhere, StringComparison.Ordinal);
        Assert.Equal((await GetAsync(all, "/v1/none/k")).Replace("none", "secrets", StringComparison.Ordinal), await GetAsync(all, "/v1/secrets/k"));

        // Rights are for names.
        await _admin.Catalog.DeleteAsync("flags", Stop);
        await FillAsync();
        await _cluster.LevelAsync("us", Stop);
        Assert.Equal("value of shop/a", await GetAsync(all, "/v1/flags/shop/a"));
        Assert.Equal("value of shop/a", await GetFreshAsync("/v1/flags/shop/a"));
        _cluster.Network("us").BlackHole();
        await Eventually.TrueAsync(
            async () => (await GetAsync(few, "/v1/flags/shop/a?consistency=eventual")).Contains("has not heard from the hub", StringComparison.Ordinal), "a region that is too old for one", Stop);
        Assert.Contains("has not heard from the hub", await GetAsync(few, "/v1?consistency=eventual"), StringComparison.Ordinal);
        Assert.Equal("value of shop/a", await GetAsync(all, "/v1/flags/shop/a?consistency=eventual"));
        _cluster.Network("us").Heal();
        await Eventually.TrueAsync(async () => await GetAsync(few, "/v1/flags/shop/a") == "value of shop/a", "a region that is new enough again", Stop);
    }

    /// <summary>Whoever writes too much is told so and when to go on, and the SDK does by itself.</summary>
    private async Task WriteTooMuchAsync(Credentials credentials)
    {
        await QsAsync("access", "set", "web", "--write", "flags/shop/", "--max-writes", "5");
        var http = HttpOf(Hub, "web", credentials);
        var (taken, refused) = (0, 0);
        await Eventually.TrueAsync(
            async () =>
            {
                // At the same time: on a busy machine twelve that follow each other take longer than they need to be allowed.
                foreach (var answer in await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => http.PutAsync(new Uri("/v1/flags/shop/b", UriKind.Relative), new StringContent("b"), Stop))))
                {
                    using var response = answer;
                    if (response.StatusCode != HttpStatusCode.TooManyRequests)
                    {
                        taken++;
                        continue;
                    }

                    refused++;
                    Assert.NotNull(response.Headers.RetryAfter);
                    Assert.Contains("\"outcome\":\"NotCommitted\"", await response.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
                }

                return refused > 0;
            },
            "a write too many", Stop);
        Assert.True(taken >= 5, $"{taken} writes were taken.");
        await using var sdk = new SdkClients(this, Hub, new() { ["web"] = credentials });
        await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => sdk.RunAsync("web", "put flags shop/b")));

        // What he had no right to is told to the operator, whichever way he asked.
        foreach (var (operation, what) in new[] { ("get flags pay/x", "read"), ("put flags pay/x", "write") })
        {
            Assert.StartsWith("!", await sdk.RunAsync("web", operation), StringComparison.Ordinal);
            Assert.Contains(_refusals.Lines, line => line.Contains($"'web' may not {what} all these keys of keyspace 'flags'\",\"from\":\"127.0.0.1\"", StringComparison.Ordinal));
        }

        Assert.Contains(_refusals.Lines, line => line.Contains("Check the rights with qs access list", StringComparison.Ordinal) && line.Contains("\"method\":\"GET\"", StringComparison.Ordinal));
    }

    /// <summary>What nodes log of requests without a right.</summary>
    private sealed class Refusals : ILoggerProvider, ILogger
    {
        private readonly ConcurrentQueue<string> _lines = new();

        public IReadOnlyCollection<string> Lines => _lines;

        public ILogger CreateLogger(string categoryName) => categoryName == "Quicksilver.Audit" ? this : NullLogger.Instance;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) => _lines.Enqueue(formatter(state, exception));

        public void Dispose()
        {
            // Nodes that stop do so.
        }
    }
}
