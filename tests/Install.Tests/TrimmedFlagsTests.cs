using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: settings and flags work trimmed and with native AOT. Method: an application is published that way, and evaluates every kind of
/// flag from the development cluster. Each flag has a result that it loses if a part of its definition is not read.
/// </summary>
public sealed class TrimmedFlagsTests(Installation installation)
{
    /// <summary>The results are for ada, and for bob and eve of the group staff.</summary>
    private static readonly (string Name, string Results, string Definition)[] Flags =
    [
        ("word", "on on on", "on"),
        ("audience", "on on off", With("Microsoft.Targeting", """
            {"Audience":{"Users":["ada"],"Groups":[{"Name":"staff","RolloutPercentage":100}],"Exclusion":{"Users":["eve"]}}}
            """)),
        ("rollout", "on off off", With("Targeting", """{"Audience":{"DefaultRolloutPercentage":100,"Exclusion":{"Groups":["staff"]}}}""")),
        ("nulls", "on off off", With("Targeting", """{"Audience":{"Users":["ada",null],"Groups":[],"DefaultRolloutPercentage":null}}""")),
        ("random", "on on on", With("Microsoft.Percentage", """{"Value":100}""")),
        ("ended", "off off off", With("Microsoft.TimeWindow", """{"Start":"2020-01-01T00:00Z","End":"2020-01-02T00:00Z"}""")),
        ("weekly", "on on on", With("Microsoft.TimeWindow", """
            {"Start":"2020-01-01T00:00Z","End":"2020-01-08T00:00Z","Recurrence":{
              "Pattern":{"Type":"Weekly","DaysOfWeek":["Wednesday"]},"Range":{"Type":"EndDate","EndDate":"2999-01-01T00:00Z"}}}
            """)),
        ("segment", "on on off", With("Targeting", """{"Audience":{"Groups":[{"Name":"segments/new","RolloutPercentage":100}]}}""")),
        ("own", "on on on", With("Browser", """{"Name":"Lynx"}""")),
        ("contextual", "off on off", With("Initial", "{}")),
        ("variants", "red green blue", """
            {"enabled":true,"variants":[{"name":"r","configuration_value":"red"},{"name":"g","configuration_value":"green"},
              {"name":"b","configuration_value":"blue"}],"allocation":{"user":[{"variant":"g","users":["bob"]}],
              "group":[{"variant":"b","groups":["staff"]}],"percentile":[{"variant":"r","from":0,"to":99.99}]}}
            """),
    ];

    [Theory(Explicit = true)]
    [InlineData("PublishTrimmed", "net8.0", false)]
    [InlineData("PublishTrimmed", "net11.0", true)]
    [InlineData("PublishAot", "net8.0", true)]
    [InlineData("PublishAot", "net11.0", false)]
    public async Task Published_application_evaluates_every_kind_of_flag_and_follows_changes(string mode, string framework, bool isNewest)
    {
        var stop = TestContext.Current.CancellationToken;
        Needs.Program("gcc", "gcc");
        var keyspace = $"flags-{mode}-{framework}".ToLowerInvariant().Replace('.', '-');
        await installation.PutAsync(keyspace);
        await installation.PutAsync($"{keyspace}/settings/Title", "Shop");
        await installation.PutAsync($"{keyspace}/settings/More.json", """{"Null":null,"Empty":[]}""");
        await installation.PutAsync(
            $"{keyspace}/flags/segments/new", """{"enabled":false,"constraints":[{"contextName":"app","operator":"SEMVER_GT","value":"5.9.0"}]}""");
        await Task.WhenAll(Flags.Select(flag => installation.PutAsync($"{keyspace}/flags/{flag.Name}", flag.Definition)));
        using var project = OutsideProject.Copy(installation, "tests/Install.Tests/Programs/TrimmedFlags");
        var library = Pin.All["Microsoft.FeatureManagement"];
        var built = await project.PublishAsync(
            $"-p:{mode}=true", $"-p:Runtime={framework}", $"-p:LibraryVersion={(isNewest ? library.Newest : library.Oldest)}");
        string[] args = [$"--ConnectionStrings:quicksilver={installation.Http}", $"--Keyspace={keyspace}"];

        await using var application = installation.Start(project.Sub("out/TrimmedFlags"), project.Sub("out"), args);
        Task PrintsAsync(string text) => Eventually.TrueAsync(
            async () =>
            {
                Assert.False(application.HasExited, application.Output + application.Errors);
                await application.Input.WriteLineAsync();
                return application.Output.Contains(text);
            },
            text,
            stop);
        await PrintsAsync("title: Shop");
        Assert.All(Flags, flag => Assert.Contains($"{flag.Name}: {flag.Results}\n", application.Output));
        Assert.Contains("null and [] as in .NET 10: True", application.Output);
        Assert.Contains("current user: True", application.Output);

        await installation.PutAsync($"{keyspace}/flags/word", "off");
        await installation.PutAsync($"{keyspace}/settings/Title", "Sale");
        await PrintsAsync("word: off off off");
        await PrintsAsync("title: Sale");

        await using var forgetful = installation.Start(project.Sub("out/TrimmedFlags"), project.Sub("out"), [.. args, "--Forget=true"]);
        await forgetful.WaitForOutputAsync("also call services.AddTransient<ForgottenFilter>()", stop);
        Assert.DoesNotMatch(@"warning IL\d+: (Assembly ')?Quicksilver", built);
    }

    private static string With(string filter, string parameters) =>
        $$$"""{"enabled":true,"conditions":{"client_filters":[{"name":"{{{filter}}}","parameters":{{{parameters}}} }]}}""";
}
