using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Scenarios.Tests.Readers;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a load costs the node little, because tables share its pages or start from their files. Method: a hub that only these tests
/// use, in turn, so that they can count what it reads.
/// </summary>
public sealed class TableLoadTests(TableLoadTests.OwnHub own, SharedCluster shared) : IClassFixture<TableLoadTests.OwnHub>, IDisposable
{
    /// <summary>They are three pages.</summary>
    private const int Rows = 10_000;

    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => own.Cluster;

    private NodeContext Node => Cluster["hub"].Engines.Node;

    [Fact]
    public async Task Many_loads_read_each_page_once_at_the_http_port_and_at_the_gateway()
    {
        await FillAsync(Cluster, "many", Rows, value: 1);
        await using var http = TableScenario.ClientAt(Cluster.UrlOf("hub"));
        await using var gateway = TableScenario.ClientAt(Cluster.Gateway("hub"));
        var (pages, rows) = (Node.Pages.Reads, Node.Reads.Total);

        var tables = await Task.WhenAll(Enumerable.Range(0, 16).Select(i => (i % 2 == 0 ? http : gateway).OpenAsync("many")));

        Assert.Equal(3, Node.Pages.Reads - pages);
        Assert.InRange(Node.Reads.Total - rows, Rows, Rows + 100);
        Assert.All(tables, table => Assert.Equal(Rows, table.Current.Values.Sum()));
        await Task.WhenAll(tables.Select(table => table.DisposeAsync().AsTask()));
    }

    [Theory]
    [InlineData("http")]
    [InlineData("gateway")]
    public async Task A_table_repairs_the_pages_that_are_older_than_its_start(string port)
    {
        var name = $"older-{port}";
        await FillAsync(Cluster, name, Rows, value: 1);
        await using var client = TableScenario.ClientAt(port == "http" ? Cluster.UrlOf("hub") : Cluster.Gateway("hub"));
        var (pages, began) = (Node.Pages.Reads, TimeProvider.System.GetTimestamp());
        await using var first = await client.OpenAsync(name);
        var commit = await client.Keyspace(name).CommitAsync([], [Mutation.DeletePrefix("row/000"), Mutation.Put("row/05000", "2")], cancellation: Stop);

        await using var second = await client.OpenAsync(name);

        var state = second.Current;
        Assert.Equal((Rows - 100, 2, true), (state.Count, state["row/05000"], state.Revision >= commit.Revision));

        // On a machine that is slower than this, the node rightly reads the pages again.
        Assert.True(Node.Pages.Reads == pages + 3 || TimeProvider.System.GetElapsedTime(began) >= SharedPageRead.MaxLag);
    }

    [Theory]
    [InlineData("http")]
    [InlineData("gateway")]
    public async Task A_table_starts_from_its_file_without_the_cluster_says_so_and_then_fetches_only_the_changes(string port)
    {
        var name = $"file-{port}";
        await FillAsync(Cluster, name, Rows, value: 1);
        await using var path = new NodePath(Cluster, "hub");
        var address = port == "http" ? path.Address.Url : path.Address.Gateway;
        await WriteFileAsync(address, name);
        path.Close();
        await Cluster.RunAsync($"put {name} row/00007 2", $"delete {name} row/00008");

        await using var client = TableScenario.ClientAt(address);
        await using var table = await OpenAsync(client, name);

        Assert.Equal((Rows, 1), (table.Current.Count, table.Current["row/00007"]));
        Assert.Contains("may be stale", table.Problem, StringComparison.Ordinal);

        // The node's own pages are now too old, so a load would read all rows.
        own.Time.Skipped += SharedPageRead.MaxLag;
        var (pages, rows) = (Node.Pages.Reads, Node.Reads.Total);
        path.Open();
        await table.SaysAsync(null);
        await table.HasAsync("row/00007", 2);
        Assert.Equal((Rows - 1, pages), (table.Current.Count, Node.Pages.Reads));
        Assert.InRange(Node.Reads.Total - rows, 0, 100);
    }

