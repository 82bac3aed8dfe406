using System.CommandLine;
using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: a command that sets options keeps each limit that it does not name, and removes one that it names. Method: a node, the stored
/// rows, and a table that must have every option of the commands.
/// </summary>
public sealed class KeptLimitTests(LiveNode node) : IClassFixture<LiveNode>, IDisposable
{
    private const string Access = "access set";
    private const string Guard = "guard set";
    private const string Issuer = "access issuer add";

    /// <summary>The word is the start of the limit's line in its row.</summary>
    private static readonly (string Command, string Option, string Value, string Removal, string Word)[] s_limits =
    [
        (Access, "--expires", "7d", "never", "expires"), (Access, "--max-calls", "5", "none", "calls"),
        (Access, "--max-writes", "7", "none", "writes"), (Access, "--fresh", "10m", "none", "fresh"),
        (Guard, "--not-empty", "true", "false", "not-empty"), (Guard, "--size-change", "5", "none", "size-change"),
        (Guard, "--deletes", "9 --deletes 5%", "none", "deletes"), (Guard, "--valid-json", "true", "false", "json"),
        (Guard, "--schema", "SCHEMA", "none", "schema"),
        (Issuer, "--regions", "eu", "*", "region"), (Issuer, "--keys-url", "https://127.0.0.1:1/keys", "none", "keys"),
        (Issuer, "--ca", "AUTHORITY", "none", "ca"), (Issuer, "--name-claim", "name", "sub", "name"),
        (Issuer, "--redirect-uri", "http://localhost/back", "none", "redirect"), (Issuer, "--scope", "groups", "none", "scope"),
        (Issuer, "--public-secret", "desktop", "none", "secret"), (Issuer, "--no-device-flow", "true", "false", "device"),
    ];

    private readonly TempDirectory _directory = new();

