using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: without any option, a truncated or wrong list deletes nothing, and a usual night passes. Method: lists on either side of each
/// bound, at each door that replaces a list.
/// </summary>
public sealed class DefaultDeleteLimitTests(LiveNode node) : IDisposable
{
    private static readonly string[] s_doors = ["import", "replace", "apply"];

    private static readonly (int Stored, int Kept, int Added, bool IsRefused)[] s_lists =
    [
        (990, 30, 0, true), (100, 79, 0, true), (100, 80, 0, false), (100, 49, 51, true), (100, 50, 50, false), (100, 60, 19, true),
        (100, 60, 20, false), (12, 1, 0, true), (11, 1, 0, false), (20, 1, 400, true),
    ];

    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static TheoryData<string, int, int, int, bool> Cases =>
        [.. from door in s_doors from list in s_lists select (door, list.Stored, list.Kept, list.Added, list.IsRefused)];

    public void Dispose() => _directory.Dispose();

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_list_that_loses_too_many_keys_changes_nothing_until_the_advice_is_followed(
        string door, int stored, int kept, int added, bool isRefused)
    {
        var keyspace = await node.KeyspaceAsync();
        await node.Client.Keyspace(keyspace).ReplaceAsync(Keys("beside/", 1_000).Select(key => Mutation.Put(key, "v")), cancellation: Stop);
        Assert.Null(await ReplaceAsync(door, keyspace, Keys("old", stored)));
        string[] input = [.. Keys("old", kept), .. Keys("new", added)];
        var before = await node.RowsAsync(keyspace);

        var refusal = await ReplaceAsync(door, keyspace, input);

        Assert.Equal(isRefused, refusal is not null);
        if (refusal is not null)
        {
            Assert.Contains($"lacks {stored - kept} of {stored} keys", refusal, StringComparison.Ordinal);
            Assert.Equal(before, await node.RowsAsync(keyspace));
            Assert.Null(await ReplaceAsync(door, keyspace, input, advice: refusal));
        }

        Assert.Equal(input.Length, await CountAsync(keyspace, "list/"));
    }

    [Theory]
    [InlineData(40, 30, true)]
    [InlineData(10, 300, true)]
    [InlineData(70, 30, false)]
    [InlineData(10, 400, true)]
    public async Task A_refused_import_in_batches_writes_nothing_so_its_retry_is_refused_too(int kept, int added, bool isRefused)
    {
        var keyspace = await node.KeyspaceAsync();
        Assert.Null(await ReplaceAsync("import", keyspace, Keys("old", 100)));
        var file = await WriteAsync([.. Keys("old", kept), .. Keys("new", added)]);

        foreach (var mode in new[] { "--dry-run", "--yes", "--yes" })
        {
            var run = await node.QsAsync("import", keyspace, file, "--into", "list/", "--delete-missing", "--batch", "20", mode);
            Assert.Equal(isRefused ? ExitCodes.Guarded : ExitCodes.Ok, run.Code);
        }

        Assert.Equal(isRefused ? 100 : kept + added, await CountAsync(keyspace, "list/"));
    }

    [Theory]
    [InlineData(10, ExitCodes.Ok)]
    [InlineData(11, ExitCodes.Guarded)]
    public async Task The_export_of_a_prefix_does_not_replace_the_whole_keyspace(int others, int code)
    {
        var keyspace = await node.KeyspaceAsync();
        Assert.Null(await ReplaceAsync("import", keyspace, [.. Keys("shop/a/", 100), .. Keys("shop/b/", 100), .. Keys("shops/", others)]));
        await node.QsAsync("export", keyspace, _directory.Sub("shop"), "--prefix", "list/shop/");

        var run = await node.QsAsync("import", keyspace, _directory.Sub("shop"), "--delete-missing", "--yes");

        Assert.Equal((code, code == ExitCodes.Ok ? 0 : others), (run.Code, await CountAsync(keyspace, "list/shops/")));
        Assert.Equal(code != ExitCodes.Ok, run.Errors.Contains("start with 'list/shop/'", StringComparison.Ordinal));
    }

    private static string[] Keys(string start, int count) => [.. Enumerable.Range(0, count).Select(number => $"{start}{number}")];

    private async Task<int> CountAsync(string keyspace, string prefix) =>
        (await node.QsAsync("export", keyspace, "--prefix", prefix)).Output.Count(letter => letter == '\n');

    private async Task<string> WriteAsync(string[] keys)
    {
        await File.WriteAllLinesAsync(_directory.Sub("rows"), keys.Select(key => $$"""{"key":"{{key}}","value":"v"}"""), Stop);
        return _directory.Sub("rows");
    }

    /// <summary>Returns the refusal, or null.</summary>
    /// <param name="advice">An earlier refusal, which ends with the option that lifts the limit.</param>
    private async Task<string?> ReplaceAsync(string door, string keyspace, string[] keys, string? advice = null)
    {
        if (door == "replace")
        {
            var isLifted = advice?.EndsWith("MaxDeletePercent = 100", StringComparison.Ordinal) == true;
            var options = new ReplaceOptions { Prefix = "list/", MaxDeletePercent = isLifted ? 100 : null };
            try
            {
                await node.Client.Keyspace(keyspace).ReplaceAsync(keys.Select(key => Mutation.Put($"list/{key}", "v")), options, Stop);
                return null;
            }
            catch (QuicksilverException e) when (e is { Code: QuicksilverErrorCode.GuardRefused, Outcome: WriteOutcome.NotCommitted })
            {
                return e.Message;
            }
        }

        string[] mode = door == "import" ? ["--delete-missing", "--yes"] : [];
        var advised = advice?[advice.LastIndexOf("--", StringComparison.Ordinal)..].TrimEnd('.', '\n').Split(' ') ?? [];
        var run = await node.QsAsync([door, keyspace, await WriteAsync(keys), "--into", "list/", .. mode, .. advised]);
        Assert.True(run.Code is ExitCodes.Ok or ExitCodes.Guarded, run.Errors);
        return run.Code == ExitCodes.Ok ? null : run.Errors;
    }
}
