using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: files get the names, the equality and the differences of their kind, and no input deletes the keys of another. Method: qs
/// against a node.
/// </summary>
public sealed class AppliedKindTests(LiveNode node) : KeyspaceStory(node)
{
    [Theory]
    [InlineData("prod/", false)]
    [InlineData("prod/", true)]
    [InlineData("", false)]
    public async Task Two_inputs_of_one_owner_delete_only_their_own_keys(string into, bool isReversed)
    {
        string[] steps = ["apply KS ~/common --format json", $"apply KS ~/prod --format json --into {into}"];
        async Task ApplyAsync(string common, string prod, string expected)
        {
            Write("common", common);
            Write("prod", prod);
            await QsAsync(steps[isReversed ? 1 : 0]);
            await QsAsync(steps[isReversed ? 0 : 1]);
            Assert.Equal(expected, await KeysAsync());
        }

        await ApplyAsync("""{"a":"1","prod/b":"1"}""", """{"x":"2","y":"2"}""", $"a=1 prod/b=1 {into}x=2 {into}y=2");
        await ApplyAsync("""{"prod/b":"1"}""", """{"y":"2"}""", $"prod/b=1 {into}y=2");
        await ApplyAsync($$"""{"{{into}}y":"2"}""", """{"z":"2"}""", $"{into}y=2 {into}z=2");
        await QsAsync($"{steps[0]} --prune");
        Assert.Equal($"{into}y=2", await KeysAsync());
    }

    [Theory]
    [InlineData(".git/HEAD", "1 key to delete, 1 key to mark as applied")]
    [InlineData("no-repository", "1 key to delete, 1 key unchanged")]
    public async Task Renamed_file_still_deletes_its_keys_and_a_second_file_does_not(string beside, string expected)
    {
        Write(beside, "");
        var old = Write("old ü", "a=1\nb=1");
        await Node.QsAsync("apply", Name, old, "--format", "env");
        Write("new", "a=1");
        Assert.Contains("are kept: 'b'", (await QsAsync("plan KS ~/new --format env --check")).Errors, StringComparison.Ordinal);
        File.Delete(old);
        Assert.Contains(expected, (await QsAsync("apply KS ~/new --format env")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Longest_path_owner_and_note_fit_into_a_mark()
    {
        var path = $"{new string('d', 200)}/{new string('f', 200)}";
        foreach (var content in new[] { "a=1", "b=1" })
        {
            Write(path, content);
            await QsAsync($"apply KS ~/{path} --format env --owner {new string('o', 100)} --note {new string('n', 500)}");
            Assert.Equal(content, await KeysAsync());
        }
    }

    [Fact]
    public async Task Marks_without_an_input_are_told_apart_after_staging_has_copied_them()
    {
        var mark = new WriteOptions { Metadata = Encoding.UTF8.GetBytes($"qs-apply default sha256:{ApplyMark.HashOf("1"u8)}") };
        foreach (var key in new[] { "a", "old-route.json", "prod/a" })
        {
            await Node.Client.Keyspace(Name).PutAsync(key, "1", mark, Stop);
        }

        await StageAsync();
        Write("a", "1");
        await QsAsync("apply KS.next ~");
        Assert.Equal("a=1 prod/a=1", await KeysAsync(".next"));
    }

    [Fact]
    public async Task Flag_is_named_without_json_and_a_readme_is_not_a_flag()
    {
        Write("checkout.json", """{"id":"checkout","enabled":true}""");
        Write("copy.JSON", """{"id":"checkout","enabled":false}""");
        Write("README.md", "# Our flags");
        var applied = await QsAsync("apply KS ~ --flags --keys-only");
        Assert.StartsWith("create\tcheckout\ncreate\tcopy\nPlan", applied.Output, StringComparison.Ordinal);
        Assert.Contains("copy.JSON: the flag is named 'copy'", applied.Errors, StringComparison.Ordinal);
        Assert.Equal("on\n", (await QsAsync("flag eval KS checkout")).Output);
    }

    [Fact]
    public async Task Kill_switch_that_is_copied_into_its_file_is_not_drift()
    {
        Write("sale.json", "{\n  \"description\": \"x\",\n  \"enabled\": true\n}");
        await QsAsync("apply KS ~ --flags");
        await QsAsync("flag off KS sale");
        var off = await KeysAsync();
        var drift = await QsAsync("plan KS ~ --flags", ExitCodes.ConditionFailed);
        Assert.Contains("\n  -   \"enabled\": false\n  +   \"enabled\": true\n", drift.Output, StringComparison.Ordinal);

        Write("sale.json", "{\n  // Too slow.\n  \"enabled\": false,\n  \"description\": \"x\"\n}");
        await QsAsync("apply KS ~ --flags");
        await QsAsync("plan KS ~ --flags --check");
        Assert.Equal(off, await KeysAsync());
    }

    [Fact]
    public async Task Only_the_layout_of_a_json_file_is_not_a_change()
    {
        Write("a.json", """{"a":1,"b":2}""");
        await QsAsync("apply KS ~");
        Write("a.json", "{\n\t\"a\": 1,\n\t\"b\": 2\n}");
        await QsAsync("plan KS ~ --check");
        await QsAsync("plan KS ~ --check --raw", ExitCodes.Differs);
        foreach (var other in new[] { """{"b":2,"a":1}""", """{"a":1.0,"b":2}""", """{"a":"1","b":2}""", """{"a":1,"b":2,}""" })
        {
            Write("a.json", other);
            await QsAsync("plan KS ~ --check", ExitCodes.Differs);
        }
    }

    [Fact]
    public async Task Plan_and_rollout_diff_show_each_change_of_long_values_and_little_else()
    {
        void WriteAll(string word)
        {
            IEnumerable<string> Hosts(int count) =>
                Enumerable.Range(0, count).Select(i => i == 77 || i == count - 9 ? word : $"host-{i}.example");
            Write("short", string.Join('\n', Hosts(150)));
            Write("long", string.Join('\n', Hosts(6_000)));
            Write("large", string.Join('\n', Hosts(60_000)));
            Write("line", string.Join(',', Hosts(20_000)));
            Write("list.json", $"[\"{string.Join("\",\"", Hosts(6_000))}\"]");
            Write("word", new string('x', 300_000) + word + new string('x', 300_000));
        }

        WriteAll("before");
        await QsAsync("apply KS ~ --keys-only");
        await StageAsync();
        WriteAll("after");
        var plan = (await QsAsync("apply KS.next ~")).Output;
        Assert.Equal(11, plan.Split('\n').Count(line => line is [_, _, '+', ..] && line.Contains("after", StringComparison.Ordinal)));
        Assert.InRange(plan.Length, 0, 3_000);
        Assert.Equal(plan.Replace('\t', ' ').Split("Plan ")[0], (await QsAsync("rollout diff KS")).Output);
    }
}