    [Theory]
    [InlineData("foreign-present", true)]
    [InlineData("foreign-missing", false)]
    public async Task The_file_of_another_cluster_at_the_same_address_is_not_served_if_this_one_answers(string name, bool hasKeyspace)
    {
        await FillAsync(shared.Cluster, name, rows: 3, value: 1);
        await (hasKeyspace ? FillAsync(Cluster, name, rows: 2, value: 2) : Task.CompletedTask);
        await using var path = new NodePath(shared.Cluster, "hub");
        await WriteFileAsync(path.Address.Url, name);
        path.Open(Cluster);
        await using var client = TableScenario.ClientAt(path.Address.Url);
        await client.WaitForConnectionAsync(Eventually.Deadline, Stop);

        await using var table = await OpenAsync(client, name, isOptional: true);
        if (!hasKeyspace)
        {
            await table.SaysAsync("does not exist");
            await FillAsync(Cluster, name, rows: 2, value: 2);
        }

        // The first state is the empty keyspace, or has its rows.
        Assert.DoesNotContain(1, (await table.WaitForAsync(cancellation: Stop)).Values);
        await table.HasAsync("row/00000", 2);
    }

    [Fact]
    public async Task A_start_waits_for_the_load_if_the_change_log_no_longer_continues_its_file()
    {
        await FillAsync(Cluster, "outdated", rows: 3, value: 1);
        await WriteFileAsync(Cluster.UrlOf("hub"), "outdated");
        await Cluster.RunAsync("put outdated row/00000 2", "put outdated row/00001 2");
        Cluster["hub"].Store.CutLog(Cluster["hub"].Status.Position.Revision.Next, Stop);
        await using var client = TableScenario.ClientAt(Cluster.UrlOf("hub"));

        await using var table = await OpenAsync(client, "outdated");

        Assert.Equal((5, null), (table.Current.Values.Sum(), table.Problem));
    }

    [Fact]
    public async Task A_file_does_not_hide_from_the_start_that_no_value_fits_the_type()
    {
        await FillAsync(Cluster, "unfit", rows: 3, value: 1);
        await WriteFileAsync(Cluster.UrlOf("hub"), "unfit");
        await using var client = TableScenario.ClientAt(Cluster.UrlOf("hub"));
        await client.Keyspace("unfit").CommitAsync(
            [], [Mutation.DeletePrefix("row/"), .. Enumerable.Range(0, 12).Select(i => Mutation.Put($"other/{i}", "text"))], cancellation: Stop);

        var error = await Assert.ThrowsAsync<QuicksilverException>(() => OpenAsync(client, "unfit"));

        Assert.Contains("None of its 12 values", error.Message, StringComparison.Ordinal);
    }

    public void Dispose() => _directory.Dispose();

    private static async Task FillAsync(LiveCluster cluster, string keyspace, int rows, int value)
    {
        await using var writer = cluster.Connect("hub");
        await writer.Catalog.CreateAsync(keyspace, cancellation: Stop);
        await writer.Keyspace(keyspace).CommitAsync(
            [], [.. Enumerable.Range(0, rows).Select(i => Mutation.Put($"row/{i:d5}", $"{value,-30}"))], cancellation: Stop);
    }

    private async Task WriteFileAsync(string address, string keyspace)
    {
        await using var client = TableScenario.ClientAt(address);
        await using var table = await OpenAsync(client, keyspace);
    }

    private Task<LiveTable<int>> OpenAsync(QuicksilverClient client, string keyspace, bool isOptional = false) => client.Keyspace(keyspace)
        .OpenTableAsync<int>(new() { CacheFile = _directory.Sub("table"), StartTimeout = Eventually.Deadline, Optional = isOptional }, Stop);

    public sealed class OwnHub : IAsyncLifetime
    {
        public LiveCluster Cluster { get; } = LiveCluster.Create(hubs: 1, proxied: false, settings => settings);

        public ShiftedTime Time { get; } = new();

        public async ValueTask InitializeAsync()
        {
            Cluster.Time = Time;
            await Cluster.StartAsync("hub", Stop);
        }

        public ValueTask DisposeAsync() => Cluster.DisposeAsync();
    }
}
