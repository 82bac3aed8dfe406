using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: a person sees and changes only what their principal may, on every route of dashboard and node. Method: a secured cluster; a
/// browser that signs in at the npm package oidc-provider, which is another site.
/// </summary>
public sealed class SignInTests(IssuerCluster cluster, Browser browser) : IClassFixture<IssuerCluster>
{
    /// <summary>METHOD TARGET [BODY], each aimed at what the user has no right to.</summary>
    private static readonly string[] s_ofBoth =
    [
        "GET /v1", "GET /v1?history", "GET /v1/part", "GET /v1/part?prefix=other/", "GET /v1/part?watch&initial",
        "GET /v1/part/other/k", "GET /v1/part/other/k?history", """POST /v1/part:get {"keys":["other/k"]}""", "PUT /v1/part/other/new x",
        "DELETE /v1/part/other/k", """POST /v1/part {"mutations":[{"delete":"other/k"}]}""", "PUT /v1/fresh",
        "DELETE /v1/part?confirm=part",
        "GET /v1/hidden/k", "GET /v1/quicksilver.access", "PUT /v1/quicksilver.access/principal/new access",
        """POST /flags/hidden/ofrep/v1/evaluate/flags {"context":{}}""", """POST /flags/part/ofrep/v1/evaluate/flags {"context":{}}""",
    ];

    private static readonly string[] s_ofNode = ["GET /status", "GET /metrics"];

    private static readonly string[] s_ofDashboard =
    [
        "GET /api/overview", "GET /api/overview?stream", "GET /api/regions/eu", "GET /api/regions/eu/eu", "GET /api/compare",
        "GET /api/everywhere/part/other/k", "GET /api/readers/part", "GET /api/receipt/hidden", "GET /api/access", "GET /api/new-route",
        """POST /api/hub/remove {"node":"hub","confirm":"hub"}""", """POST /api/replication/pause {"region":"eu"}""",
        "GET /api/rollouts", "GET /api/rollouts/hidden/difference", """POST /api/orders/hidden/abort {"confirm":"hidden"}""",
        """POST /api/keys/part/find {"prefix":"","find":"k","start":"","limit":9}""",
        """POST /api/keys/part/summaries {"keys":["b3RoZXIvaw=="]}""",
        """POST /api/flags/hidden/list {"search":{"prefix":"","find":"","start":"","limit":9},"zone":{"name":"UTC","offsetMinutes":0}}""",
        "GET /api/audit?key=k", "GET /api/manual/cli", "GET /api/example/arrivals/eu", "POST /api/example/load {}",
        """POST /api/back/hidden/put {"key":"aw==","version":1,"seen":0}""",
        """POST /api/rights/partial/grant {"right":"access","scope":""}""",
        """POST /signin/as {"principal":"admins"}""",
    ];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private Task<Site> StartSiteAsync(string issuer, string gateway, Uri? address = null) => Site.StartAsync(
        [gateway], mayWrite: true, change: options =>
        {
            (options.Certificate, options.MayWriteAccess) = (cluster.Certificate, true);
            options.SignIn = new(issuer, "dashboard")
            {
                ClientSecret = "se+cr:et", Address = address, Contact = "the <platform> team", Scopes = ["offline_access"],
            };
        });

    private async Task QsAsync(params string[] lines)
    {
        foreach (var line in lines)
        {
            await cluster.QsAsync(line);
        }
    }

