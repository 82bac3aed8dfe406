using System.Text;
using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: an import is one line of the audit with its counts, and an undo takes back only that import. Method: qs.</summary>
public sealed class ImportAuditTests(LiveNode node)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Two_imports_in_a_row_are_two_lines_and_the_undo_of_one_leaves_the_other()
    {
        var name = await node.KeyspaceAsync();
        foreach (var prefix in new[] { "bad/", "good/" })
        {
            var rows = string.Concat(Enumerable.Range(0, 300).Select(i => $$"""{"key":"{{prefix}}{{i:000}}","value":"v"}""" + "\n"));
            using var input = new MemoryStream(Encoding.UTF8.GetBytes(rows));
            Assert.Equal(0, (await node.QsAsync(input, "import", name, "-", "--batch", "20")).Code);
        }

        var lines = await AuditAsync(name);
        Assert.Equal(2, lines.Length);
        Assert.All(lines, line => Assert.StartsWith("300 put, 0 deleted, in 15 batches since revision", line[4], StringComparison.Ordinal));

        await QsAsync("undo", name, "--change", lines[0][1], "--yes");
        Assert.Equal(Enumerable.Range(0, 300).Select(i => $"good/{i:000}"), await KeysAsync(name));
    }

    [Fact]
    public async Task Batches_between_other_writes_are_one_line_and_their_undo_keeps_those_writes()
    {
        var name = await node.KeyspaceAsync();
        var (keys, batch) = (node.Client.Keyspace(name), new WriteOptions { Batch = BatchId.New() });
        await keys.PutAsync("old", "v", cancellation: Stop);
        await keys.CommitAsync([], Puts("k", 0, 60), batch, Stop);
        await keys.PutAsync("k00100", "between", cancellation: Stop);
        await keys.CommitAsync([], Puts("other", 0, 2), new() { Batch = BatchId.New() }, Stop);
        var middle = await keys.CommitAsync([], Puts("k", 60, 60), batch, Stop);
        await keys.CommitAsync([], [Mutation.Delete("old")], batch, Stop);
        await keys.PutAsync("k00001", "later", cancellation: Stop);

        Assert.Equal(
            ["old", "k00100", "other00000", "other00001", "120 put, 1 deleted", "k00001"],
            (await AuditAsync(name)).Select(line => line[4].Split(", in 3 batches")[0]));

        var preview = await node.QsAsync("undo", name, "--change", $"{middle.Revision}");
        Assert.Contains("2 keys are not undone, because of other writes since the change started: 'k00001', 'k00100'.", preview.Errors);
        await QsAsync(["undo", name, "--change", $"{middle.Revision}", .. preview.Errors.Split("To confirm, add ")[1].Trim().Split(' ')]);
        Assert.Equal(["k00001", "k00100", "old", "other00000", "other00001"], await KeysAsync(name));
    }

    [Fact]
    public async Task A_bulk_transaction_is_one_entry_whose_keys_can_be_listed_and_undone()
    {
        var name = await node.KeyspaceAsync();
        var (keys, folder) = (node.Client.Keyspace(name), $"b/{new string('x', 60)}/");
        await keys.CommitAsync([], Puts("a/", 0, 400), cancellation: Stop);
        Mutation[] list = [.. Puts("a/", 0, 400).Select(put => Mutation.Delete(put.Key)), .. Puts(folder, 0, 10_500), .. Puts("c/", 0, 2)];
        var bulk = (await keys.CommitAsync([], list, cancellation: Stop)).Revision;

        Assert.Equal(
            ["400 put, 0 deleted: a/00000, ...", "10,502 put, 400 deleted: a/00000, ..."], (await AuditAsync(name)).Select(line => line[4]));
        Assert.StartsWith("10,500 put, 0 deleted", Assert.Single(await AuditAsync(name, "--prefix", "b/"))[4], StringComparison.Ordinal);
        Assert.Equal(100, (await AuditAsync(name, "--prefix", "a/000", "--since", $"{bulk}")).Length);
        Assert.Equal(
            list.Select(change => $"{change.Key}"), (await AuditAsync(name, "--keys", "--since", $"{bulk}")).Select(line => line[4]));
        Assert.Equal(400 + list.Length, (await QsAsync("audit", name, "--json")).Count('\n'));

        using var http = new HttpClient();
        var answer = JsonElement.Parse(await http.GetStringAsync(new Uri($"{node.Url}/v1?history&keyspace={name}"), Stop));
        Assert.Equal(
            ["20 10902 10502 400", "20 400 400 0"],
            answer.GetProperty("revisions").EnumerateArray().Select(one =>
                $"{one.GetProperty("changes").GetArrayLength()} {one.GetProperty("changeCount")} {one.GetProperty("putCount")} "
                + $"{one.GetProperty("deleteCount")}"));

        await QsAsync("undo", name, "c/", "--change", $"{bulk}", "--yes");
        Assert.Equal(10_500, (await KeysAsync(name)).Count);
        await QsAsync("undo", name, "--change", $"{bulk}", "--yes");
        Assert.Equal(Puts("a/", 0, 400).Select(put => $"{put.Key}"), await KeysAsync(name));
        Assert.DoesNotContain("not undone", (await node.QsAsync("undo", name, "--change", $"{bulk}")).Errors);
    }

    [Theory]
    [InlineData("KS --change 1", "has no write with revision 1")]
    [InlineData("KS --change 999999999", "There is no revision 999999999 yet")]
    [InlineData("KS --change 1 --to 1", "either --to or --change")]
    [InlineData("KS k", "either --to or --change")]
    [InlineData("KS --change 1 --now", "--now needs --to")]
    public async Task An_undo_that_names_no_change_of_the_keyspace_is_refused(string arguments, string cause)
    {
        var run = await node.QsAsync(["undo", .. arguments.Replace("KS", await node.KeyspaceAsync(), StringComparison.Ordinal).Split(' ')]);
        Assert.NotEqual(0, run.Code);
        Assert.Contains(cause, run.Errors);
    }

    [Fact]
    public async Task A_staged_undo_of_a_change_does_not_send_out_a_value_that_was_never_served()
    {
        var name = await node.KeyspaceAsync();
        await QsAsync("rollout", "set", name, "--ring", "-", "--bake", "1h", "--timed", "--quiet", "0");
        var next = node.Client.Keyspace($"{name}.next");
        var first = await next.PutAsync("price", "unserved", cancellation: Stop);
        var second = await next.PutAsync("price", "bad", cancellation: Stop);
        var added = await next.PutAsync("new", "bad", cancellation: Stop);

        Assert.Contains(
            $"qs undo {name}.next --change {first.Revision}", (await node.QsAsync("undo", name, "--change", $"{first.Revision}")).Errors);
        var refused = await node.QsAsync("undo", $"{name}.next", "--change", $"{second.Revision}", "--yes");
        Assert.Contains("'price' would get an earlier value that may not have passed all rings", refused.Errors);
        await QsAsync("undo", $"{name}.next", "--change", $"{added.Revision}", "--yes");
        Assert.Equal(["price"], await KeysAsync($"{name}.next"));
    }

    private static Mutation[] Puts(string prefix, int first, int count) =>
        [.. Enumerable.Range(first, count).Select(i => Mutation.Put($"{prefix}{i:00000}", "v"u8.ToArray()))];

    private async Task<string> QsAsync(params string[] args)
    {
        var run = await node.QsAsync(args);
        Assert.True(run.Code == 0, run.Errors);
        return run.Output;
    }

    private async Task<string[][]> AuditAsync(params string[] args) =>
        [.. (await QsAsync(["audit", .. args])).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split('\t'))];

    private async Task<List<string>> KeysAsync(string name) => await node.Client.Keyspace(name)
        .ScanKeysAsync(new() { Read = ReadOptions.Linearizable }, Stop).Select(row => $"{row.Key}").ToListAsync(Stop);
}
