using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the HTTP API does what the SDK does, for any bytes, and refuses everything else with clear words. Method: requests as clients make them, at all
/// regions of a cluster, and the SDK beside them.
/// </summary>
public sealed class HttpApiTests(SharedCluster shared) : IDisposable
{
    /// <summary>Whoever asks before he sends waits for the answer, however busy the machine is.</summary>
    private readonly HttpClient _http = new(new SocketsHttpHandler { Expect100ContinueTimeout = Timeout.InfiniteTimeSpan }) { Timeout = TimeSpan.FromSeconds(60) };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => shared.Cluster;

    public void Dispose() => _http.Dispose();

    private Uri At(string node, string target) => new($"http://127.0.0.1:{Cluster.HttpPort(node)}{target}", new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });

    private async Task<(HttpResponseMessage Response, JsonElement Json)> SendAsync(
        HttpMethod method, string node, string target, byte[]? body = null, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(method, At(node, target));
        request.Content = body is null ? null : new ByteArrayContent(body);
        foreach (var (name, value) in headers)
        {
            Assert.True(request.Headers.TryAddWithoutValidation(name, value) || request.Content!.Headers.TryAddWithoutValidation(name, value));
        }

        var response = await _http.SendAsync(request, Stop);
        var text = await response.Content.ReadAsStringAsync(Stop);
        return (response, response.Content.Headers.ContentType?.MediaType is "application/json" or "application/problem+json" ? JsonElement.Parse(text) : default);
    }

    private async Task CreateAsync(string keyspace)
    {
        var (response, _) = await SendAsync(HttpMethod.Put, "hub", $"/v1/{keyspace}");
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);

        // Requests without a session find it where it has come to.
        await Cluster.LevelAsync("eu", Stop);
        await Cluster.LevelAsync("us", Stop);
    }

    private static string SessionOf(HttpResponseMessage response) => Assert.Single(response.Headers.GetValues("Quicksilver-Session"));

    public static TheoryData<string, byte[]> Keys => new()
    {
        { "plain", "plain"u8.ToArray() }, { "a/b//c", "a/b//c"u8.ToArray() }, { "a%2Fb", "a/b"u8.ToArray() }, { "%2E%2E", ".."u8.ToArray() }, { "x/%2e%2E/y", "x/../y"u8.ToArray() },
        { "%01%FF%25", [1, 0xFF, (byte)'%'] }, { "%C3%A9+%20", "é+ "u8.ToArray() }, { new string('k', Limits.MaxKeyBytes), Encoding.ASCII.GetBytes(new string('k', Limits.MaxKeyBytes)) },
    };

    [Theory]
    [MemberData(nameof(Keys))]
    public async Task Keys_and_values_of_any_bytes_are_what_the_SDK_has(string inUrl, byte[] key)
    {
        await CreateAsync("http-keys");
        byte[] value = [.. key, 0, 0xFE];
        var (put, _) = await SendAsync(HttpMethod.Put, "us", $"/v1/http-keys/{inUrl}", value, ("Quicksilver-Metadata", Convert.ToBase64String(key[..1])));
        Assert.Equal(HttpStatusCode.OK, put.StatusCode);
        await using var client = Cluster.Connect("hub");
        var entry = await client.Keyspace("http-keys").GetAsync(Key.From(key), ReadOptions.Linearizable, Stop);
        Assert.Equal(value, entry!.Value.ToArray());
        Assert.Equal(key[..1], entry.Metadata.ToArray());
        using var read = await _http.GetAsync(At("hub", $"/v1/http-keys/{inUrl}"), Stop);
        Assert.Equal(value, await read.Content.ReadAsByteArrayAsync(Stop));
        Assert.Equal($"\"{entry.Revision.Value}\"", read.Headers.ETag!.Tag);
        var (_, page) = await SendAsync(HttpMethod.Get, "hub", $"/v1/http-keys?key={inUrl.Replace("+", "%2B", StringComparison.Ordinal)}");
        var row = Assert.Single(page.GetProperty("entries").EnumerateArray());
        Assert.Equal(value, Convert.FromBase64String(row.GetProperty("valueBase64").GetString()!));
        Assert.Equal(key, row.TryGetProperty("key", out var text) ? Encoding.UTF8.GetBytes(text.GetString()!) : Convert.FromBase64String(row.GetProperty("keyBase64").GetString()!));
    }

    [Fact]
    public async Task A_session_from_one_region_is_read_in_another_and_conditions_hold()
    {
        await CreateAsync("http-session");
        for (var i = 0; i < 20; i++)
        {
            var (put, _) = await SendAsync(HttpMethod.Put, "eu", "/v1/http-session/k", Encoding.UTF8.GetBytes($"v{i}"));
            using var request = new HttpRequestMessage(HttpMethod.Get, At("us", "/v1/http-session/k"));
            request.Headers.Add("Quicksilver-Session", SessionOf(put));
            using var read = await _http.SendAsync(request, Stop);
            Assert.Equal($"v{i}", await read.Content.ReadAsStringAsync(Stop));
            Assert.Equal(put.Headers.ETag, read.Headers.ETag);
        }

        var (last, written) = await SendAsync(HttpMethod.Put, "eu", "/v1/http-session/k", "new"u8.ToArray());
        var tag = last.Headers.ETag!.Tag;
        Assert.Equal(HttpStatusCode.NotModified, (await SendAsync(HttpMethod.Get, "eu", "/v1/http-session/k", null, ("If-None-Match", tag), ("Quicksilver-Session", SessionOf(last)))).Response.StatusCode);
        foreach (var (match, status) in new[] { (tag, HttpStatusCode.OK), ($"\"1\", {tag}", HttpStatusCode.OK), ("*", HttpStatusCode.OK), ("\"1\"", HttpStatusCode.PreconditionFailed) })
        {
            Assert.Equal(status, (await SendAsync(HttpMethod.Get, "eu", "/v1/http-session/k", null, ("If-Match", match), ("Quicksilver-Session", SessionOf(last)))).Response.StatusCode);
        }

        var (exists, problem) = await SendAsync(HttpMethod.Put, "us", "/v1/http-session/k", "x"u8.ToArray(), ("If-None-Match", "*"));
        Assert.Equal(HttpStatusCode.PreconditionFailed, exists.StatusCode);
        Assert.Equal(written.GetProperty("revision").GetInt64(), problem.GetProperty("revision").GetInt64());
        Assert.Equal("NotCommitted", problem.GetProperty("outcome").GetString());
        Assert.Equal(HttpStatusCode.PreconditionFailed, (await SendAsync(HttpMethod.Delete, "us", "/v1/http-session/k", null, ("If-Match", "\"1\""))).Response.StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Delete, "us", "/v1/http-session/k", null, ("If-Match", tag))).Response.StatusCode);
        Assert.Equal(HttpStatusCode.NotFound, (await SendAsync(HttpMethod.Get, "hub", "/v1/http-session/k")).Response.StatusCode);
    }

    [Fact]
    public async Task A_write_with_its_operation_id_happens_once()
    {
        await CreateAsync("http-once");
        var (_, context) = await SendAsync(HttpMethod.Put, "hub", "/v1/http-once/first", "1"u8.ToArray());

        // The time of a fresh one, and random digits of the caller's own.
        var id = context.GetProperty("operation").GetString()![..16] + new string('5', 32);
        var (first, _) = await SendAsync(HttpMethod.Put, "eu", "/v1/http-once/k", "1"u8.ToArray(), ("Quicksilver-Operation", id));
        await SendAsync(HttpMethod.Put, "hub", "/v1/http-once/k", "2"u8.ToArray());
        var (again, answer) = await SendAsync(HttpMethod.Put, "us", "/v1/http-once/k", "1"u8.ToArray(), ("Quicksilver-Operation", id));
        Assert.Equal(first.Headers.ETag, again.Headers.ETag);
        Assert.Equal(id, answer.GetProperty("operation").GetString());
        var (reused, problem) = await SendAsync(HttpMethod.Put, "us", "/v1/http-once/k", "other"u8.ToArray(), ("Quicksilver-Operation", id));
        Assert.Equal(HttpStatusCode.Conflict, reused.StatusCode);
        Assert.Equal("OperationIdReused", problem.GetProperty("title").GetString());

        // The caller may have sent a write that it names before: this request alone has certainly changed nothing.
        var (refused, unsure) = await SendAsync(
            HttpMethod.Put, "eu", "/v1/http-once/k", "3"u8.ToArray(), ("Quicksilver-Operation", id[..16] + new string('6', 32)), ("If-None-Match", "*"));
        Assert.Equal((HttpStatusCode.PreconditionFailed, "Unknown"), (refused.StatusCode, unsure.GetProperty("outcome").GetString()));

        // What another try cannot change is not to be tried again, although an earlier one may have been something else.
        var (missing, why) = await SendAsync(HttpMethod.Put, "eu", "/v1/http-nosuch/k", "1"u8.ToArray(), ("Quicksilver-Operation", id));
        Assert.Equal((HttpStatusCode.NotFound, "KeyspaceNotFound", "Unknown"), (missing.StatusCode, why.GetProperty("title").GetString(), why.GetProperty("outcome").GetString()));
    }

    [Fact]
    public async Task Transactions_and_pages_have_what_the_SDK_has()
    {
        await CreateAsync("http-pages");
        var created = Cluster["hub"].Status.Position.Revision.Value;
        var mutations = string.Join(',', Enumerable.Range(0, 30).Select(i => $$"""{"put":"k{{i:00}}","value":"<b>{{i}}</b>","metadata":"m"}"""));
        var (committed, _) = await SendAsync(
            HttpMethod.Post, "eu", "/v1/http-pages", Encoding.UTF8.GetBytes($$"""{"conditions":[{"key":"k00","absent":true},{"prefix":"k","unchangedSince":{{created}} }],"mutations":[{{mutations}}]}"""));
        Assert.Equal(HttpStatusCode.OK, committed.StatusCode);
        var found = new List<string>();
        for (string? cursor = ""; cursor is not null;)
        {
            var (response, page) = await SendAsync(
                HttpMethod.Get, "us", $"/v1/http-pages?prefix=k&limit=7&reverse{(cursor.Length > 0 ? "&cursor=" + cursor : "")}", null, ("Quicksilver-Session", SessionOf(committed)));
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
            found.AddRange(page.GetProperty("entries").EnumerateArray().Select(entry => $"{entry.GetProperty("key")} {entry.GetProperty("value")} {entry.GetProperty("metadata")}"));
            cursor = page.TryGetProperty("cursor", out var next) ? next.GetString() : null;
        }

        Assert.Equal(Enumerable.Range(0, 30).Reverse().Select(i => $"k{i:00} <b>{i}</b> m"), found);
        var (failed, problem) = await SendAsync(
            HttpMethod.Post, "hub", "/v1/http-pages", """{"conditions":[{"key":"new","absent":true},{"key":"k00","absent":true}],"mutations":[{"deletePrefix":"k"}]}"""u8.ToArray());
        Assert.Equal(HttpStatusCode.PreconditionFailed, failed.StatusCode);
        Assert.Equal(1, problem.GetProperty("condition").GetInt32());
    }

    [Theory]
    [InlineData("application/x-ndjson")]
    [InlineData("text/event-stream")]
    public async Task A_watch_in_one_region_hears_of_writes_in_another_and_continues_elsewhere(string type)
    {
        var keyspace = type.StartsWith("text", StringComparison.Ordinal) ? "http-events" : "http-lines";
        await CreateAsync(keyspace);
        var (first, cursor) = ("", "");
        for (var round = 0; round < 2; round++)
        {
            // A browser that continues repeats the whole address.
            using var request = new HttpRequestMessage(HttpMethod.Get, At(round == 0 ? "eu" : "hub", $"/v1/{keyspace}?watch&prefix=a{(round == 0 ? "" : "&cursor=" + first)}"));
            request.Headers.Accept.Add(new MediaTypeWithQualityHeaderValue(type));
            if (round > 0)
            {
                request.Headers.Add("Last-Event-ID", cursor);
            }

            using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Stop);
            Assert.Equal(type, response.Content.Headers.ContentType!.MediaType);
            Assert.Equal("no", Assert.Single(response.Headers.GetValues("X-Accel-Buffering")));
            using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(Stop));
            if (round == 0)
            {
                first = (await NextAsync(lines)).GetProperty("cursor").GetString();
            }

            await SendAsync(HttpMethod.Put, "us", $"/v1/{keyspace}/b{round}", "no"u8.ToArray());
            await SendAsync(HttpMethod.Put, "us", $"/v1/{keyspace}/a{round}", "line\n\ndata: forged"u8.ToArray());
            JsonElement told;
            do
            {
                told = await NextAsync(lines);
            }
            while (!told.TryGetProperty("changes", out _));

            var change = Assert.Single(told.GetProperty("changes").EnumerateArray());
            Assert.Equal($"a{round}", change.GetProperty("put").GetString());
            Assert.Equal("line\n\ndata: forged", change.GetProperty("value").GetString());
            cursor = told.GetProperty("cursor").GetString();
        }
    }

    /// <summary>The next event, in either form.</summary>
    private static async Task<JsonElement> NextAsync(StreamReader lines)
    {
        while (true)
        {
            var line = await lines.ReadLineAsync(Stop) ?? throw new InvalidOperationException("The watch ended.");
            if (line.StartsWith("data: ", StringComparison.Ordinal) || line.StartsWith('{'))
            {
                return JsonElement.Parse(line[line.IndexOf('{', StringComparison.Ordinal)..]);
            }
        }
    }

    [Theory]
    [InlineData("GET", "/v1/No%20such/k", 400, "name")]
    [InlineData("GET", "/v1/http-none/k", 404, "Create it first")]
    [InlineData("GET", "/v1/http-bad/", 400, "key is empty")]
    [InlineData("GET", "/v1/http-bad/%zz", 400, "hexadecimal")]
    [InlineData("GET", "/v1/http-bad/%4", 400, "hexadecimal")]
    [InlineData("GET", "/v1/http-bad/k?consistency=strong", 400, "linearizable")]
    [InlineData("GET", "/v1/http-bad/k?timeout=0", 400, "eadline")]
    [InlineData("GET", "/v1/http-bad/k?timeout=-Infinity", 400, "number of seconds")]
    [InlineData("GET", "/v1/http-bad/k?tmeout=1", 400, "no parameter 'tmeout'")]
    [InlineData("GET", "/v1/http-bad?limit=0", 400, "limit")]
    [InlineData("GET", "/v1/http-bad?limit=99999999999", 400, "number")]
    [InlineData("GET", "/v1/http-bad?cursor=%21", 400, "cursor")]
    [InlineData("GET", "/v1/http-bad?cursor=QUJD", 400, "cursor")]
    [InlineData("GET", "/v1/http-bad?watch&cursor=QUJD", 400, "cursor")]
    [InlineData("GET", "/v1/http-bad?key=a&prefix=b", 400, "no parameter 'prefix'")]
    [InlineData("POST", "/v1/http-bad/k", 405, "Use GET, HEAD, PUT, DELETE")]
    [InlineData("BREW", "/v1/http-bad/k", 405, "Use GET")]
    [InlineData("DELETE", "/v1/http-bad", 400, "confirm=http-bad")]
    [InlineData("DELETE", "/v1/http-bad?confirm=other", 400, "confirm=http-bad")]
    [InlineData("PUT", "/v1/http-bad/k?ttl=-1", 400, "ttl")]
    [InlineData("PUT", "/v1/http-bad/k?ttl=1e99", 400, "ttl")]
    [InlineData("POST", "/v1/http-bad", 400, "JSON", "{\"mutations\":")]
    [InlineData("POST", "/v1/http-bad", 400, "JSON", "{\"mutations\":[{\"put\":\"\u0001\"}]}")]
    [InlineData("POST", "/v1/http-bad", 400, "text", "{\"mutations\":[{\"delete\":\"\\ud800\"}]}")]
    [InlineData("POST", "/v1/http-bad", 400, "base64", "{\"mutations\":[{\"deleteBase64\":\"*\"}]}")]
    [InlineData("POST", "/v1/http-bad", 400, "vlaue", "{\"mutations\":[{\"put\":\"k\",\"value\":\"1\",\"vlaue\":\"2\"}]}")]
    [InlineData("POST", "/v1/http-bad", 400, "mutation 0 must have put with value", "{\"mutations\":[{\"put\":\"k\"}]}")]
    [InlineData("POST", "/v1/http-bad", 400, "condition 0 must", "{\"conditions\":[{\"key\":\"k\"}],\"mutations\":[{\"delete\":\"k\"}]}")]
    [InlineData("POST", "/v1/http-bad", 400, "twice", "{\"mutations\":[],\"mutations\":[]}")]
    [InlineData("POST", "/v1/http-bad", 400, "not text", "{\"\\ud800\":[]}")]
    public async Task A_request_that_is_wrong_hears_why(string method, string target, int status, string expected, string? body = null)
    {
        await CreateAsync("http-bad");
        var (response, problem) = await SendAsync(new(method), "eu", target, body is null ? null : Encoding.UTF8.GetBytes(body));
        Assert.Equal(status, (int)response.StatusCode);
        Assert.Equal("nosniff", Assert.Single(response.Headers.GetValues("X-Content-Type-Options")));
        Assert.Equal(status, problem.GetProperty("status").GetInt32());
        Assert.Contains(expected, problem.GetProperty("detail").GetString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("PUT", "/v1/http-ignored", "Quicksilver-Operation")]
    [InlineData("POST", "/v1/http-ignored", "If-Match")]
    [InlineData("DELETE", "/v1/http-ignored?confirm=http-ignored", "If-None-Match")]
    [InlineData("PUT", "/v1/http-ignored/k", "If-Unmodified-Since")]
    [InlineData("PUT", "/v1/http-ignored/k", "Content-Range", "bytes 1000-1999/2000")]
    public async Task A_condition_that_is_not_possible_is_not_ignored(string method, string target, string header, string value = "\"1\"")
    {
        await CreateAsync("http-ignored");
        var (response, problem) = await SendAsync(new(method), "eu", target, """{"mutations":[{"put":"k","value":"v"}]}"""u8.ToArray(), (header, value));
        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        Assert.Contains(header, problem.GetProperty("detail").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_of_an_editor_and_a_write_that_changes_nothing_are_understood()
    {
        await CreateAsync("http-mark");
        var (written, _) = await SendAsync(HttpMethod.Post, "hub", "/v1/http-mark", Encoding.UTF8.GetBytes("\uFEFF{\"mutations\":[{\"put\":\"k\",\"value\":\"v\"}]}\r\n"));
        Assert.NotNull(written.Headers.ETag);
        var (unchanged, answer) = await SendAsync(HttpMethod.Put, "hub", "/v1/http-mark/k?skipUnchanged", "v"u8.ToArray());
        Assert.Equal("Unchanged", answer.GetProperty("status").GetString());
        Assert.Null(unchanged.Headers.ETag);
    }

    [Fact]
    public async Task What_is_too_large_is_refused_before_it_is_read()
    {
        await CreateAsync("http-large");
        foreach (var (method, target, length, isChunked) in new[]
        {
            (HttpMethod.Put, "/v1/http-large/k", Limits.MaxLargeValueBytes + 1L, false), (HttpMethod.Post, "/v1/http-large", MaxTransaction + 1L, false), (HttpMethod.Post, "/v1/http-large", 3L * MaxTransaction / 2, true),
        })
        {
            using var request = new HttpRequestMessage(method, At("hub", target)) { Content = new StreamContent(new Zeros(length, !isChunked)) };
            request.Headers.ExpectContinue = true;
            try
            {
                using var response = await _http.SendAsync(request, Stop);
                Assert.Equal(HttpStatusCode.RequestEntityTooLarge, response.StatusCode);
            }
            catch (HttpRequestException) when (isChunked)
            {
                // The node hung up while this was still sending, and the answer came too late for this client.
            }
        }

        var nested = Encoding.ASCII.GetBytes(new string('[', 1_000_000));
        Assert.Equal(HttpStatusCode.BadRequest, (await SendAsync(HttpMethod.Post, "hub", "/v1/http-large", nested)).Response.StatusCode);
        Assert.Equal(HttpStatusCode.RequestHeaderFieldsTooLarge, (await SendAsync(HttpMethod.Get, "hub", "/v1/http-large/k", null, ("X-Long", new string('x', 65_536)))).Response.StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Put, "hub", "/v1/http-large/k", new byte[Limits.MaxValueBytes])).Response.StatusCode);
        using (var request = new HttpRequestMessage(HttpMethod.Put, At("hub", "/v1/http-large/k")) { Content = new StreamContent(new Zeros(Limits.MaxValueBytes, isKnown: false), 100) })
        {
            using var response = await _http.SendAsync(request, Stop);
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        }

        // The connection is good for the next request, whose answer would be lost with it.
        for (var i = 0; i < 5; i++)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, At("hub", "/v1/http-large")) { Content = new StreamContent(new Zeros(MaxTransaction + 1, isKnown: false), 65_536) };
            using var response = await _http.SendAsync(request, Stop);
            Assert.Equal(HttpStatusCode.RequestEntityTooLarge, response.StatusCode);
            Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Put, "hub", "/v1/http-large/small", "v"u8.ToArray())).Response.StatusCode);
        }

        // An answer that goes out in pieces is whole.
        var (_, pieces) = await SendAsync(HttpMethod.Get, "hub", "/v1/http-large?key=k&key=small&key=k");
        Assert.Equal([Limits.MaxValueBytes, 1, Limits.MaxValueBytes], pieces.GetProperty("entries").EnumerateArray().Select(entry => entry.GetProperty("value").GetString()!.Length));

        var keys = string.Join('&', Enumerable.Repeat("key=k", (Limits.MaxReadBytes / Limits.MaxValueBytes) + 1));
        var (many, problem) = await SendAsync(HttpMethod.Get, "hub", $"/v1/http-large?{keys}");

        // Other tests write: a read of several answers may give up before it has counted all.
        Assert.True(many.StatusCode is HttpStatusCode.BadRequest or HttpStatusCode.TooManyRequests, $"{many.StatusCode}");
        Assert.Contains("fewer keys", problem.GetProperty("detail").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Pages_of_other_sites_are_kept_out()
    {
        await CreateAsync("http-browser");
        foreach (var (name, value) in new[] { ("Origin", "http://evil.example"), ("Sec-Fetch-Site", "cross-site"), ("Sec-Fetch-Site", "same-site"), ("Host", "evil.example") })
        {
            var (refused, problem) = await SendAsync(HttpMethod.Post, "hub", "/v1/http-browser", """{"mutations":[{"put":"k","value":"v"}]}"""u8.ToArray(), (name, value));
            Assert.Equal(HttpStatusCode.Forbidden, refused.StatusCode);
            Assert.Equal("Refused", problem.GetProperty("title").GetString());
        }

        var own = $"http://127.0.0.1:{Cluster.HttpPort("hub")}";
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Put, "hub", "/v1/http-browser/k", "v"u8.ToArray(), ("Origin", own))).Response.StatusCode);
        Assert.Equal(HttpStatusCode.Forbidden, (await SendAsync(HttpMethod.Get, "hub", "/v1/http-browser/k", null, ("Host", "evil.example"))).Response.StatusCode);

        // Monitoring comes under whatever name the machine has.
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Get, "hub", "/healthz/ready", null, ("Host", "node-1.example"))).Response.StatusCode);
    }

    /// <summary>Longest transaction in JSON, bytes.</summary>
    private const int MaxTransaction = 2 * Limits.MaxTransactionBytes;

    /// <summary>Many zeros without the memory for them.</summary>
    private sealed class Zeros(long length, bool isKnown) : Stream
    {
        private long _read;

        public override bool CanRead => true;

        public override bool CanSeek => isKnown;

        public override bool CanWrite => false;

        public override long Length => isKnown ? length : throw new NotSupportedException();

        public override long Position { get => _read; set => throw new NotSupportedException(); }

        public override int Read(byte[] buffer, int offset, int count)
        {
            var read = (int)Math.Min(count, length - _read);
            buffer.AsSpan(offset, read).Clear();
            _read += read;
            return read;
        }

        public override void Flush()
        {
        }

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
    }
}
