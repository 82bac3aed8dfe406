using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;
using Quicksilver.FeatureManagement;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: a team targets by attributes, overrides on one machine, and sees who got what. Method: qs, hosts and a real node.</summary>
[Collection(FlagNode.Name)]
public sealed class SegmentTests(Node node) : IDisposable
{
    private readonly HttpClient _http = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task A_share_of_a_segment_only_grows_and_qs_says_why_a_user_is_not_in_it()
    {
        await node.PutAsync("pro", ("other", "on"));
        Assert.Contains(
            "Callers are in it if country is DE or AT, and app is version 5.9.0 or later.",
            await QsAsync("flag segment pro new --where country_in_DE,AT --where app_version>=_5.9.0"), StringComparison.Ordinal);
        await QsAsync("flag target pro pay --segment new --percent 30");
        using var app = Start("pro");
        async Task<List<int>> SelectedAsync(string version) => await Enumerable.Range(0, 400).ToAsyncEnumerable().Where((user, stop) => app
            .Get<IVariantFeatureManager>()
            .IsEnabledAsync("pay", app.Get<IFlagSegments>().ContextOf($"{user}", null, new Dictionary<string, object?> { ["country"] = "DE", ["app"] = version }), stop))
            .ToListAsync(Stop);

        var before = await SelectedAsync("5.10.0");
        Assert.InRange(before.Count, 90, 150);
        Assert.Empty(await SelectedAsync("5.8.11"));
        await QsAsync("flag target pro pay --segment new --percent 50");
        await app.Get<IServiceProvider>().WaitForQuicksilverAsync(Stop);
        Assert.ProperSuperset(before.ToHashSet(), (await SelectedAsync("5.10.0")).ToHashSet());

        Assert.Contains(
            "Not in the segment new: it requires that app is version 5.9.0 or later, but 'five' is not a version.",
            await QsAsync("flag eval pro pay --user ada --attribute country=DE --attribute app=five"), StringComparison.Ordinal);
        Assert.Contains("'Country' differs in case", await QsAsync("flag eval pro pay --user ada --attribute Country=DE"), StringComparison.Ordinal);
        Assert.Contains("is '5.8.9.1'", await QsAsync("flag eval pro pay --user ada --attribute country=DE --attribute app=5.8.9.1"), StringComparison.Ordinal);
        Assert.DoesNotContain("ContextOf", app.Log, StringComparison.Ordinal);
        Assert.Contains("its 50 % need a user", await QsAsync("flag eval pro pay --attribute country=DE --attribute app=6"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_visitor_gets_the_flag_of_a_segment_in_any_order_of_registration(bool? isTargetingFirst)
    {
        await node.PutAsync("visitors", ("vat", "on"));
        await QsAsync("flag segment visitors mobile --where os_not_in_windows");
        await QsAsync("flag target visitors vat --segment mobile --exact");
        using var app = new App(node.Url, builder =>
        {
            var flags = builder.AddQuicksilverFeatureManagement("visitors", options => options.StartTimeout = Eventually.Deadline);
            _ = isTargetingFirst == true ? flags.WithTargeting<Visitor>() : null;

            // snippet: attributes
            builder.Services.AddHttpContextAccessor();
            flags.WithAttributes(services =>
            {
                var headers = services.GetRequiredService<IHttpContextAccessor>().HttpContext?.Request.Headers;
                return new Dictionary<string, object?> { ["os"] = headers?["X-Os"].FirstOrDefault(), ["app"] = headers?["X-App"].FirstOrDefault() };
            });
            // end snippet
            _ = isTargetingFirst == false ? flags.WithTargeting<Visitor>() : null;
        });
        foreach (var (os, expected) in new[] { ("ios", true), ("windows", false), (null, false) })
        {
            app.Get<IHttpContextAccessor>().HttpContext = new DefaultHttpContext { Request = { Headers = { ["X-Os"] = os } } };
            Assert.Equal(expected, await app.Get<IFeatureManager>().IsEnabledAsync("vat"));
            Assert.Equal(expected, (bool)(await EvaluateAsync("visitors", "/vat", new { os, nested = new { a = 1 } }))["value"]!);
        }

        Assert.DoesNotMatch("WithTargeting|ContextOf", app.Log);
        Assert.False(await app.Get<IFeatureManager>().IsEnabledAsync("vat", new TargetingContext { UserId = "ada" }));
        Assert.Contains("Make the context with IFlagSegments.ContextOf", app.Log, StringComparison.Ordinal);
        Assert.Equal(["vat"], await app.Get<IFeatureManager>().GetFeatureNamesAsync().ToListAsync(Stop));
        Assert.Equal("vat", (string?)Assert.Single((await EvaluateAsync("visitors", "", new { os = "ios" }))["flags"]!.AsArray())!["key"]);
    }

    [Fact]
    public async Task A_segment_gives_a_visitor_no_variant_by_percentage()
    {
        const string Split = """
            {"enabled":true,"variants":[{"name":"old"},{"name":"a"},{"name":"b"}],
             "allocation":{"default_when_enabled":"old","percentile":[{"variant":"a","from":0,"to":50},{"variant":"b","from":50,"to":100}]}}
            """;
        await node.PutAsync("split", ("button", Split));
        await QsAsync("flag segment split mobile --where os_not_in_windows");
        using var app = new App(node.Url, builder => builder
            .AddQuicksilverFeatureManagement("split", options => options.StartTimeout = Eventually.Deadline)
            .WithAttributes(_ => new Dictionary<string, object?> { ["os"] = "ios" }));
        var features = app.Get<IVariantFeatureManager>();
        Assert.Equal("old", (await features.GetVariantAsync("button", Stop)).Name);
        Assert.NotEqual("old", (await features.GetVariantAsync("button", new TargetingContext { UserId = "ada" }, Stop)).Name);
    }

    [Theory]
    [InlineData("""{"enabled":false,"constraints":[]}""", "1 to 20 constraints")]
    [InlineData("""{"constraints":[{"contextName":"a","operator":"IN","values":["1"]}]}""", "lacks the field")]
    [InlineData("""{"enabled":false,"constraint":[]}""", "unknown field 'constraint'")]
    [InlineData("""{"enabled":false,"constraints":[{"contextName":"a","operator":"IN","values":[]}]}""", "at least one value")]
    [InlineData("""{"enabled":false,"constraints":[{"contextName":"a","operator":"IN","values":["1"],"invert":true}]}""", "unknown field 'invert'")]
    [InlineData("""{"enabled":false,"constraints":[{"contextName":"a","operator":"REGEX","value":"."}]}""", "unknown operator")]
    [InlineData("""{"enabled":false,"constraints":[{"contextName":"a","operator":"NUM_GT","value":"1,5"}]}""", "needs a number")]
    [InlineData("""{"enabled":false,"constraints":[{"contextName":"a","operator":"DATE_AFTER","value":"2030-01-01T09:00"}]}""", "with its offset")]
    [InlineData("""{"enabled":false,""", "not valid JSON")]
    public async Task An_invalid_segment_keeps_its_last_version_in_the_package_and_fails_only_its_flags_at_a_node(string text, string cause)
    {
        await node.PutAsync("broken", ("other", "on"));
        await QsAsync("flag segment broken one --where a_=_1");
        await QsAsync("flag target broken pay --segment one");
        await QsAsync("flag on broken pay");
        using var app = Start("broken");
        await node.PutAsync("broken", ("segments/one", text));

        await app.IsAsync(HealthStatus.Degraded, cause);
        var context = app.Get<IFlagSegments>().ContextOf(null, null, new Dictionary<string, object?> { ["a"] = 1.0 });
        Assert.True(await app.Get<IFeatureManager>().IsEnabledAsync("pay", context));
        Assert.Equal([null, "PARSE_ERROR"], (await EvaluateAsync("broken", "", new { a = 1 }))["flags"]!.AsArray().Select(flag => (string?)flag!["errorCode"]));
        await QsAsync("flag off broken pay");
        Assert.False((bool)(await EvaluateAsync("broken", "/pay", new { a = 1 }))["value"]!);
    }

    [Theory]
    [InlineData("flag off refused segments/one", "is a segment, not a flag")]
    [InlineData("flag segment refused two --where app_>=_5.2.0", "write 'app version>= 5.2.0'")]
    [InlineData("flag segment refused two --where appVersion>=2.3", "2.10 is below 2.3")]
    [InlineData("flag segment refused two --where country_is_DE", "The operators are in, not in,")]
    [InlineData("flag segment refused two --where price_>_1,5", "needs a number")]
    [InlineData("flag segment refused two --where a_in_b_and_c_>_1", "repeat --where")]
    [InlineData("flag segment refused two --where a_in_\"b\"_OR_c_in_\"d\"", "repeat --where")]
    [InlineData("flag segment refused two --where a=b&&c>1", "repeat --where")]
    [InlineData("flag target refused pay --user ada,bob --exclude", "repeat --user")]
    [InlineData("flag variant refused pay green --group staff;admins", "repeat --group")]
    [InlineData("flag eval refused pay --attribute role=a --attribute role=b", "role=[a,b]")]
    [InlineData("flag eval refused pay --attribute DE", "NAME=VALUE")]
    public async Task A_mistake_is_refused_with_its_fix(string line, string expected)
    {
        await node.PutAsync("refused", ("pay", "on"));
        await QsAsync("flag segment refused one --where country!=DE");
        Assert.Contains(expected, await QsAsync(line, 2), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_quoted_value_may_have_the_word_and()
    {
        await node.PutAsync("quoted", ("pay", "on"));
        Assert.Contains(
            "place is Trinidad and Tobago or OR.",
            await QsAsync("flag segment quoted one --where place_in_\"Trinidad_and_Tobago\",_OR"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("seats", "seats>=1000", "--exclude", false, false)]
    [InlineData("user", "targetingKey=ada", "--exclude", false, true)]
    [InlineData("group", "groups_in_staff", "--exclude", false, true)]
    [InlineData("both", "targetingKey=ada --where seats>=1000", "--exclude", false, true)]
    [InlineData("named", "targetingKey=ada", "--percent 100", true, false)]
    [InlineData("lenient", "plan!=free --or-missing", "--percent 100", false, false)]
    public async Task Without_attributes_segments_are_computed_from_the_context_and_a_doubt_turns_the_flag_off(
        string name, string constraints, string how, bool forAda, bool forBob)
    {
        var keyspace = $"plain-{name}";
        await node.PutAsync(keyspace, ("pay", "on"));
        await QsAsync($"flag segment {keyspace} one --where {constraints}");
        await QsAsync($"flag target {keyspace} pay --segment one {how} --exact");
        using var app = new App(node.Url, builder => builder
            .AddQuicksilverFeatureManagement(keyspace, options => options.StartTimeout = Eventually.Deadline).WithTargeting<Ada>());
        var flags = app.Get<IFeatureManager>();

        Assert.Equal(forAda, await flags.IsEnabledAsync("pay"));
        Assert.Equal(forAda, await flags.IsEnabledAsync("pay", await new Ada().GetContextAsync()));
        Assert.Equal(forBob, await flags.IsEnabledAsync("pay", new TargetingContext { UserId = "bob" }));
    }

    [Fact]
    public async Task Without_attributes_a_caller_gets_the_variant_of_a_segment_that_needs_none()
    {
        await node.PutAsync("painted", ("button", "on"));
        await QsAsync("flag segment painted staff --where targetingKey=ada");
        await QsAsync("flag variant painted button blue --value blue --default --exact");
        await QsAsync("flag variant painted button green --value green --segment staff");
        using var app = new App(node.Url, builder => builder
            .AddQuicksilverFeatureManagement("painted", options => options.StartTimeout = Eventually.Deadline).WithTargeting<Ada>());
        var flags = app.Get<IVariantFeatureManager>();

        Assert.Equal("green", (await flags.GetVariantAsync("button", Stop)).Name);
        Assert.Equal("green", (await flags.GetVariantAsync("button", new TargetingContext { UserId = "ada" }, Stop)).Name);
        Assert.Equal("blue", (await flags.GetVariantAsync("button", new TargetingContext { UserId = "bob" }, Stop)).Name);

        await node.PutAsync("painted", ("pay", """
            {"enabled":true,"variants":[{"name":"no","status_override":"Disabled"}],"allocation":{"group":[{"variant":"no","groups":["segments/staff"]}]}}
            """));
        await Eventually.TrueAsync(async () => await flags.IsEnabledAsync("pay", new OwnContext { UserId = "bob" }, Stop), "the flag", Stop);
        Assert.False(await flags.IsEnabledAsync("pay", new OwnContext { UserId = "ada" }, Stop));
    }

    [Fact]
    public async Task A_flag_that_excludes_a_missing_segment_is_off_in_the_package_at_a_node_and_in_qs()
    {
        await node.PutAsync("lost", ("betting", "on"));
        await QsAsync("flag segment lost minors --where age<18");
        await QsAsync("flag target lost betting --segment minors --exclude");
        var adult = new Dictionary<string, object?> { ["age"] = 30 };
        using var app = new App(node.Url, builder => builder
            .AddQuicksilverFeatureManagement("lost", options => options.StartTimeout = Eventually.Deadline).WithAttributes(_ => adult));
        async Task<bool[]> EvaluateAllAsync() =>
        [
            await app.Get<IFeatureManager>().IsEnabledAsync("betting"),
            await app.Get<IFeatureManager>().IsEnabledAsync("betting", app.Get<IFlagSegments>().ContextOf("ada", null, adult)),
            (bool)(await EvaluateAsync("lost", "/betting", adult))["value"]!,
            (bool)(await EvaluateAsync("lost", "", adult))["flags"]![0]!["value"]!,
            (await QsAsync("flag eval lost betting --attribute age=30")).StartsWith("on", StringComparison.Ordinal),
        ];
        Assert.DoesNotContain(false, await EvaluateAllAsync());

        await node.Keyspace("lost").DeleteAsync("segments/minors", cancellation: Stop);
        await app.Get<IServiceProvider>().WaitForQuicksilverAsync(Stop);

        Assert.DoesNotContain(true, await EvaluateAllAsync());
        Assert.Contains("targets the segment 'minors', which does not exist", await QsAsync("flag list lost"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_broken_segment_stops_at_the_first_ring_and_a_push_waits_for_its_segment()
    {
        await node.PutAsync("ringed", ("pay", "on"));
        await QsAsync("rollout set ringed --ring hub --bake 1h --quiet 0");
        using var app = Start("ringed");
        await Eventually.TrueAsync(
            async () => (await QsAsync("readers ringed --json")).Contains("\"health\":\"healthy\"", StringComparison.Ordinal),
            "an application that has started", Stop);

        await node.Keyspace("ringed.next").PutAsync("segments/one", """{"enabled":false,"constraints":[]}""", cancellation: Stop);
        Assert.Contains("The segment of key 'segments/one'", await QsAsync("rollout wait ringed", 4).WaitAsync(Eventually.Deadline, Stop), StringComparison.Ordinal);
        Assert.Contains("has not passed all rings", await QsAsync("flag target ringed pay --segment one --now --exact", 2), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_application_without_attributes_logs_that_once()
    {
        await node.PutAsync("unaware", ("pay", "on"));
        await QsAsync("flag segment unaware one --where plan=pro");
        await QsAsync("flag target unaware pay --segment one --exact");
        using var app = Start("unaware");
        Assert.False(await app.Get<IFeatureManager>().IsEnabledAsync("pay") || await app.Get<IFeatureManager>().IsEnabledAsync("pay"));
        Assert.Single(app.Log.Split('\n'), line => line.Contains("Call WithAttributes", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_developer_overrides_flags_and_a_setting_and_the_instance_vouches_for_nothing()
    {
        await node.PutAsync("own-settings", ("Api", "shared"), ("Other", "shared"), ("Quicksilver/Overrides/Flags/search", "off"));
        await node.PutAsync("own", ("beta", "off"), ("search", "on"), ("typo", "on"));
        await QsAsync("flag variant own button green --value green");
        await QsAsync("flag variant own button blue --value blue --default");
        using var app = new App(node.Url, builder =>
        {
            string[] own = ["Settings:Api=mine", "Flags:Beta=on", "Flags:button=green", "Flags:unknown=true", "Flags:typo=maybe"];
            builder.Configuration.AddCommandLine([.. own.Select(value => $"--Quicksilver:Overrides:{value}")]);
            builder.AddQuicksilverConfiguration("own-settings", options => options.StartTimeout = Eventually.Deadline);
            builder.AddQuicksilverFeatureManagement("own", options => options.StartTimeout = Eventually.Deadline);
        });
        var flags = app.Get<IVariantFeatureManager>();
        await node.PutAsync("own-settings", ("Api", "changed"), ("Other", "changed"));
        await app.HasAsync("Other", "changed");

        Assert.Equal(("mine", "green"), (app.Settings["Api"], (await flags.GetVariantAsync("button", Stop)).Configuration.Value));
        Assert.True(await flags.IsEnabledAsync("beta", Stop) && await flags.IsEnabledAsync("search", Stop) && await flags.IsEnabledAsync("unknown", Stop));
        Assert.Contains("on, off, or", (await Assert.ThrowsAsync<FeatureManagementException>(async () => await flags.IsEnabledAsync("typo", Stop))).Message, StringComparison.Ordinal);
        var misplaced = new ConfigurationBuilder().AddCommandLine(["--Quicksilver:Overrides:Api=mine"]).Build();
        Assert.Contains("Overrides:Settings:Api", Assert.Throws<InvalidOperationException>(() => LocalOverrides.Of(misplaced.Providers)).Message, StringComparison.Ordinal);
        Assert.Contains("its own values for Api, so it does not report", app.Log, StringComparison.Ordinal);
        using var other = new App(node.Url, "own-settings", options => options.InstanceName = "plain@host");
        await Eventually.TrueAsync(async () => (await QsAsync("readers own-settings --json")).Contains("plain@host", StringComparison.Ordinal), "a report", Stop);
        Assert.DoesNotContain("Configuration.Tests@", await QsAsync("readers own-settings --json"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Who_got_which_variant_reaches_OpenTelemetry_and_a_counter_shows_the_flags_in_use()
    {
        await node.PutAsync("tested", ("old", "off"));
        await QsAsync("flag variant tested experiment green --value green --range 0-100");
        await QsAsync("flag set tested experiment --telemetry --description Green_button");
        Assert.Contains("Green button", await QsAsync("flag show tested experiment"), StringComparison.Ordinal);
        using var app = Start("tested");
        var (events, counts) = (new List<Dictionary<string, object?>>(), new List<string>());
        using var traces = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "Microsoft.FeatureManagement",
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = span => events.AddRange(span.Events.Select(one => one.Tags.ToDictionary())),
        };
        ActivitySource.AddActivityListener(traces);
        using var metrics = new MeterListener();
        metrics.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Scope == app.Get<IMeterFactory>() && instrument.Name == "quicksilver.flag.evaluations")
            {
                metrics.EnableMeasurementEvents(instrument);
            }
        };
        metrics.SetMeasurementEventCallback<long>((_, count, tags, _) => counts.Add($"{tags[0].Value} {tags[1].Value} {count}"));
        metrics.Start();

        var flags = app.Get<IVariantFeatureManager>();
        await flags.GetVariantAsync("experiment", new TargetingContext { UserId = "ada" }, Stop);
        Assert.False(await flags.IsEnabledAsync("OLD", Stop) || await flags.IsEnabledAsync("any text of a caller", Stop));

        Assert.Contains(events, tags => tags["FeatureName"] is "experiment" && tags["TargetingId"] is "ada" && tags["Variant"] is "green");
        Assert.Equal(["experiment on 1", "old off 1"], counts);
    }

    private App Start(string keyspace) =>
        new(node.Url, builder => builder.AddQuicksilverFeatureManagement(keyspace, options => options.StartTimeout = Eventually.Deadline));

    /// <param name="line">An underscore stands for a space within an argument.</param>
    private async Task<string> QsAsync(string line, int expected = 0)
    {
        var (code, output, errors) = await node.RunQsAsync([.. line.Split(' ').Select(word => word.Replace('_', ' '))]);
        Assert.True(code == expected, $"{line}: {code} {output}{errors}");
        return output + errors;
    }

    private async Task<JsonNode> EvaluateAsync(string keyspace, string flag, object context)
    {
        using var answer = await _http.PostAsJsonAsync($"{node.Url}/flags/{keyspace}/ofrep/v1/evaluate/flags{flag}", new { context }, Stop);
        return (await answer.Content.ReadFromJsonAsync<JsonNode>(Stop))!;
    }

    private sealed class OwnContext : TargetingContext;

    private sealed class Ada : ITargetingContextAccessor
    {
        public ValueTask<TargetingContext> GetContextAsync() => new(new TargetingContext { UserId = "ada", Groups = ["staff"] });
    }

    private sealed class Visitor : ITargetingContextAccessor
    {
        public ValueTask<TargetingContext> GetContextAsync() => new(new TargetingContext { Groups = [] });
    }
}