    [Fact]
    public async Task Two_people_sign_in_and_each_sees_and_changes_only_their_own_keyspace()
    {
        await using var site = await StartSiteAsync("company", cluster.Live.Gateway("hub"));
        var (root, port, pem) = (new Uri(site.Entry, "/"), Ports.Free(), cluster.PathOf("provider.pem"));
        await using var provider = await OpenIdProvider.StartAsync(port, pem, new Uri(root, "/signin/callback"), Stop);
        await QsAsync(
            $"access issuer add company https://localhost:{port} --audience dashboard --ca {pem} --name-claim name",
            "access trust auditors --issuer company --claim teams=audit", "access grant auditors --access");
        foreach (var (user, own, other) in new[] { ("ada", "shop", "blog"), ("<b>bo</b>", "blog", "shop") })
        {
            await QsAsync(
                $"keyspace create {own}", $"put {own} title old", $"access trust {own}-editors --issuer company --claim roles={own}",
                $"access grant {own}-editors --read {own} --write {own}");
            await Eventually.TrueAsync(async () => await KnowsAsync(site, $"{own}-editors"), "the rule at the dashboard", Stop);
            var page = await SignInAsync(root, ("company", port), $"{user}:{own}", $"/keyspaces/{own}/key/title");
            await page.SeeAsync($"{user} as {own}-editors");
            await page.TypeAsync("Value as Text", user);
            await page.ClickAsync("Save");
            await Eventually.TrueAsync(async () => await cluster.QsAsync($"get {own} title") == $"{user}\n", "the change", Stop);
            await page.GoAsync("/");
            await page.MissAsync("title");
            await page.WaitAsync($"control('{own}') !== undefined", "the list of keyspaces");
            Assert.DoesNotMatch($"{other}|Rights|Overview", await page.TextAsync());
            await page.EndAsync();
        }

        var stranger = await SignInAsync(root, ("company", port), "<i>eve</i>:none");
        await stranger.SeeAsync("no trust rule of issuer 'company' matches you");
        await stranger.SeeAsync("You are <i>eve</i>");
        await stranger.SeeAsync("Ask the <platform> team");
        await stranger.EndAsync();

        var auditor = await SignInAsync(root, ("company", port), "cy:audit,shop");
        await auditor.ClickAsync("Audit");
        await auditor.SeeAsync("shop-editors/ada");
        await auditor.SeeAsync("blog-editors/<b>bo</b>");
        await auditor.ClickAsync("Rights");
        await auditor.SeeAsync("token of company roles=blog");
        await auditor.ClickAsync("Remove write blog from blog-editors");
        await auditor.ClickAsync("Remove the right");
        await auditor.SeeAsync("Removed write blog from blog-editors.");
        Assert.Contains("/cy", await cluster.QsAsync("history quicksilver.access principal/blog-editors"), StringComparison.Ordinal);
        var renewed = await auditor.RunAsync("fetch('signin/renew', { method: 'POST' }).then(answer => answer.json())");
        Assert.True(renewed.GetProperty("isValid").GetBoolean());
        await provider.WaitForOutputAsync("granted refresh_token cy:", Stop);
        await auditor.FollowAsync("Sign out");
        await provider.WaitForOutputAsync("revoked", Stop);
        await auditor.SeeAsync("Sign in with company");
        await auditor.EndAsync();
        Assert.DoesNotContain(site.Log, line => line.Contains("eyJ", StringComparison.Ordinal));
    }

    [Fact(Explicit = true)]
    public async Task A_person_signs_in_and_works_behind_the_proxy_of_the_manual()
    {
        using var directory = new TempDirectory();
        var (root, port, pem) = (new Uri($"https://127.0.0.1:{Ports.Free()}"), Ports.Free(), cluster.PathOf("behind.pem"));
        await using var site = await StartSiteAsync("behind", cluster.Live.Gateway("hub"), root);
        await using var nginx = await NginxProxy.StartAsync(
            "docs/dashboard.md", directory, root.Port,
            manual => manual.Replace("127.0.0.1:8090", site.Entry.Authority, StringComparison.Ordinal), Stop);
        await using var provider = await OpenIdProvider.StartAsync(port, pem, new Uri(root, "/signin/callback"), Stop);
        await QsAsync(
            "keyspace create proxied", "put proxied a/b old",
            $"access issuer add behind https://localhost:{port} --audience dashboard --ca {pem} --name-claim name");

        // Many principals, with the longest names.
        var names = Enumerable.Range(10, 16).Select(number => $"{number}".PadRight(63, 'p')).ToList();
        await QsAsync([.. names.Select(name => $"access trust {name} --issuer behind --claim roles=all")]);
        await QsAsync($"access grant {names[0]} --operate --read proxied --write proxied");
        await Eventually.TrueAsync(async () => await KnowsAsync(site, names[0]), "the rule at the dashboard", Stop);

        var page = await SignInAsync(root, ("behind", port), "ada:all", "/regions/eu");
        await page.WaitAsync("control('eu') !== undefined", "the node, from the stream of the overview");
        await page.GoAsync("/keyspaces/proxied/key/a/b");
        await page.TypeAsync("Value as Text", "new");
        await page.ClickAsync("Save");
        await Eventually.TrueAsync(async () => await cluster.QsAsync("get proxied a/b") == "new\n", "the change", Stop);
        await page.EndAsync();
    }

