using System.IO.Compression;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a caller who knows HTTP and not our manual is understood or told why not, and no body is dropped or stored with its wrapping. Method: requests as
/// proxies, balancers and libraries make them, at every route of the port, and a read of what was stored.
/// </summary>
public sealed class HttpStandardsTests(SharedCluster shared) : IDisposable
{
    private const string Space = "/v1/http-standards";

    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false }) { Timeout = TimeSpan.FromSeconds(60) };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private int Port => shared.Cluster.HttpPort("hub");

    public void Dispose() => _http.Dispose();

    private sealed record Answer(int Status, byte[] Body, Dictionary<string, string> Headers)
    {
        public string Text => Encoding.UTF8.GetString(Body);

        public void Is(int status, string words = "") => Assert.True(Status == status && Text.Contains(words, StringComparison.Ordinal), $"Expected {status} '{words}', got {Status} {Text}");
    }

    private async Task<Answer> SendAsync(string method, string target, byte[]? body = null, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(new(method), new Uri($"http://127.0.0.1:{Port}{target}", new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true }));
        request.Content = body is null ? null : new ByteArrayContent(body);
        foreach (var (name, value) in headers)
        {
            Assert.True(request.Headers.TryAddWithoutValidation(name, value) || request.Content!.Headers.TryAddWithoutValidation(name, value));
        }

        using var response = await _http.SendAsync(request, Stop);
        return new(
            (int)response.StatusCode, await response.Content.ReadAsByteArrayAsync(Stop),
            response.Headers.NonValidated.Concat(response.Content.Headers.NonValidated).ToDictionary(header => header.Key, header => header.Value.ToString()));
    }

    /// <summary>All that the node answers to these bytes, until it closes the connection.</summary>
    private async Task<string> SendRawAsync(string request, bool isCutOff = false)
    {
        using var connection = new TcpClient();
        await connection.ConnectAsync(IPAddress.Loopback, Port, Stop);
        using var answer = new StreamReader(connection.GetStream());
        await connection.GetStream().WriteAsync(Encoding.ASCII.GetBytes(request), Stop);
        if (isCutOff)
        {
            connection.Client.Shutdown(SocketShutdown.Send);
        }

        try
        {
            return await answer.ReadToEndAsync(Stop).WaitAsync(Testing.Eventually.Deadline, Stop);
        }
        catch (IOException) when (isCutOff)
        {
            return "";
        }
    }

    /// <summary>A key whose value is <c>old</c>.</summary>
    private async Task<string> KeyAsync(string name)
    {
        (await SendAsync("PUT", Space)).Is(200);
        (await SendAsync("PUT", $"{Space}/{name}", Bytes("old"))).Is(200);
        return $"{Space}/{name}";
    }

    private async Task<string> ValueAsync(string key) => (await SendAsync("GET", key)).Text;

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static byte[] Gzip(byte[] content, CompressionLevel level = CompressionLevel.Fastest)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, level))
        {
            gzip.Write(content);
        }

        return packed.ToArray();
    }

    [Fact]
    public async Task A_compressed_body_is_stored_as_its_content_or_not_at_all()
    {
        var (key, gzip) = (await KeyAsync("packed"), ("Content-Encoding", "gzip"));
        var packed = Gzip(Bytes("the new text"), CompressionLevel.NoCompression);
        for (var length = 1; length < packed.Length; length++)
        {
            (await SendAsync("PUT", key, packed[..length], gzip)).Is(400, "gzip");
        }

        (await SendAsync("PUT", key, [.. packed, .. Bytes("more")], gzip)).Is(400, "gzip");
        (await SendAsync("PUT", key, Bytes("this was never compressed"), gzip)).Is(400, "gzip");
        foreach (var coding in new[] { "br", "zstd", "aws-chunked", "gzip, gzip" })
        {
            var refused = await SendAsync("PUT", key, packed, ("Content-Encoding", coding));
            refused.Is(415, coding);
            Assert.Equal("gzip", refused.Headers["Accept-Encoding"]);
        }

        (await SendAsync("POST", Space, Gzip(new byte[(2 * Limits.MaxTransactionBytes) + 1]), gzip)).Is(413, "after decoding");
        Assert.Equal("old", await ValueAsync(key));

        (await SendAsync("PUT", key, packed, ("Content-Encoding", "GZIP"))).Is(200);
        Assert.Equal("the new text", await ValueAsync(key));
        (await SendAsync("POST", Space, Gzip(Bytes("""{"mutations":[{"put":"packed","value":"committed"}]}""")), gzip)).Is(200);
        Assert.Equal("committed", await ValueAsync(key));
        (await SendAsync("PUT", key, packed, ("Content-Encoding", "UTF-8"), ("Content-Type", "application/gzip"))).Is(200);
        Assert.Equal(packed, (await SendAsync("GET", key)).Body);

        // Its length says nothing of whether it fits a row.
        var large = Bytes(new string('x', Limits.MaxValueBytes) + "end");
        (await SendAsync("PUT", key, Gzip(large), gzip, ("If-Match", "*"))).Is(200);
        Assert.Equal(large, (await SendAsync("GET", key)).Body);
    }

    [Fact]
    public async Task JSON_is_read_in_the_charset_that_it_was_sent_in()
    {
        var key = await KeyAsync("charset");
        byte[] In(Encoding encoding, string value, bool mark = false) => [.. mark ? encoding.GetPreamble() : [], .. encoding.GetBytes($$"""{"mutations":[{"put":"charset","value":"{{value}}"}]}""")];
        (await SendAsync("POST", Space, In(Encoding.Latin1, "grün"))).Is(400, "charset");
        (await SendAsync("POST", Space, In(Encoding.Unicode, "green"))).Is(400, "charset");
        (await SendAsync("POST", Space, In(Encoding.Latin1, "grün"), ("Content-Type", "application/json; charset=klingon"))).Is(415, "klingon");
        foreach (var (encoding, mark, charset, value) in new[]
        {
            (Encoding.Unicode, true, "utf-8", "blå"), (Encoding.BigEndianUnicode, false, "utf-16be", "żółty"), (Encoding.Latin1, false, "\"ISO-8859-1\"", "grün"),
            (CodePagesEncodingProvider.Instance.GetEncoding(1252)!, false, "windows-1252", "5 €"), (Encoding.UTF8, false, "ISO-8859-1", "weiß"),
        })
        {
            (await SendAsync("POST", Space, In(encoding, value, mark), ("Content-Type", $"application/json; charset={charset}"))).Is(200);
            Assert.Equal(value, await ValueAsync(key));
        }
    }

    [Fact]
    public async Task A_request_that_would_lose_its_body_or_its_meaning_is_refused()
    {
        var key = await KeyAsync("kept");
        var body = Bytes("""{"revision":1}""");
        foreach (var (method, target) in new[]
        {
            ("PUT", Space), ("DELETE", key), ("DELETE", $"{Space}?confirm=http-standards"), ("GET", key), ("GET", Space), ("GET", $"{Space}?watch"), ("GET", "/v1"), ("GET", "/status"),
        })
        {
            (await SendAsync(method, target, body)).Is(400, "takes no body");
            (await SendAsync(method, target, new byte[4_000], ("Transfer-Encoding", "chunked"))).Is(400, "takes no body");
        }

        (await SendAsync("PUT", key, Bytes("--x\r\n\r\nnew\r\n--x--\r\n"), ("Content-Type", "multipart/form-data; boundary=x"))).Is(415, "-T FILE");
        (await SendAsync("PUT", key, body, ("X-HTTP-Method-Override", "PATCH"))).Is(400, "X-HTTP-Method-Override");
        (await SendAsync("PUT", key, body, ("Quicksilver-Expires", "2030-01-01T00:00:00Z"))).Is(400, "Quicksilver-Expires");
        (await SendAsync("POST", Space, Bytes("""{"mutations":[{"put":"kept","value":"new"}]}"""), ("Quicksilver-Metadata", "bQ=="))).Is(400, "Quicksilver-Metadata");
        var put = $"PUT {key} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n";
        Assert.StartsWith("HTTP/1.1 501", await SendRawAsync($"{put}Transfer-Encoding: gzip, chunked\r\n\r\n3\r\nnew\r\n0\r\n\r\n"), StringComparison.Ordinal);
        Assert.DoesNotContain("200 OK", await SendRawAsync($"{put}Content-Length: 9\r\n\r\nnew", isCutOff: true), StringComparison.Ordinal);
        Assert.DoesNotContain("200 OK", await SendRawAsync($"{put}Transfer-Encoding: chunked\r\n\r\n3\r\nnew\r\n", isCutOff: true), StringComparison.Ordinal);

        // Whoever asks before he sends is not told to go on.
        Assert.StartsWith("HTTP/1.1 415", await SendRawAsync($"{put}Content-Encoding: br\r\nExpect: 100-continue\r\nContent-Length: 3\r\n\r\nnew"), StringComparison.Ordinal);
        Assert.Equal("old", await ValueAsync(key));

        (await SendAsync("PUT", Space, Bytes("{}"))).Is(200);
        Assert.Contains("Committed", await SendRawAsync($"PUT {key} HTTP/1.0\r\nContent-Length: 3\r\n\r\na=b"), StringComparison.Ordinal);
        Assert.EndsWith("\r\n\r\na=b", await SendRawAsync($"GET {key} HTTP/1.0\r\n\r\n"), StringComparison.Ordinal);

        // Java's client offers HTTP/2 with each request.
        (string, string)[] upgrade = [("Connection", "Upgrade"), ("Upgrade", "h2c")];
        (await SendAsync("PUT", key, Bytes("java"), upgrade)).Is(200);
        (await SendAsync("GET", key, null, upgrade)).Is(200, "java");
        (await SendAsync("DELETE", key, [], ("Content-Encoding", "br"))).Is(200);
    }

    [Fact]
    public async Task Every_route_answers_HEAD_and_OPTIONS_names_its_methods_and_is_not_kept_by_caches()
    {
        var key = await KeyAsync("methods");
        foreach (var target in new[]
        {
            key, $"{key}?history", Space, $"{Space}?key=methods", "/v1", "/v1?history", "/status", "/access", "/metrics", "/healthz/live", "/healthz/ready", "/openapi.yaml", "/docs/index.html",
        })
        {
            var head = await SendAsync("HEAD", target);
            Assert.Equal((target, 200), (target, head.Status));
            Assert.Matches("no-store|no-cache|max-age=0", head.Headers["Cache-Control"]);
            var options = await SendAsync("OPTIONS", target);
            Assert.Equal((target, target.StartsWith("/healthz", StringComparison.Ordinal) ? 200 : 204), (target, options.Status));
            Assert.Matches("^GET, HEAD, .*OPTIONS$", options.Headers["Allow"]);
            var patch = await SendAsync("PATCH", target, Bytes("new"));
            patch.Is(405, "Use GET, HEAD");
            Assert.Equal((options.Headers["Allow"], "no-store"), (patch.Headers["Allow"], patch.Headers["Cache-Control"]));
        }

        // The connection is free for the next request.
        var answers = await SendRawAsync($"HEAD {Space}?watch HTTP/1.1\r\nHost: localhost\r\n\r\nOPTIONS * HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
        Assert.Matches("(?s)^HTTP/1.1 200 .*x-ndjson.*\r\n\r\nHTTP/1.1 204 ", answers);
        (await SendAsync("PUT", "/flags/checkout", Bytes("on"))).Is(404, "/v1/KEYSPACE/KEY");
    }

    [Fact]
    public async Task Conditions_take_a_star_lists_and_tags_that_a_proxy_has_changed()
    {
        var key = await KeyAsync("tags");
        var absent = $"{key}-absent";
        (await SendAsync("PUT", absent, Bytes("new"), ("If-Match", "*"))).Is(412, "does not exist");
        (await SendAsync("DELETE", absent, null, ("If-Match", "*"))).Is(412, "does not exist");
        (await SendAsync("GET", absent)).Is(404);
        foreach (var (name, form, status) in new[]
        {
            ("If-Match", "*", 200), ("If-Match", "\"1\", W/\"TAG\"", 200), ("If-Match", "\"TAG-gzip\"", 200), ("If-Match", "\"1\", \"other\"", 412), ("If-Match", "TAG", 400),
            ("If-None-Match", "\"1\", \"TAG\"", 412), ("If-None-Match", "\"1\"", 200),
        })
        {
            var before = await SendAsync("GET", key);
            (await SendAsync("PUT", key, Bytes(name + form), (name, form.Replace("TAG", before.Headers["ETag"].Trim('"'), StringComparison.Ordinal)))).Is(status);
            Assert.Equal(status == 200 ? name + form : before.Text, await ValueAsync(key));
        }

        // The key exists all the time, whoever is first.
        Assert.All(await Task.WhenAll(Enumerable.Range(0, 6).Select(i => SendAsync("PUT", key, Bytes($"{i}"), ("If-Match", "*")))), answer => answer.Is(200));
        (await SendAsync("PUT", key, Bytes("new"), ("If-Match", "*"), ("Quicksilver-Operation", "000001a2a2f0855d" + new string('7', 32)))).Is(400, "one ETag");
        (await SendAsync("DELETE", key, null, ("If-Match", "*"))).Is(200);
        (await SendAsync("GET", key)).Is(404);
    }

    [Fact]
    public async Task Keys_that_are_too_many_for_a_URL_are_read_from_the_body()
    {
        await KeyAsync("many");
        await KeyAsync("%FF%01");
        string[] keys = [.. Enumerable.Range(0, Limits.MaxKeysPerRead - 2).Select(i => $"{i:D36}"), "many"];
        (await SendAsync("GET", $"{Space}?{string.Join('&', keys[..1_000].Select(key => $"key={key}"))}")).Is(414, ":get");
        string[] others = ["/wE="];
        var read = await SendAsync("POST", $"{Space}:get?consistency=linearizable", JsonSerializer.SerializeToUtf8Bytes(new { keys, keysBase64 = others }));
        read.Is(200);
        Assert.Matches("""^\{"entries":\[\{"key":"many","value":"old","revision":\d+},\{"keyBase64":"/wE=","value":"old","revision":\d+}]}$""", read.Text);
        Assert.True(read.Headers.ContainsKey("Quicksilver-Session"));
        (await SendAsync("POST", $"{Space}:get", JsonSerializer.SerializeToUtf8Bytes(new { keys = keys.Append("a").Append("b") }))).Is(400, "10000");
        foreach (var (body, words) in new[] { ("{}", "0 keys"), ("""{"keys":[1]}""", "strings"), ("""{"keysBase64":["*"]}""", "base64"), ("""{"mutations":[]}""", "mutations") })
        {
            (await SendAsync("POST", $"{Space}:get", Bytes(body))).Is(400, words);
        }

        (await SendAsync("GET", $"{Space}:get")).Is(405, "Use POST");
    }

    [Fact]
    public async Task What_a_proxy_passes_on_is_refused_with_what_to_set()
    {
        var key = await KeyAsync("proxied");
        (await SendAsync("GET", key, null, ("Host", "backend"))).Is(403, "proxy_set_header Host 127.0.0.1");
        (await SendAsync("GET", key, null, ("Authorization", "Basic YTpi"))).Is(401, "proxy_set_header Authorization");
        (await SendAsync("PUT", key, Bytes("new"), ("Origin", "http://flags.example"))).Is(403, "proxy serve HTTPS");

        // This is a key, although it looks like a probe without its dot segments.
        (await SendAsync("GET", $"{Space}/../../healthz/live", null, ("Host", "backend"))).Is(403);
    }
}