    public static TheoryData<string, string> Limits() => [.. s_limits.Select(limit => (limit.Command, limit.Option))];

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(Access, "--role --read --write --evaluate --manage --operate --access --maintain --audit --backup --upstream --open-prefix")]
    [InlineData("access role", "--read --write --evaluate --manage --operate --access --maintain --audit --backup --upstream --open-prefix")]
    [InlineData(Guard, "--yes")]
    [InlineData(Issuer, "--audience")]
    public void Table_has_every_option_that_is_a_limit(string command, string others)
    {
        var verb = command.Split(' ').Aggregate(
            (Command)QsCommand.Build(Stream.Null, TextWriter.Null), (above, word) => above.Subcommands.Single(next => next.Name == word));

        Assert.Empty(verb.Options.Select(option => option.Name).Except(others.Split(' '))
            .Except(s_limits.Where(limit => limit.Command == command).Select(limit => limit.Option)));
    }

    [Theory]
    [MemberData(nameof(Limits))]
    public async Task Removal_of_one_limit_keeps_all_others(string command, string option)
    {
        var name = await node.KeyspaceAsync();
        var all = string.Join(' ', s_limits.Where(one => one.Command == command).Select(one => $"{one.Option} {one.Value}"));
        var (first, again) = command switch
        {
            Access => ($"access add {name} --read {name}", $"{Access} {name} --read {name}"),
            Guard => ($"{Guard} {name} --yes", $"{Guard} {name} --yes"),
            _ => ($"{Issuer} {name} https://127.0.0.1:1 --audience qs", $"{Issuer} {name} https://127.0.0.1:1"),
        };
        await File.WriteAllTextAsync(_directory.Sub("SCHEMA"), """{"type":"object"}""", TestContext.Current.CancellationToken);
        using var certificate = TestIssuer.NewCertificate();
        await File.WriteAllTextAsync(_directory.Sub("AUTHORITY"), certificate.ExportCertificatePem(), TestContext.Current.CancellationToken);
        await QsAsync($"{first} {all}");
        var (limit, before) = (s_limits.Single(one => (one.Command, one.Option) == (command, option)), await LinesAsync(command, name));
        Assert.Contains(before, line => line.Split(' ')[0] == limit.Word);

        await QsAsync($"{again} {option} {limit.Removal}");

        Assert.Equal(before.Where(line => line.Split(' ')[0] != limit.Word), await LinesAsync(command, name));
    }

    [Fact]
    public async Task New_rights_replace_the_old_ones_and_do_not_renew_an_expired_principal()
    {
        var name = await node.KeyspaceAsync();
        await QsAsync($"access add {name} --read {name} --expires 1ms");
        var before = await LinesAsync(Access, name);

        var advice = (await QsAsync($"{Access} {name} --write {name}")).Errors.Split("run: qs ")[^1].Trim();

        var after = await LinesAsync(Access, name);
        Assert.Equal([$"read {name}"], before.Except(after));
        Assert.Equal([$"write {name}"], after.Except(before));
        Assert.Equal("", (await QsAsync(advice)).Errors);
        Assert.StartsWith("expires ", Assert.Single(after.Except(await LinesAsync(Access, name))), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Concurrent_commands_keep_the_guards_of_each_other()
    {
        var name = await node.KeyspaceAsync();
        string[] guards = ["--not-empty", "--size-change 5", "--deletes 9", "--deletes 5%", "--valid-json"];

        await Task.WhenAll(guards.Select(guard => QsAsync($"{Guard} {name} {guard} --yes")));

        Assert.Equal(["not-empty", "size-change 5", "deletes 9", "deletes 5%", "json"], await LinesAsync(Guard, name));
    }

    [Fact]
    public async Task First_guard_of_the_written_copy_keeps_those_of_its_staged_keyspace()
    {
        var name = await node.KeyspaceAsync();
        await QsAsync($"{Guard} {name} --deletes 9 --yes");
        await QsAsync($"rollout set {name} --ring hub");

        await QsAsync($"{Guard} {name}.next --not-empty --yes");

        Assert.Equal(["not-empty", "deletes 9"], await LinesAsync(Guard, $"{name}.next"));
    }

    [Theory]
    [InlineData("requird", "required")]
    [InlineData("maxitems", "maxItems")]
    [InlineData("additionalProperty", "additionalProperties")]
    [InlineData("unit", null)]
    [InlineData("x-requird", null)]
    public async Task Schema_with_a_misspelt_keyword_is_refused(string keyword, string? meant)
    {
        var (name, file) = (await node.KeyspaceAsync(), _directory.Sub("SCHEMA"));
        await File.WriteAllTextAsync(file, $$"""{"items": {"{{keyword}}": 1} }""", TestContext.Current.CancellationToken);

        var run = await node.QsAsync("guard", "set", name, "--schema", file, "--yes");

        Assert.Equal(meant is null ? ExitCodes.Ok : ExitCodes.Usage, run.Code);
        Assert.Contains(meant is null ? "" : $"Write '{meant}'", run.Errors, StringComparison.Ordinal);
    }

    private async Task<List<string>> LinesAsync(string command, string name)
    {
        string[] keys = command switch { Access => [$"principal/{name}"], Guard => [name], _ => [$"issuer/{name}", $"login/{name}"] };
        var (rows, lines) = (node.Client.Keyspace(command == Guard ? "quicksilver.guards" : "quicksilver.access"), new List<string>());
        foreach (var key in keys)
        {
            var row = await rows.GetAsync(key, ReadOptions.Linearizable, TestContext.Current.CancellationToken);
            lines.AddRange(row?.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries) ?? []);
        }

        return lines;
    }

    private async Task<QsRun> QsAsync(string line)
    {
        var run = await node.QsAsync([.. line.Split(' ').Select(word => word is "SCHEMA" or "AUTHORITY" ? _directory.Sub(word) : word)]);
        Assert.True(run.Code == 0, $"{line}: {run.Errors}");
        return run;
    }
}