    /// <param name="view">Of the link that the person has followed.</param>
    private async Task<BrowserPage> SignInAsync(Uri root, (string Name, int Port) issuer, string account, string view = "/")
    {
        var page = await browser.VisitAsync(new Uri(root, $"#{view}"), 403);
        page.OtherSite = new($"https://localhost:{issuer.Port}");
        await page.FollowAsync($"Sign in with {issuer.Name}");
        await page.TypeAsync("User", account);
        await page.FollowAsync("Continue");
        return page;
    }

    private static async Task<bool> KnowsAsync(Site site, string principal)
    {
        using var entered = await site.SendAsync(HttpMethod.Post, "/signin", $$"""{"ticket":"{{Site.Key}}"}""");
        var rights = (await site.GetAsync("/api/access")).GetProperty("principals").EnumerateArray();
        return rights.Any(one => one.GetProperty("name").GetString() == principal && one.GetProperty("rights").GetArrayLength() > 0);
    }

    [Theory]
    [InlineData("nobody", "--max-calls 99")]
    [InlineData("partial", "--read part/own/ --write part/own/")]
    public async Task No_route_shows_or_changes_what_the_user_has_no_right_to(string name, string rights)
    {
        await QsAsync(
            "keyspace create part", "keyspace create hidden", "put part own/k mine", "put part other/k classified",
            "put hidden k classified", $"access trust {name} --issuer idp --claim sub={name}", $"access grant {name} {rights}");
        var token = cluster.Issuer.Sign(name);
        await using var site = await StartSiteAsync("idp", cluster.Live.Gateway("hub"));
        site.ActAs(PersonOf(name));
        using var node = cluster.OpenHttp(token);
        await Eventually.TrueAsync(async () => (await cluster.GetAsync(token)).Status == 200, "the issuer's keys", Stop);

        await using var admin = await Site.EnterAsync(
            [cluster.Live.Gateway("hub")], change: options => options.Certificate = cluster.Certificate);
        using var read = await admin.SendAsync(HttpMethod.Get, "/v1/part/other/k");
        var tag = read.Headers.ETag!.Tag;
        async Task<string> CursorAsync() => $"{(await admin.ReadFirstLineAsync("/v1/hidden?watch")).GetProperty("cursor")}";

        var position = cluster.Live["hub"].Status.Position;
        var served = new List<string>();
        foreach (var line in s_ofBoth.Concat(s_ofNode).Append($$"""POST /v1/hidden:report {"id":"a","cursor":"{{await CursorAsync()}}"}"""))
        {
            await CheckAsync(line, (method, target, body) => node.SendAsync(
                new(method, target) { Content = body is null ? null : new StringContent(body) },
                HttpCompletionOption.ResponseHeadersRead, Stop));
        }

        foreach (var line in s_ofBoth.Concat(s_ofDashboard))
        {
            var isOfKey = line.Split(' ') is ["PUT" or "DELETE", var path, ..] && path.Count('/') > 2;
            (string, string)[] headers =
                isOfKey ? [Site.Change, line[0] == 'P' ? ("If-None-Match", "*") : ("If-Match", tag)] : [Site.Change];
            await CheckAsync(line, (method, target, body) => site.SendAsync(method, target, body, headers));
        }

        // These answer with what the user may see.
        string[] filtered =
        [
            "GET /v1", "GET /api/rollouts", "GET /api/manual/cli",
            .. name == "partial" ? new[] { s_ofBoth[^1], "GET /v1?history", "GET /api/audit?key=k" } : [],
        ];
        Assert.Equal(filtered.Order(), served.Distinct().Order());
        Assert.Equal(position, cluster.Live["hub"].Status.Position);
        using var own = await site.SendAsync(HttpMethod.Get, "/v1/part/own/k");
        Assert.Equal(name == "partial" ? 200 : 404, (int)own.StatusCode);
        Assert.Equal(name == "partial", (await site.GetAsync("/api/me")).GetProperty("mayWrite").GetBoolean());

        await QsAsync($"access distrust {name} --issuer idp");
        using var ended = await site.SendAsync(HttpMethod.Get, "/v1/part/own/k");
        Assert.Equal(401, (int)ended.StatusCode);

        async Task CheckAsync(string line, Func<HttpMethod, string, string?, Task<HttpResponseMessage>> send)
        {
            var words = line.Split(' ', 3);
            using var answer = await send(new(words[0]), words[1], words.ElementAtOrDefault(2));
            var text = await answer.Content.ReadAsStringAsync(Stop).WaitAsync(Eventually.Deadline, Stop);
            Assert.True((int)answer.StatusCode is 200 or 401 or 403 or 404, $"{line}: {answer.StatusCode} {text}");
            Assert.DoesNotMatch(answer.IsSuccessStatusCode ? "classified|hidden|other/" : "classified", text);
            served.AddRange(answer.IsSuccessStatusCode ? [line] : []);
        }
    }

