using System.Reflection;
using System.Text;
using System.Text.Json;
using Quicksilver.Cli.Export;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: an export has the rows of one revision. Method: writes between its pages and while its output is read, and random changes
/// compared with a dictionary.
/// </summary>
public sealed class ExportRevisionTests(LiveNode node) : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static Mutation Put(string key, string value) => Mutation.Put(key, Encoding.UTF8.GetBytes(value));

    private static IEnumerable<Mutation> Tenants(int count, string value) =>
        Enumerable.Range(0, count).Select(i => Put($"t/{i:d5}", value));

    private async Task<IKeyspace> FillAsync()
    {
        var keyspace = node.Client.Keyspace(await node.KeyspaceAsync());
        await keyspace.CommitAsync([], [.. Tenants(2_500, new string('v', 200)), Put("zebra", "shop")], cancellation: Stop);
        return keyspace;
    }

    [Fact]
    public async Task A_key_that_is_renamed_while_a_slow_pipe_reads_is_exported_once_at_the_named_revision()
    {
        var keyspace = await FillAsync();
        Task<CommitResult>? renamed = null;
        using var output = new Listener(_ => (renamed ??= Task.Run(
            async () => await keyspace.CommitAsync([], [Mutation.Delete("zebra"), Put("antelope", "shop")], cancellation: Stop)))
            .Wait(Stop));
        var (code, errors) = await node.QsAsync(new Surroundings(output, TextWriter.Null), "export", keyspace.Name.Value);
        Assert.Equal(ExitCodes.Ok, code);
        Assert.Single(Encoding.UTF8.GetString(output.ToArray()).Split('\n'), line => line.Contains("shop", StringComparison.Ordinal));
        Assert.StartsWith("Exported 2,501 keys at revision ", errors, StringComparison.Ordinal);

        var run = await node.QsAsync("export", keyspace.Name.Value, _directory.Sub("rows"), "--json", "--consistency", "linearizable");
        Assert.True(JsonElement.Parse(run.Output).GetProperty("revision").GetInt64() >= (await renamed!).Revision.Value);
    }

    [Theory]
    [InlineData("rename")]
    [InlineData("prefix")]
    [InlineData("large")]
    [InlineData("bulk")]
    public async Task Changes_between_two_pages_are_exported_as_a_whole(string change)
    {
        var keyspace = await FillAsync();
        Mutation[] mutations = change switch
        {
            "rename" => [Mutation.Delete("zebra"), Put("antelope", "shop"), Put("t/00001", "new"), Put("t/02400", "new")],
            "prefix" => [Mutation.DeletePrefix("t/"), Put("t/00007", "new")],
            "large" => [Put("big", new string('b', Limits.MaxValueBytes + 1)), Mutation.Delete("t/02400")],
            _ => [.. Tenants(Limits.MaxMutations + 1, "new")],
        };
        CommitResult written = default;
        var disturbed = Disturbed.Of(keyspace, async () => written = await keyspace.CommitAsync([], mutations, cancellation: Stop));

        using var rows = new SortedRows(_directory.Path, memoryBytes: 200_000);
        var revision = await new RevisionReader(disturbed, default, rows, Eventually.Deadline).ReadAsync(ReadOptions.Session, Stop);

        Assert.True(revision >= written.Revision && written.Revision != Revision.None);
        var stored = await keyspace.ScanAsync(cancellation: Stop).ToListAsync(Stop);
        Assert.Equal(stored.Select(row => (row.Key, row.Entry.Text)), rows.Read().Select(row => (row.Key, row.Entry.Text)));
    }

    [Fact]
    public async Task An_export_fails_if_its_keyspace_is_deleted_between_two_pages()
    {
        var keyspace = await FillAsync();
        var disturbed = Disturbed.Of(keyspace, async () => await node.Client.Catalog.DeleteAsync(keyspace.Name.Value, cancellation: Stop));
        using var rows = new SortedRows(_directory.Path);
        var failure = await Assert.ThrowsAsync<QuicksilverException>(
            () => new RevisionReader(disturbed, default, rows, Eventually.Deadline).ReadAsync(ReadOptions.Session, Stop));
        Assert.Equal(QuicksilverErrorCode.KeyspaceNotFound, failure.Code);
    }

    [Theory]
    [InlineData(500)]
    [InlineData(1 << 20)]
    public void Rows_are_those_of_a_dictionary_after_random_changes_and_leave_no_file(long memoryBytes)
    {
        for (var seed = 0; seed < 20; seed++)
        {
            var (random, expected) = (new Random(seed), new SortedDictionary<string, string>(StringComparer.Ordinal));
            using var rows = new SortedRows(_directory.Path, memoryBytes);
            for (var step = 0; step < 200; step++)
            {
                var key = step < 100 ? $"{step * 10:d3}" : $"{random.Next(1_000):d3}"[..random.Next(1, 4)];
                switch (step < 100 ? 0 : random.Next(10))
                {
                    case < 6:
                        rows.Apply(new Change.Put(key, new(Encoding.UTF8.GetBytes(expected[key] = $"{step}"), default, default)));
                        break;
                    case < 9:
                        expected.Remove(key);
                        rows.Apply(new Change.Deleted(key));
                        break;
                    default:
                        expected.Keys.Where(one => one.StartsWith(key, StringComparison.Ordinal)).ToList()
                            .ForEach(one => expected.Remove(one));
                        rows.Apply(new Change.PrefixDeleted(key));
                        break;
                }
            }

            Assert.Equal(
                expected.Select(row => $"{seed} {row.Key}={row.Value}"), rows.Read().Select(row => $"{seed} {row.Key}={row.Entry.Text}"));
            Assert.Empty(Directory.GetFileSystemEntries(_directory.Path));
        }
    }

    [Fact]
    public void A_missing_temporary_directory_is_named_and_only_needed_for_many_rows()
    {
        using var rows = new SortedRows(_directory.Sub("missing"), memoryBytes: 100);
        rows.Apply(new Change.Put("a", new(new byte[10], default, default)));
        var failure = Assert.Throws<IOException>(() => rows.Apply(new Change.Put("b", new(new byte[100], default, default))));
        Assert.Contains("TMPDIR", failure.Message, StringComparison.Ordinal);
    }

    public void Dispose() => _directory.Dispose();

    /// <summary>A keyspace whose watch lets a test act after its first page.</summary>
    public class Disturbed : DispatchProxy
    {
        private IKeyspace _keyspace = null!;
        private Func<Task>? _act;

        public static IKeyspace Of(IKeyspace keyspace, Func<Task> act)
        {
            var proxy = Create<IKeyspace, Disturbed>();
            (((Disturbed)proxy)._keyspace, ((Disturbed)proxy)._act) = (keyspace, act);
            return proxy;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            var result = targetMethod!.Invoke(_keyspace, args);
            return result is IAsyncEnumerable<WatchEvent> events ? PassAsync(events) : result;
        }

        private async IAsyncEnumerable<WatchEvent> PassAsync(IAsyncEnumerable<WatchEvent> events)
        {
            await foreach (var told in events)
            {
                yield return told;
                await (Interlocked.Exchange(ref _act, null)?.Invoke() ?? Task.CompletedTask);
            }
        }
    }
}
