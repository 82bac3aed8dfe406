using System.Net;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: the dashboard gives data only to whoever is signed in, and changes something only where he meant it. Method: requests as browsers send them for the
/// page, for pages of others, and as somebody types them.
/// </summary>
public sealed class AccessTests(SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string[] Gateways => [shared.Cluster.Gateway("hub")];

    [Fact]
    public async Task Whoever_is_not_signed_in_gets_no_data()
    {
        await using var site = await Site.StartAsync(Gateways, mayWrite: true);
        (HttpMethod Method, string Target)[] requests =
        [
            .. new[]
            {
                "/api/me", "/api/overview", "/api/overview?stream", "/api/regions/eu", "/api/everywhere/any/key", "/api/history/any/key", "/api/compare", "/api/none", "/v1", "/v1/any",
                "/v1/any/key", "/v1/any?watch", "/v1/any?keysOnly",
            }.Select(target => (HttpMethod.Get, target)),
            (HttpMethod.Put, "/v1/any"), (HttpMethod.Put, "/v1/any/key"), (HttpMethod.Post, "/v1/any"), (HttpMethod.Delete, "/v1/any/key"), (HttpMethod.Post, "/api/hub/remove"),
            (HttpMethod.Post, "/api/replication/pause"),
        ];
        foreach (var (method, target) in requests)
        {
            foreach (var cookie in new[] { "", "quicksilver-80=operator.99999999999.00" })
            {
                using var answer = await site.SendAsync(method, target, null, Site.Change, ("If-None-Match", "*"), ("Cookie", cookie));
                Assert.Equal((target, HttpStatusCode.Unauthorized), (target, answer.StatusCode));
                Assert.Equal("application/problem+json", answer.Content.Headers.ContentType?.MediaType);
            }
        }

        // The page says nothing of the cluster, and asks him to sign in.
        using var page = await site.SendAsync(HttpMethod.Get, "/", null, ("Accept-Encoding", "gzip"));
        Assert.Equal((HttpStatusCode.OK, "text/html", "gzip"), (page.StatusCode, page.Content.Headers.ContentType?.MediaType, Assert.Single(page.Content.Headers.ContentEncoding)));
        using var known = await site.SendAsync(HttpMethod.Get, "/", null, ("If-None-Match", page.Headers.ETag!.Tag));
        Assert.Equal(HttpStatusCode.NotModified, known.StatusCode);

        using var refused = await site.SendAsync(HttpMethod.Post, "/signin", """{"ticket":"0123456789abcdef0123456789abcdeF"}""");
        Assert.Equal(HttpStatusCode.Unauthorized, refused.StatusCode);
        Assert.False(refused.Headers.Contains("Set-Cookie"));
        Assert.Single(site.Log, line => line.Contains("has a wrong key.\",\"from\":\"127.0.0.1\"", StringComparison.Ordinal));
        Assert.DoesNotContain(site.Log, line => line.Contains("0123456789", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("guards", "access")]
    [InlineData("access", "guards")]
    public async Task Guards_and_rights_are_changed_only_with_an_option_of_their_own(string allowed, string other)
    {
        await using var site = await Site.EnterAsync(Gateways, mayWrite: true, change: options => (options.MayWriteGuards, options.MayWriteAccess) = (allowed == "guards", allowed == "access"));
        foreach (var (method, target) in new[]
        {
            (HttpMethod.Put, $"/v1/quicksilver.{other}"), (HttpMethod.Put, $"/v1/quicksilver%2E{other}/key"), (HttpMethod.Post, $"/v1/quicksilver.{other}"),
            (HttpMethod.Delete, $"/v1/quicksilver.{other}?confirm=quicksilver.{other}"), (HttpMethod.Delete, $"/v1/quicksilver.{other}/key"),
            (HttpMethod.Put, "/v1/quicksilver.regions/eu"),
        })
        {
            using var answer = await site.SendAsync(method, target, "{}", Site.Change, ("If-None-Match", "*"));
            Assert.Equal((target, HttpStatusCode.Forbidden), (target, answer.StatusCode));
        }

        Assert.Contains(site.Log, line => line.Contains($"--write-{other}", StringComparison.Ordinal));

        // It gets as far as the cluster, which lacks the key, and the keyspace too unless another test has created it.
        using var passed = await site.SendAsync(HttpMethod.Put, $"/v1/quicksilver.{allowed}/key", "", Site.Change, ("If-Match", "\"1\""));
        Assert.Contains(passed.StatusCode, new[] { HttpStatusCode.NotFound, HttpStatusCode.PreconditionFailed });
    }

    [Fact]
    public async Task A_dashboard_that_only_reads_refuses_changes_that_are_sent_by_hand()
    {
        await using var site = await Site.EnterAsync(Gateways);
        Assert.False((await site.GetAsync("/api/me")).GetProperty("mayWrite").GetBoolean());
        foreach (var (method, target) in new[]
        {
            (HttpMethod.Put, "/v1/any"), (HttpMethod.Put, "/v1/any/key"), (HttpMethod.Post, "/v1/any"), (HttpMethod.Delete, "/v1/any?confirm=any"), (HttpMethod.Delete, "/v1/any/key"),
            (HttpMethod.Post, "/api/hub/remove"), (HttpMethod.Post, "/api/replication/pause"),
        })
        {
            using var answer = await site.SendAsync(method, target, "{}", Site.Change, ("If-None-Match", "*"));
            Assert.Equal((target, HttpStatusCode.Forbidden), (target, answer.StatusCode));
            Assert.Contains("--write", await answer.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Methods_tags_and_bodies_mean_what_they_mean_at_a_node()
    {
        await using var site = await Site.EnterAsync(Gateways);
        using var page = await site.SendAsync(HttpMethod.Get, "/", null, ("Accept-Encoding", "gzip;q=0"));
        Assert.Empty(page.Content.Headers.ContentEncoding);
        using var known = await site.SendAsync(HttpMethod.Get, "/", null, ("If-None-Match", $"\"other\", W/{page.Headers.ETag!.Tag}"));
        Assert.Equal(HttpStatusCode.NotModified, known.StatusCode);
        foreach (var (method, target, body, status, words) in new (string, string, string?, int, string)[]
        {
            ("OPTIONS", "/", null, 204, ""), ("OPTIONS", "/signin", null, 204, ""), ("OPTIONS", "/v1/any/key", null, 204, ""), ("HEAD", "/api/overview?stream", null, 200, ""),
            ("GET", "/api/me", "lost", 400, "takes no body"), ("GET", $"/v1/any?key={new string('k', 9_000)}", null, 414, ":get"),

            // It is a read, which this dashboard may make.
            ("POST", "/v1/board-none:get", """{"keys":["k"]}""", 404, "KeyspaceNotFound"), ("POST", "/v1/any/key:get", "{}", 403, "--write"),
        })
        {
            using var answer = await site.SendAsync(new(method), target, body);
            Assert.Equal((method, target, status), (method, target, (int)answer.StatusCode));
            Assert.Contains(words, await answer.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Other_names_and_pages_of_others_are_refused()
    {
        await using var site = await Site.EnterAsync(Gateways, mayWrite: true);
        async Task<int> AskAsync(HttpMethod method, string target, params (string, string)[] headers)
        {
            using var answer = await site.SendAsync(method, target, null, headers);
            return (int)answer.StatusCode;
        }

        Assert.Equal(421, await AskAsync(HttpMethod.Get, "/", ("Host", "rebound.example")));
        Assert.Equal(421, await AskAsync(HttpMethod.Get, "/v1", ("Host", "rebound.example")));
        foreach (var from in new[] { ("Sec-Fetch-Site", "cross-site"), ("Sec-Fetch-Site", "same-site"), ("Origin", "http://127.0.0.1:1") })
        {
            Assert.Equal(403, await AskAsync(HttpMethod.Get, "/v1", from));
            Assert.Equal(403, await AskAsync(HttpMethod.Put, "/v1/any/key", from, Site.Change, ("If-None-Match", "*")));
        }

        Assert.Equal(200, await AskAsync(HttpMethod.Get, "/v1", ("Sec-Fetch-Site", "same-origin")));
        Assert.Equal(403, await AskAsync(HttpMethod.Put, "/v1/any/key", ("If-None-Match", "*")));
    }

    [Fact]
    public async Task A_key_is_changed_only_under_its_revision_and_logged_without_its_value()
    {
        await using var site = await Site.EnterAsync(Gateways, mayWrite: true);
        using (var created = await site.SendAsync(HttpMethod.Put, "/v1/board-write", null, Site.Change))
        {
            Assert.Equal(HttpStatusCode.OK, created.StatusCode);
        }

        using (var blind = await site.SendAsync(HttpMethod.Put, "/v1/board-write/k", "secret", Site.Change))
        {
            Assert.Equal(HttpStatusCode.PreconditionRequired, blind.StatusCode);
        }

        using var put = await site.SendAsync(HttpMethod.Put, "/v1/board-write/k", "secret", Site.Change, ("If-None-Match", "*"));
        Assert.Equal(HttpStatusCode.OK, put.StatusCode);
        using var late = await site.SendAsync(HttpMethod.Put, "/v1/board-write/k", "secret", Site.Change, ("If-Match", "\"1\""));
        Assert.Equal(HttpStatusCode.PreconditionFailed, late.StatusCode);

        var told = site.Log.Where(line => line.Contains("\"by\":\"operator\"", StringComparison.Ordinal)).ToList();
        Assert.Equal(3, told.Count);
        Assert.Matches("""^\{"by":"operator","what":"put","keyspace":"board-write","keys":\["k"\],"condition":"absent","outcome":"Committed","revision":\d+,"operation":"[0-9a-f]{48}"\}$""", told[1]);
        Assert.Contains("\"condition\":\"revision 1\",\"outcome\":\"ConditionFailed\"", told[2], StringComparison.Ordinal);
        Assert.DoesNotContain(site.Log, line => line.Contains("secret", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Bytes_of_users_are_never_a_page()
    {
        await using var site = await Site.EnterAsync(Gateways, mayWrite: true);
        const string Script = "<script>alert(1)</script>";
        const string InUrl = "%3Cscript%3Ealert(1)%3C/script%3E";
        foreach (var (target, body) in new[] { ("/v1/board-bytes", (string?)null), ($"/v1/board-bytes/{InUrl}", Script) })
        {
            using var put = await site.SendAsync(HttpMethod.Put, target, body, body is null ? [Site.Change] : [Site.Change, ("If-None-Match", "*")]);
            Assert.Equal(HttpStatusCode.OK, put.StatusCode);
        }

        foreach (var target in new[] { $"/v1/board-bytes/{InUrl}", "/v1/board-bytes", $"/v1/{InUrl}", $"/api/everywhere/board-bytes/{InUrl}", $"/api/regions/{InUrl}", $"/{InUrl}" })
        {
            using var answer = await site.SendAsync(HttpMethod.Get, target);
            Assert.Contains(answer.Content.Headers.ContentType?.MediaType, (string[])["application/octet-stream", "application/json", "application/problem+json", "text/event-stream", "text/plain"]);
            Assert.Equal("nosniff", Assert.Single(answer.Headers.GetValues("X-Content-Type-Options")));
            Assert.StartsWith("default-src 'none';", Assert.Single(answer.Headers.GetValues("Content-Security-Policy")), StringComparison.Ordinal);
        }
    }
}