    [Fact]
    public async Task Every_declared_route_needs_the_right_of_its_operation()
    {
        string[] all =
            ["--read *", "--write *", "--manage *", "--evaluate *", "--operate", "--maintain", "--audit", "--backup", "--upstream", "--access"];
        Assert.Equal(all.Length, Enum.GetValues<AccessRight>().Count(right => right != default));
        await using var site = await StartSiteAsync("idp", cluster.Live.Gateway("hub"));
        Assert.All(site.Routes, route => Assert.Equal(route.Root.StartsWith("/signin", StringComparison.Ordinal), route.Operation is null));
        var guarded = site.Routes.Where(route => route.Operation is not null).ToList();
        await ExpectAsync(guarded, "no sign-in", 401);

        await cluster.RunAsync("access trust routed --issuer idp --claim sub=routed");
        site.ActAs(PersonOf("routed"));
        await ExpectAsync(guarded.Where(route => route.Operation == AdminOperation.Connect), "no right", null);
        await ExpectAsync(guarded.Where(route => route.Operation != AdminOperation.Connect), "no right", 403);
        foreach (var routes in guarded.Where(route => route.Operation != AdminOperation.Connect).GroupBy(route => route.Operation!.Value))
        {
            var needed = Array.ConvertAll(AdminRights.For(routes.Key), right => $"--{AccessRule.WordOf(right)}");
            Assert.True(needed.Length > 0, $"{routes.First().Path} declares no operation that a right permits.");

            // The last step removes the needed right, and leaves all others.
            foreach (var rights in needed.Append(string.Join(' ', all.Except(needed))))
            {
                await cluster.RunAsync($"access set routed {rights}");
                await ExpectAsync(routes, rights, needed.Contains(rights) ? null : 403);
                var told = (await site.GetAsync("/api/me")).GetProperty("operations").EnumerateArray();
                Assert.Equal(needed.Contains(rights), told.Any(operation => operation.GetString() == $"{routes.Key}"));
            }
        }

        await cluster.RunAsync($"access set routed {string.Join(' ', all)}");
        await cluster.RunAsync("access distrust routed --issuer idp");
        await ExpectAsync(guarded, "a removed rule", 401);

        async Task ExpectAsync(IEnumerable<Route> routes, string with, int? refusal)
        {
            foreach (var route in routes)
            {
                // Nothing has the name 'none', so a permitted change changes nothing.
                var target = route.Root + string.Concat(Enumerable.Repeat("/none", route.Path.Count('{')));
                Assert.Same(route, site.Routes.First(one => one.Matches(target)));
                using var answer = route.Method is null or "GET"
                    ? await site.SendAsync(HttpMethod.Head, target + (target == "/api/audit" ? "?keyspace=none" : ""))
                    : await site.SendAsync(new(route.Method), target, "{}", Site.Change);
                int? status = (int)answer.StatusCode;
                Assert.Equal((route.Path, with, refusal), (route.Path, with, status is 401 or 403 or 405 or 500 ? status : null));
            }
        }
    }

