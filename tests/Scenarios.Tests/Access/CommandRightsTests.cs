using System.CommandLine;
using System.Text.RegularExpressions;
using Quicksilver.Cli;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: every command that calls a cluster works with a token at the HTTP port of a region, with the right that it declares and no
/// other. Method: the first example of each command in the tree of qs, with the names of this cluster.
/// </summary>
public sealed partial class CommandRightsTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    private const string Read = "--read *";
    private const string Write = $"{Read} --write * --manage * --write quicksilver.guards --write quicksilver.rollouts";

    /// <summary>These need no right to start. Tests of routes, reports and sign-ins, and <see cref="JoinTests"/>, cover them.</summary>
    private static readonly string[] s_forEverybody = ["qs dashboard", "qs rollout probe", "qs access whoami", "qs certificates join"];

    private readonly Dictionary<string, string> _tokens = [];
    private Revision _beforeChange;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static IEnumerable<Command> AllOf(Command command) => command.Subcommands.SelectMany(AllOf).Prepend(command);

    /// <summary>The right that is needed, and all those that must not be enough.</summary>
    private static (string Needed, string Below) RightsOf(Verb verb) => verb.Needs.Operation switch
    {
        AdminOperation.Connect when verb.Name == "audit" => ("--audit", $"{Read} --maintain --backup"),
        AdminOperation.Connect when verb.Name == "undelete" => ($"{Write} --maintain", $"{Write} --operate --access --audit --backup"),
        AdminOperation.Connect when verb.Needs.Changes => (Write, $"{Read} --maintain --backup --audit"),
        AdminOperation.Connect => (Read, "--backup"),
        AdminOperation.SeeCluster => ("--operate", $"{Write} --access --audit --backup"),
        AdminOperation.SteerCluster => ("--maintain", $"{Write} --operate --audit --backup"),
        AdminOperation.ChangeCluster => ("--maintain", $"{Write} --operate --access --audit --backup"),
        AdminOperation.TakeBackup => ("--backup", $"{Write} --maintain --access --audit"),
        AdminOperation.ManageAccess => ("--access", $"{Write} --maintain --audit --backup"),
        var other => throw new NotSupportedException($"This test has no rights for {other}."),
    };

    [Fact]
    public async Task Each_command_works_with_its_right_and_is_refused_with_none_a_lower_or_a_removed_one()
    {
        var verbs = AllOf(QsCommand.Build(Stream.Null, TextWriter.Null)).Where(command => command.Action is not null)
            .Select(Assert.IsType<Verb>).Where(verb => !verb.Needs.IsLocal && !s_forEverybody.Any(verb.Examples[0].StartsWith)).ToList();
        Assert.True(verbs.Count > 70, $"Only {verbs.Count} commands were found.");
        await PrepareAsync(verbs);
        var before = cluster.Live["hub"].Status.Position;
        List<string> faults = [];
        foreach (var verb in verbs)
        {
            string[] lacking = ["none", "removed", RightsOf(verb).Below];
            var runs = await Task.WhenAll(lacking.Select(rights => RunAsync(verb, rights)));

            // A list leaves out what its caller may not see.
            faults.AddRange(
                from run in runs.Zip(lacking)
                where run.First.ExitCode == 0 ? run.First.Output != "" || verb.Name is not ("list" or "size") : !Refusal().IsMatch(run.First.Errors)
                select $"{verb.Examples[0]}, with {run.Second}: {run.First.ExitCode} {run.First.Output}{run.First.Errors}");
        }

        Assert.Equal(before, cluster.Live["hub"].Status.Position);
        foreach (var verb in verbs.OrderBy(verb => verb.Name is "delete" or "remove").ThenBy(verb => verb.Examples[0].Contains("space")))
        {
            var running = RunAsync(verb, RightsOf(verb).Needed);
            while (verb.Name == "watch" && !running.IsCompleted)
            {
                await cluster.QsAsync($"put flags shop/seen {Path.GetRandomFileName()}");
            }

            // Some examples cannot succeed in so small a cluster. They must fail as they do with a certificate.
            var run = await running;
            if (run.ExitCode != 0 && await RunAsync(verb, rights: null) is var reference
                && (run.ExitCode != reference.ExitCode || Refusal().IsMatch(run.Errors)))
            {
                faults.Add($"{verb.Examples[0]}: {run.ExitCode} {run.Errors}; with a certificate: {reference.ExitCode} {reference.Errors}");
            }
        }

        Assert.True(faults.Count == 0, string.Join('\n', faults));
    }

    private async Task PrepareAsync(List<Verb> verbs)
    {
        foreach (var rights in verbs.SelectMany(verb => new[] { RightsOf(verb).Needed, RightsOf(verb).Below }).Union(["none", "removed"]))
        {
            var name = rights[0] == '-' ? $"holder{_tokens.Count}" : rights;
            await cluster.RunAsync($"access trust {name} --issuer idp --claim sub={name}");
            await (rights[0] == '-' ? cluster.RunAsync($"access grant {name} {rights}") : Task.CompletedTask);
            _tokens[rights] = cluster.Save(cluster.Issuer.Sign(name));
        }

        Directory.CreateDirectory(cluster.PathOf("flags"));
        await File.WriteAllTextAsync(cluster.PathOf("flags/sale.json"), "true", Stop);
        await File.WriteAllTextAsync(cluster.PathOf("in.ndjson"), """{"key":"imported","value":"on"}""", Stop);
        string[] lines =
        [
            "keyspace create flags", "put flags checkout false", "put flags shop/open on", "guard set flags --not-empty --yes",
            "keyspace create gone", "keyspace delete gone", "keyspace create routes", "put routes checkout on",
            "rollout set routes --ring eu", "access add prometheus",
            $"certificates application checkout --directory {cluster.PathOf("ca")}",
            $"access grant removed {Write} --maintain --access --audit --backup",
        ];
        foreach (var line in lines)
        {
            await cluster.QsAsync(line);
        }

        Assert.Equal(200, (await cluster.GetAsync((await File.ReadAllTextAsync(_tokens["removed"], Stop)).Trim(), "/status")).Status);
        await cluster.QsAsync("access set removed --evaluate none");
        _beforeChange = cluster.Live["hub"].Status.Position.Revision;
        await cluster.QsAsync("put flags checkout off");
    }

    /// <param name="rights">Null for the administrator's certificate, at the hub.</param>
    private Task<QsRun> RunAsync(Verb verb, string? rights)
    {
        (string Written, string Used)[] names =
        [
            ("https://token.actions.githubusercontent.com", $"{cluster.Issuer.Url} --ca {cluster.Issuer.AuthorityFile}"), ("k8s-eu", "idp"),
            ("hub-3 --endpoint 10.0.0.4", "hub --endpoint 127.0.0.1"), ("/backups/prod", cluster.PathOf("backup")),
            ("import flags flags.ndjson", $"import flags {cluster.PathOf("in.ndjson")}"), (" flags.ndjson", ""), ("eu-0", "eu"),
            (" flags/ ", $" {cluster.PathOf("flags")} "), ("certificates/", cluster.PathOf("ca") + "/"), ("canary --ring '*'", "eu"),
            ("explain token", $"explain {_tokens["none"]}"), ("watch flags", "watch flags --limit 1"),
            ("--to 15m", $"--to {_beforeChange} --yes"), ("copy staging", "copy routes"),
            ("push flags", "push routes"), ("undelete flags", "undelete gone"), (" checkout.key", $" {KeyId.Of("none")}"),
        ];
        var line = names.Aggregate(verb.Examples[0].Split([" > ", " --output "], StringSplitOptions.None)[0], (text, name) => text.Replace(name.Written, name.Used));
        Assert.DoesNotMatch(@"://(?!127\.0\.0\.1)| 10\.\d", line);
        string[] identity = rights is null
            ? ["--gateway", cluster.Live.Gateway("hub"), "--certificate", cluster.Certificate]
            : ["-g", $"127.0.0.1:{cluster.Live.HttpPort("eu")}", "--token-file", _tokens[rights], "--authorities", cluster.Authorities];
        return QsRun.StartAsync([.. ShellWords.Split(line).Skip(1), .. identity, "--timeout", "60"]);
    }

    [GeneratedRegex(@"^qs: (?!warning|A ).*(may not|needs the right|no right|(takes|lack) --|not permit)", RegexOptions.Multiline)]
    private static partial Regex Refusal();
}
