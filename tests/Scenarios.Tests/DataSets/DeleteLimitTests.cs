using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a job makes all its deletions or none, as its dry run has said. Method: callers of each kind at a secured cluster.
/// </summary>
public sealed class DeleteLimitTests(DeleteLimitTests.Callers callers) : IClassFixture<DeleteLimitTests.Callers>
{
    private readonly ReplacementRounds _rounds = callers.Rounds;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public Task A_job_that_may_not_read_the_guard_does_not_pass_it_in_batches() =>
        _rounds.RunAsync(new ReplacementRound("credentials", "10%", Stored: 10_000, Missing: 4_000));

    [Fact]
    public Task An_override_without_its_right_does_not_pass_in_batches() =>
        _rounds.RunAsync(new ReplacementRound("credentials", "600", Stored: 1_000, Missing: 900) { Overrides = true });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task A_job_limits_the_deletions_of_its_list_beside_a_larger_one(bool usesQs) =>
        _rounds.RunAsync(new ReplacementRound("prefix", "10%", Stored: 100, Missing: 99) { Beside = 2_000, MaxPercent = 10, UsesQs = usesQs });

    [Fact]
    public Task Deletions_of_several_parts_are_counted_together() => _rounds.RunAsync(
        new("token", "10500", Stored: 11_000, Missing: 10_501) { UsesQs = false },
        new("prefix", "80%", Stored: 11_000, Missing: 10_401) { Beside = 2_000 },
        new("prefix", "80%", Stored: 11_000, Missing: 10_400) { Beside = 2_000 });

    [Fact]
    public Task Keys_that_the_list_adds_do_not_raise_the_share() =>
        _rounds.RunAsync(new ReplacementRound("admin", "10%", Stored: 100, Missing: 90) { Added = 10_500, UsesQs = false });

    [Theory]
    [InlineData("admin", 1)]
    [InlineData("credentials", 2)]
    [InlineData("prefix", 3)]
    [InlineData("certificate", 4)]
    [InlineData("token", 5)]
    public Task Random_replacements_delete_all_missing_keys_or_none(string caller, int seed)
    {
        var random = new Random(seed);
        return _rounds.RunAsync(Enumerable.Range(0, 16).Select(_ => ReplacementRound.Draw(random, caller)));
    }

    [Fact]
    public async Task Deletions_that_the_rights_cover_only_in_part_change_nothing()
    {
        await using var admin = await CreateAsync("partial", "--read partial --write partial/k --open-prefix");
        await admin.Keyspace("partial").ReplaceAsync(ReplaceTests.Rows(700).Append(new("z", "v")), cancellation: Stop);
        await File.WriteAllTextAsync(_rounds.PathOf("partial.csv"), "key,value\nk0,v\nknew,v\n", Stop);

        var run = await _rounds.QsAsync("partial", $"import partial {_rounds.PathOf("partial.csv")} --delete-missing --max-delete 100% --yes");
        Assert.Equal(701, (await ReplaceTests.StoredAsync(admin.Keyspace("partial"))).Count);
        Assert.Contains("Nothing was changed", run.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("apply")]
    [InlineData("undo")]
    public async Task A_command_in_parts_counts_the_deletions_of_all_parts(string verb)
    {
        await using var admin = await CreateAsync(verb, $"--read {verb} --write {verb}");
        var (keys, file) = (admin.Keyspace(verb), _rounds.PathOf("settings.env"));
        var start = await keys.PutAsync("first", "v", cancellation: Stop);
        var apply = $"apply {verb} {file} --format env --in-parts --allow-empty";
        await File.WriteAllLinesAsync(file, Enumerable.Range(0, 1_500).Select(i => $"K{i}=v"), Stop);
        await _rounds.AdminAsync(apply);
        await _rounds.AdminAsync($"guard set {verb} --deletes 1200 --yes");
        await File.WriteAllTextAsync(file, "", Stop);

        var line = verb == "apply" ? apply : $"undo undo --prefix K --to {start.Revision} --in-parts --yes";
        Assert.Equal(7, (await _rounds.QsAsync(verb, line)).Code);
        Assert.Contains("right to manage", (await _rounds.QsAsync(verb, $"{line} --override-guard")).Errors, StringComparison.Ordinal);
        Assert.Equal(1_501, (await ReplaceTests.StoredAsync(keys)).Count);

        await _rounds.AdminAsync($"access grant {verb} --manage {verb}");
        Assert.Equal(0, (await _rounds.QsAsync(verb, $"{line} --override-guard")).Code);
        Assert.Single(await ReplaceTests.StoredAsync(keys));
    }

    [Fact]
    public async Task A_reader_does_not_learn_the_limits_and_its_dry_run_says_so()
    {
        await using var admin = await CreateAsync("review", "--read review");
        await admin.Keyspace("review").ReplaceAsync(ReplaceTests.Rows(9), cancellation: Stop);
        await _rounds.AdminAsync("guard set review --deletes 2 --yes");
        await File.WriteAllTextAsync(_rounds.PathOf("review.csv"), "key,value\nk0,v\n", Stop);

        var run = await _rounds.QsAsync("review", $"import review {_rounds.PathOf("review.csv")} --delete-missing --dry-run");
        Assert.Equal(0, run.Code);
        Assert.Contains("--read quicksilver.guards", run.Errors, StringComparison.Ordinal);
    }

    /// <summary>Creates a keyspace and a principal of one name, and returns a client of the administrator.</summary>
    private async Task<QuicksilverClient> CreateAsync(string name, string rights)
    {
        await callers.Cluster.QsAsync($"keyspace create {name}");
        await File.WriteAllTextAsync(_rounds.PathOf($"{name}.credentials"), await _rounds.AdminAsync($"access add {name} {rights}"), Stop);
        await callers.Cluster.Live.LevelAsync("eu", Stop);
        return _rounds.Connect("admin");
    }

    public sealed class Callers : IAsyncLifetime
    {
        public IssuerCluster Cluster { get; } = new();

        internal ReplacementRounds Rounds { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            await Cluster.InitializeAsync();
            Rounds = new(Cluster.PathOf("ca"), Cluster.Live.Gateway("hub"), $"127.0.0.1:{Cluster.Live.HttpPort("eu")}", async args =>
            {
                var run = await QsRun.StartAsync(args);
                return (run.ExitCode, run.Output, run.Errors);
            });
            await Rounds.SetUpAsync();
            await Cluster.QsAsync("access trust token --issuer idp --claim sub=job");
            await File.WriteAllTextAsync(Rounds.PathOf("token"), Cluster.Issuer.Sign("job"), Stop);
        }

        public ValueTask DisposeAsync() => Cluster.DisposeAsync();
    }
}
