using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: every guard refuses what it is for, lets pass who insists, and does both the same on every member and after a replay of the log. Method: entries
/// with writes and changes of the guards in every order, and the same entries at a member that is restarted in between.
/// </summary>
public sealed class GuardJudgeTests : IDisposable
{
    private static readonly KeyspaceId Flags = HubStore.Flags;
    private static readonly KeyspaceId Guards = new(3);

    private readonly TempDirectory _directory = new();
    private readonly List<byte[]> _entries = [];
    private readonly List<CommitOutcome[]> _outcomes = [];
    private readonly HubStore _hub;

    public GuardJudgeTests()
    {
        _hub = new(_directory.Sub("hub"), onEntry: _entries.Add);
        _hub.JudgePrincipals();
        var raise = new ByteWriter();
        CommandWriter.WriteRaiseFeatureLevel(raise, default, FeatureLevels.Guards);
        _hub.ApplyOne(raise.ToArray());
        _hub.ApplyOne(Commands.Create(GuardPolicy.Keyspace.Value));
        _outcomes.Clear();
        _entries.RemoveRange(0, _entries.Count - 1);
    }

    private Commands Commands => _hub.Commands;

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }

    private ReadOnlyMemory<byte> Guard(string rule) => Commands.Put(Guards, "flags", rule);

    private ReadOnlyMemory<byte> Write(bool insists, params Mutation[] mutations) =>
        Commands.Transaction(Flags, mutations, options: insists ? CommandOptions.OverrideGuard : CommandOptions.None);

    private static Mutation Put(string key, string value) => Mutation.Put(key, Encoding.UTF8.GetBytes(value));

    /// <summary>Applies commands as one entry, and says of each what became of it in one letter: done, guarded, or else.</summary>
    private string Apply(params IReadOnlyList<ReadOnlyMemory<byte>> commands)
    {
        _outcomes.Add(_hub.Apply(commands));
        return string.Concat(_outcomes[^1].Select(outcome => outcome switch { { Kind: CommitKind.Committed } => 'd', { IsGuarded: true } => 'g', _ => '-' }));
    }

    private string? OverriddenAtLast() => Encoding.ASCII.GetString(RecordView.Parse(_hub.Records()[^1]).OverriddenGuards) is { Length: > 0 } guards ? guards : null;

    [Theory]
    [InlineData("not-empty", "")]
    [InlineData("size-change 2", "x")]
    [InlineData("json", "{")]
    [InlineData("schema {\"type\":\"object\"}", "[]")]
    public void A_value_is_refused_and_written_by_who_insists(string guard, string bad)
    {
        var good = $$"""{"a":"{{new string('x', 300)}}"}""";
        Assert.Equal("dd", Apply(Guard($"{guard}\n"), Write(false, Put("k", good))));
        Assert.Equal("g", Apply(Write(false, Put("k", bad))));
        var refusal = _outcomes[^1][0].Problem!;
        Assert.Contains($"guard '{guard.Split(' ')[0]}' of keyspace 'flags'", refusal, StringComparison.Ordinal);
        Assert.Contains("--override-guard", refusal, StringComparison.Ordinal);
        Assert.Equal(good, _hub.Get("k"));

        // A good one among them is refused with it; a guard that nothing breaks is not overridden.
        Assert.Equal("gd", Apply(Write(false, Put("a", good), Put("k", bad)), Write(true, Put("a", good))));
        Assert.Null(OverriddenAtLast());
        Assert.Equal("d", Apply(Write(true, Put("a", good), Put("k", bad))));
        Assert.Equal((bad, guard.Split(' ')[0]), (_hub.Get("k"), OverriddenAtLast()));
        SameElsewhere();
    }

    [Fact]
    public void Keys_are_counted_that_would_be_gone()
    {
        Assert.Equal("dd", Apply(Guard("deletes 2\n"), Write(false, [.. Enumerable.Range(0, 10).Select(i => Put($"a/{i}", "v")), Put("b", "v")])));

        // Those that were not there, and those that come back, are not.
        Assert.Equal("d", Apply(Write(false, Mutation.Delete("a/0"), Mutation.Delete("x"), Mutation.Delete("y"), Mutation.Delete("z"))));
        Assert.Equal("gg", Apply(Write(false, Mutation.Delete("a/1"), Mutation.Delete("a/2"), Mutation.Delete("a/3")), Write(false, Mutation.DeletePrefix("a/"))));
        Assert.Equal("g", Apply(Write(false, [Mutation.DeletePrefix("a/"), .. Enumerable.Range(1, 6).Select(i => Put($"a/{i}", "w")), Put("a/new", "w")])));
        Assert.Equal("d", Apply(Write(false, [Mutation.DeletePrefix("a/"), .. Enumerable.Range(1, 7).Select(i => Put($"a/{i}", "w"))])));

        // By the state at its place in the entry.
        Assert.Equal("dddd", Apply(Commands.Delete(Flags, "a/1"), Write(false, Mutation.Delete("a/2"), Mutation.Delete("a/3")), Write(false, Mutation.Delete("a/4"), Mutation.Delete("a/5")), Write(false, Mutation.DeletePrefix("a/"))));
        Assert.Equal("dgd", Apply(Write(false, Put("a/1", "v"), Put("a/2", "v"), Put("a/3", "v")), Write(false, Mutation.DeletePrefix("a/")), Write(true, Mutation.DeletePrefix("a/"))));
        Assert.Equal("deletes", OverriddenAtLast());
        SameElsewhere();
    }

    [Fact]
    public void A_share_is_one_of_the_keys_that_are_there_and_one_key_may_always_go()
    {
        Assert.Equal("dd", Apply(Guard("deletes 10%\n"), Write(false, [.. Enumerable.Range(0, 30).Select(i => Put($"a/{i:00}", "v"))])));
        Mutation[] Delete(int from, int count) => [.. Enumerable.Range(from, count).Select(i => Mutation.Delete($"a/{i:00}"))];
        Assert.Equal("gd", Apply(Write(false, Delete(0, 4)), Write(false, Delete(0, 3))));
        Assert.Equal("ggd", Apply(Write(false, Delete(3, 3)), Write(false, Mutation.DeletePrefix("a/1")), Write(false, Delete(3, 2))));
        Assert.Equal("dd", Apply(Write(true, Mutation.DeletePrefix("a/1"), Mutation.DeletePrefix("a/0")), Write(true, Delete(20, 9))));
        Assert.Equal("d", Apply(Write(false, Mutation.DeletePrefix("a/"))));
        SameElsewhere();
    }

    /// <summary>A member remembers where it found no keys; another one that was restarted does not.</summary>
    [Fact]
    public void What_is_put_where_no_keys_were_is_counted_also_in_the_entry_that_found_none()
    {
        Assert.Equal("dd", Apply(Guard("deletes 50%\n"), Write(false, [.. Enumerable.Range(0, 4).Select(i => Put($"m{i}", "v"))])));
        Assert.Equal("dd", Apply(Write(false, [.. Enumerable.Range(0, 4).Select(i => Put($"a{i}", "v"))]), Write(false, Mutation.Delete("m0"), Mutation.Delete("m1"))));
        Assert.Equal("gd", Apply(Write(false, Mutation.DeletePrefix("a")), Write(false, Mutation.Delete("m2"), Mutation.Delete("m3"), Mutation.Delete("a0"))));
        Assert.Equal("d", Apply(Write(false, Put("Z", "v"))));
        Assert.Equal("gd", Apply(Write(false, Mutation.DeletePrefix("a")), Write(false, Mutation.Delete("Z"), Mutation.Delete("a1"))));
        SameElsewhere();
    }

    [Fact]
    public void A_keyspace_with_many_keys_is_not_deleted_before_its_guards()
    {
        Assert.Equal("dd", Apply(Guard("deletes 1\n"), Write(false, Put("a", "v"), Put("b", "v"))));
        Assert.Equal("g", Apply(Commands.Drop("flags")));
        Assert.Contains("qs guard remove flags", _outcomes[^1][0].Problem!, StringComparison.Ordinal);
        Assert.Equal("dd", Apply(Commands.Delete(Guards, "flags"), Commands.Drop("flags")));

        // A guard is there before its keyspace, and again with it.
        Assert.Equal("dd", Apply(Commands.Put(Guards, "later", "not-empty\n"), Commands.Create("later")));
        Assert.Equal("gd", Apply(Commands.Put(new(4), "k", ""), Commands.Put(new(4), "k", "v")));
        SameElsewhere();
    }

    [Fact]
    public void Guards_change_within_an_entry_and_never_stop_what_changes_nothing_or_expires()
    {
        Assert.Equal("dddg", Apply(Write(false, Put("k", ""), Put("m", "")), Commands.PutFor(Flags, "e", "v", TimeSpan.FromSeconds(1)), Guard("not-empty\ndeletes 1\n"), Write(false, Put("k", ""))));
        Assert.Equal("-", Apply(Commands.Transaction(Flags, [Put("k", "")], options: CommandOptions.SkipUnchanged)));
        Assert.Equal(CommitKind.Unchanged, _outcomes[^1][0].Kind);
        var first = RecordView.Parse(_hub.Records().First(record => RecordView.Parse(record).Header.Keyspace == Flags)).Header.Revision;
        Assert.Equal("d", Apply(Commands.PutFor(Flags, "f", "v", TimeSpan.FromSeconds(1))));
        var at = _hub.Now.Add(TimeSpan.FromSeconds(1));
        _hub.Now = at;
        Assert.Equal("d", Apply(Commands.Expire(Flags, new Expiry(at, Flags, first.Next, "e"), new Expiry(at, Flags, _hub.Store.Progress.Position.Revision, "f"))));
        Assert.Equal((null, null), (_hub.Get("e"), _hub.Get("f")));
        Assert.Equal("dddd", Apply(Commands.DeletePrefix(Guards, "fl"), Write(false, Put("k", "")), Commands.Drop(GuardPolicy.Keyspace.Value), Write(false, Put("k", ""))));
        SameElsewhere();
    }

    [Fact]
    public void A_principal_overrides_and_changes_the_guards_of_keyspaces_that_he_manages()
    {
        Assert.Equal("ddd", Apply(Guard("not-empty\n"), _hub.Allow("w", "write *\n"), _hub.Allow("m", "write *\nmanage flags\n")));
        var empty = Write(true, Put("k", ""));
        Assert.Equal("gd", Apply(Commands.As("w", Write(true, Put("k", ""))), Commands.As("m", empty)));
        Assert.Equal("m", Encoding.ASCII.GetString(RecordView.Parse(_hub.Records()[^1]).Principal));
        Assert.Equal("not-empty", OverriddenAtLast());
        Assert.Equal("-d-", Apply(Commands.As("w", Guard("json\n")), Commands.As("m", Guard("json\n")), Commands.As("m", Commands.Put(Guards, "prices", "json\n"))));
        SameElsewhere();
    }

    [Fact]
    public void From_level_4_on_only_rights_that_name_the_guards_change_them()
    {
        Assert.Equal("ddd", Apply(
            _hub.Allow("all", "write *\nmanage *\n"), _hub.Allow("rows", "write quicksilver.guards\nmanage *\n"), _hub.Allow("named", "manage quicksilver.guards\n")));
        Assert.Equal("dd", Apply(Commands.As("all", Guard("json\n")), Commands.As("all", Commands.DeletePrefix(Guards, "f"))));
        _hub.RaiseTo(FeatureLevels.GuardsByName);
        ReadOnlyMemory<byte> Drop(string principal) => Commands.As(principal, Commands.Drop(GuardPolicy.Keyspace.Value));
        Assert.Equal("----", Apply(Drop("all"), Commands.As("all", Guard("json\n")), Drop("rows"), Commands.As("rows", Commands.DeletePrefix(Guards, "f"))));
        Assert.Contains("'*' does not include it", _outcomes[^1][0].Problem!, StringComparison.Ordinal);
        Assert.Equal("ddd", Apply(Commands.As("rows", Guard("not-empty\n")), Commands.As("all", Write(true, Put("k", ""))), Drop("named")));
    }

    [Fact]
    public void Shard_tables_need_a_right_that_names_them()
    {
        var tables = ShardTable.Keyspace.Value;
        Assert.Equal("dd", Apply(_hub.Allow("all", "write *\nmanage *\n"), _hub.Allow("named", $"manage {tables}\nwrite {tables}\n")));
        _hub.RaiseTo(FeatureLevels.GuardsByName);
        Assert.Equal("-d-", Apply(Commands.As("all", Commands.Create(tables)), Commands.As("named", Commands.Create(tables)), Commands.As("all", Commands.Drop(tables))));
        ReadOnlyMemory<byte> Put(string principal) => Commands.As(principal, Commands.Put(new(Guards.Value + 1), "eu", "{}"));
        Assert.Equal("-d", Apply(Put("all"), Put("named")));
    }

    [Fact]
    public void Guards_that_cannot_be_read_are_refused()
    {
        Assert.Equal("---", Apply(Guard("no-empty\n"), Guard("schema {\"uniqueItems\":true}\n"), Commands.Put(Guards, "Flags", "json\n")));
        Assert.Equal("d", Apply(Write(false, Put("k", ""))));
        SameElsewhere();
    }

    /// <summary>Work is counted for the whole entry: who comes too late in one is told to try again, and alone he is heard.</summary>
    [Fact]
    public void Work_is_bounded_for_the_whole_entry()
    {
        // The value is passed over 60 times, to find each time that it is too short a list.
        Assert.Equal("d", Apply(Guard($$"""schema {"anyOf":[{{string.Join(',', Enumerable.Repeat("""{"minItems":2}""", 60))}}]}""")));
        var large = $"[[\"{new string('x', Limits.MaxValueBytes - 6)}\"]]";
        Assert.Equal("g", Apply(Write(false, Put("k", large))));
        Assert.Contains("too much work", _outcomes[^1][0].Problem!, StringComparison.Ordinal);
        Assert.Equal("g-", Apply(Write(false, Put("k", large)), Write(false, Put("k", "1"))));
        Assert.Equal(CommitKind.Overloaded, _outcomes[^1][1].Kind);
        Assert.Equal("d", Apply(Write(true, Put("k", large))));
        SameElsewhere();
    }

    /// <summary>The value takes nearly all work, and what is left does not do to count the keys.</summary>
    [Fact]
    public void The_guard_that_could_not_be_judged_is_named()
    {
        Assert.Equal("d", Apply(Write(false, [.. Enumerable.Range(0, 6_000).Select(i => Put($"k{i}", ""))])));
        Assert.Equal("d", Apply(Guard($$"""deletes 1%{{'\n'}}schema {"allOf":[{{string.Join(',', Enumerable.Repeat("""{"maxItems":1}""", 44))}}]}""")));
        var large = Put("large", $"[[\"{new string('x', Limits.MaxValueBytes - 6)}\"]]");
        Assert.Equal("g", Apply(Write(false, [large, .. Enumerable.Range(0, 60).Select(i => Mutation.Delete($"k{i}"))])));
        Assert.Contains("guard 'deletes' of keyspace 'flags' refuses this: to judge it takes too much work", _outcomes[^1][0].Problem!, StringComparison.Ordinal);
        Assert.Equal("dd", Apply(Write(false, large), Write(false, [.. Enumerable.Range(0, 5).Select(i => Mutation.Delete($"k{i}"))])));
    }

    /// <summary>Members in a chain of 64: a list as a schema describes one.</summary>
    [Fact]
    public void A_value_that_is_too_deep_for_its_schema_leaves_the_work_to_others()
    {
        var deep = string.Concat(Enumerable.Repeat("""{"allOf":[""", 9)) + """{"items":{"$ref":"#"}}""" + string.Concat(Enumerable.Repeat("]}", 9));
        Assert.Equal("d", Apply(Guard($"schema {deep}")));
        Assert.Equal("gd", Apply(Write(false, Put("k", new string('[', 64) + new string(']', 64))), Write(false, Put("k", "[]"))));
        Assert.Contains("schemas within each other", _outcomes[^1][0].Problem!, StringComparison.Ordinal);
    }

    private ReadOnlyMemory<byte> RaiseToFullSchemas()
    {
        var raise = new ByteWriter();
        CommandWriter.WriteRaiseFeatureLevel(raise, default, FeatureLevels.FullSchemas);
        return raise.ToArray();
    }

    [Theory]
    [InlineData("\"uniqueItems\":true", 0)]
    [InlineData("\"maxItems\":1", GuardRule.MaxBasicBytes)]
    public void A_schema_that_needs_feature_level_4_is_refused_until_the_upgrade(string keyword, int titleBytes)
    {
        var row = $$"""schema {{{keyword}},"title":"{{new string('t', titleBytes)}}"}""";
        Assert.Equal("-d", Apply(Guard(row), Write(false, Put("k", "[1,1]"))));
        Assert.Contains("Run qs hub upgrade", _outcomes[^1][0].Problem!, StringComparison.Ordinal);
        Assert.Equal("-", Apply(Guard("""schema {"uniqueItems":1}""")));
        Assert.EndsWith("must be true or false (at #/uniqueItems)", _outcomes[^1][0].Problem!, StringComparison.Ordinal);
        Assert.Equal("ddgd", Apply(RaiseToFullSchemas(), Guard(row), Write(false, Put("k", "[1,1]")), Write(false, Put("k", "[1]"))));
    }

    /// <summary>The second schema was evaluated wrongly. The third cannot be written any more.</summary>
    [Theory]
    [InlineData("""{"$ref":"#/$defs/a","$defs":{"a":true},"maximum":1}""", "2", "gdg", "d")]
    [InlineData("""{"maximum":9007199254740992}""", "9007199254740993", "ddg", "d")]
    [InlineData("""{"$schema":"https://shop.test/meta","maximum":1}""", "2", "gdg", "-")]
    public void A_stored_schema_changes_at_the_upgrade_only_if_it_was_wrong(string schema, string value, string expected, string writtenAgain)
    {
        Assert.Equal("d", Apply(Guard($"schema {schema}")));
        Assert.Equal(expected, Apply(Write(false, Put("k", value)), RaiseToFullSchemas(), Write(false, Put("k", value))));
        Assert.Equal(writtenAgain, Apply(Guard($"schema {schema}")));
    }

    [Fact]
    public void Before_its_feature_level_nobody_overrides_and_no_guard_counts()
    {
        using var old = new HubStore(_directory.Sub("old"));
        Assert.Equal(CommitKind.Denied, old.ApplyOne(old.Commands.Transaction(Flags, [Put("k", "v")], options: CommandOptions.OverrideGuard)).Kind);
        old.Apply(old.Commands.Create(GuardPolicy.Keyspace.Value), old.Commands.Put(new(2), "flags", "not-empty\n"));
        Assert.Equal(CommitKind.Committed, old.ApplyOne(old.Commands.Put(Flags, "k", "")).Kind);
    }

    [Fact]
    public async Task Members_of_a_hub_decide_alike_also_one_that_comes_later()
    {
        var stop = TestContext.Current.CancellationToken;
        await using var hub = await HubMembers.StartAsync(_directory, 3, stop);
        var commands = new Commands(hub.LogTime);
        async Task<CommitOutcome> CommitAsync(ReadOnlyMemory<byte> command) => (await hub.CommitAsync([command], stop))[0];
        for (var level = EntryApplier.FirstFeatureLevel + 1; level <= FeatureLevels.Guards; level++)
        {
            var raise = new ByteWriter();
            CommandWriter.WriteRaiseFeatureLevel(raise, commands.NextId(), level);
            await CommitAsync(raise.ToArray());
        }

        await CommitAsync(commands.Create("flags"));
        await CommitAsync(commands.Create(GuardPolicy.Keyspace.Value));
        await CommitAsync(commands.Put(new(2), "flags", "not-empty\ndeletes 1\n"));
        var late = hub.Members.First(member => member != hub.Leader);
        await hub.StopAsync(late, stop);
        Assert.True((await CommitAsync(commands.Put(Flags, "a", ""))).IsGuarded);
        Assert.Equal(CommitKind.Committed, (await CommitAsync(commands.Transaction(Flags, [Put("a", ""), Put("b", "")], options: CommandOptions.OverrideGuard))).Kind);
        Assert.True((await CommitAsync(commands.Transaction(Flags, [Mutation.Delete("a"), Mutation.Delete("b")]))).IsGuarded);
        await hub.RestartAsync(late, stop);
        await hub.WaitForEqualAsync((await CommitAsync(commands.Delete(Flags, "a"))).Revision, stop);
    }

    [Fact]
    public void A_keyspace_without_guards_costs_no_allocation()
    {
        Apply(Commands.Put(Guards, "other", "not-empty\n"), Write(false, Put("k", "v")));
        var batch = new ApplyBatch(_hub.Store);
        batch.Begin();
        var rollouts = new RolloutJudge(batch);
        var judge = new GuardJudge(batch, new(batch, rollouts), rollouts);
        var put = Write(false, Put("k", ""));
        long JudgeMany()
        {
            var keyspace = batch.FindKeyspace(Flags)!;
            var start = GC.GetAllocatedBytesForCurrentThread();
            for (var i = 0; i < 1_000; i++)
            {
                judge.Begin();
                var command = CommandView.Parse(put.Span);
                _ = judge.LooksAtRows(keyspace) || judge.Judge(command, keyspace, default, default, out _) is not null || judge.Policies.After(Flags, command.MutationBytes) is not null;
            }

            return GC.GetAllocatedBytesForCurrentThread() - start;
        }

        JudgeMany();
        Assert.Equal(0, JudgeMany());
        batch.Reset();
    }

    /// <summary>Another member applies the same entries, restarted now and then: what the judge remembers is no state of its own.</summary>
    private void SameElsewhere()
    {
        using var other = new HubStore(_directory.Sub("other"));
        other.JudgePrincipals();
        var raise = new ByteWriter();
        CommandWriter.WriteRaiseFeatureLevel(raise, default, FeatureLevels.Guards);
        other.ApplyOne(raise.ToArray());
        var outcomes = new List<CommitOutcome[]>();
        foreach (var entry in _entries)
        {
            if (outcomes.Count % 3 == 1)
            {
                other.Reopen();
            }

            outcomes.Add(other.Applier.Apply(new(other.Index.Value + 1), entry)!.Outcomes);
        }

        Assert.Equal(_hub.Store.Progress.Chain, other.Store.Progress.Chain);
        Assert.All(_outcomes.Zip(outcomes.Skip(outcomes.Count - _outcomes.Count)), pair => Assert.Equal(pair.First, pair.Second));
    }
}