    [Fact]
    public async Task Removed_rights_and_rules_count_at_a_dashboard_that_was_given_a_paused_node()
    {
        await QsAsync("access trust ops --issuer idp --claim sub=ops", "access grant ops --access --operate");
        await using var site = await StartSiteAsync("idp", cluster.Live.Gateway("eu"));
        site.ActAs(PersonOf("ops"));

        // A request for the overview would tell the dashboard where the hub is.
        await AnswersAsync("/api/compare", 200);
        await QsAsync("replication pause --region eu --for 5m");
        try
        {
            // A request for a page may still be in flight, and the first change answers it.
            await cluster.RunAsync("keyspace create tick");
            await cluster.RunAsync("access role during-pause --operate");
            await cluster.RunAsync("access set ops --access");
            await AnswersAsync("/api/compare", 403);
            await AnswersAsync("/v1/quicksilver.access/principal/ops", 200);
            await AnswersAsync("/v1/quicksilver.access/role/during-pause", 404);
            await cluster.RunAsync("access distrust ops --issuer idp");
            await AnswersAsync("/api/access", 401);
            await AnswersAsync("/v1?history", 401);
        }
        finally
        {
            await QsAsync("replication resume --region eu");
        }

        Task AnswersAsync(string target, int status) => Eventually.TrueAsync(
            async () =>
            {
                using var answer = await site.SendAsync(HttpMethod.Head, target);
                return (int)answer.StatusCode == status;
            },
            $"{status} for {target}", Stop);
    }

    [Fact]
    public async Task The_limits_of_a_principal_hold_in_the_dashboard()
    {
        await QsAsync(
            "keyspace create limited", "access trust slow --issuer idp --claim sub=slow", "access trust few --issuer idp --claim sub=few",
            "access grant slow --write limited --max-writes 1", "access grant few --read limited --max-calls 1");
        await using var site = await StartSiteAsync("idp", cluster.Live.Gateway("hub"));
        site.ActAs(PersonOf("few"));
        using var watch = await site.SendAsync(HttpMethod.Get, "/v1/limited?watch");
        using var second = await site.SendAsync(HttpMethod.Get, "/v1/limited/k");
        Assert.Equal((200, 429), ((int)watch.StatusCode, (int)second.StatusCode));
        Assert.Contains("at a time to this dashboard", await second.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);

        site.ActAs(PersonOf("slow"));
        var writes = await Task.WhenAll(Enumerable.Range(0, 20).Select(async number =>
        {
            using var answer = await site.SendAsync(HttpMethod.Put, $"/v1/limited/{number}", "x", Site.Change, ("If-None-Match", "*"));
            return (int)answer.StatusCode;
        }));
        Assert.Equal([200, 429], writes.Distinct().Order());
    }

    [Fact(Explicit = true)]
    public async Task The_page_repeats_a_read_that_was_beyond_the_limit_of_its_principal()
    {
        await using var site = await StartSiteAsync("busy", cluster.Live.Gateway("hub"));
        var (root, port, pem) = (new Uri(site.Entry, "/"), Ports.Free(), cluster.PathOf("busy.pem"));
        await using var provider = await OpenIdProvider.StartAsync(port, pem, new Uri(root, "/signin/callback"), Stop);
        await QsAsync(
            "keyspace create crowded", $"access issuer add busy https://localhost:{port} --audience dashboard --ca {pem}",
            "access trust single --issuer busy --claim roles=single", "access grant single --read crowded --max-calls 1");
        var claims = $$"""{"iss":"https://localhost:{{port}}","aud":"dashboard","sub":"bo","roles":"single"}""";
        site.ActAs(PersonOf("bo") with { Claims = claims });

        BrowserPage page;
        using (var watch = await site.SendAsync(HttpMethod.Get, "/v1/crowded?watch"))
        {
            Assert.Equal(200, (int)watch.StatusCode);
            page = await SignInAsync(root, ("busy", port), "ada:single", "/keyspaces");
            const string WasRefused = "performance.getEntriesByType('resource').some(one => one.responseStatus === 429)";
            await Eventually.TrueAsync(async () => (await page.RunAsync(WasRefused)).GetBoolean(), "a refused read", Stop);
        }

        await page.WaitAsync("control('crowded') !== undefined", "the list of keyspaces");
        await page.CloseAsync();
    }

    /// <summary>As after a sign-in by the rule <c>sub=NAME</c>.</summary>
    private Person PersonOf(string name)
    {
        var now = TimeProvider.System.GetUtcNow();
        return new(name, PersonClaims.Join(PersonClaims.Read(cluster.Issuer.Sign(name))!, null), now.ToUnixTimeMilliseconds(), now);
    }
}
