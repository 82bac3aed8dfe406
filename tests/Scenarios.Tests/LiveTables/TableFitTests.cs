using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a type, a listener or an edit that does not fit the data is never silent. Method: tables in a real cluster.</summary>
public sealed class TableFitTests : IDisposable
{
    private readonly LogLines _log = new();
    private readonly LoggerFactory _loggers;
    private readonly QuicksilverClient _client;
    private readonly string _address;

    public TableFitTests(SharedCluster shared)
    {
        (_loggers, _address) = (new([_log]), shared.Cluster.UrlOf("hub"));
        _client = new(new QuicksilverClientOptions { Gateways = { _address }, Deadline = Eventually.Deadline }, TimeProvider.System, _loggers);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private IEnumerable<string> Warnings => _log.Lines.Where(line => line.StartsWith("Check that the type", StringComparison.Ordinal));

    [Fact]
    public async Task A_host_does_not_start_if_no_row_fits_and_an_optional_table_waits_for_the_correction()
    {
        var keys = await CreateAsync("fit-none", 200, """{"reason":"secret"}""");
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.AddQuicksilverClient(options => options.ConnectionString = _address)
            .AddTable<Ban>("fit-none", table => table.StartTimeout = TimeSpan.FromHours(1));
        using var host = builder.Build();
        await using var optional = await keys.OpenTableAsync<Ban>(new() { Optional = true }, Stop);

        var refusal = await Assert.ThrowsAsync<QuicksilverException>(() => host.StartAsync(Stop).WaitAsync(Eventually.Deadline, Stop));

        Assert.Matches("None of its 200 values can be read as Ban.*required property Ticket, of type String", refusal.Message);
        Assert.DoesNotMatch("secret|StartTimeout", refusal.Message);
        await Eventually.TrueAsync(() => _log.Has("None of its 200"), "the problem of the optional table", Stop);
        Assert.False(optional.IsLoaded);
        Assert.Equal(200, (await FillAsync(keys, optional, 200, """{"reason":"spam","ticket":"1"}""")).Count);
    }

    [Fact]
    public async Task A_typo_or_the_validation_does_not_stop_a_start_and_a_loaded_table_stays_loaded()
    {
        var keys = await CreateAsync("fit-typo", 1, "broken");
        await using var table = await OpenAsync<int>(keys);
        Assert.Equal(50, (await FillAsync(keys, table, 50, "broken")).InvalidKeys.Count);

        await keys.PutAsync("0", "1", cancellation: Stop);
        await using var rejecting = await OpenAsync<int>(keys, _ => false);
        await using var throwing = await OpenAsync<int>(keys, _ => throw new InvalidOperationException());

        Assert.All([rejecting, throwing], other => Assert.Equal(50, other.Current.InvalidKeys.Count));
    }

    [Fact]
    public async Task A_property_that_no_row_fills_gets_one_warning_with_the_unread_names()
    {
        var keys = await CreateAsync("fit-unfilled", 3, """{"note":"secret","cost":"4.50","stock":"1"}""");

        await using var table = await OpenAsync<Product>(keys);
        await FillAsync(keys, table, 20, """{"note":"secret","cost":"5","stock":"1"}""");

        Assert.Collection(
            Warnings,
            warning => Assert.Matches("'stock' cannot fill Product.Stock", warning),
            warning => Assert.Matches(@"No row fills Product.UnitPrice, so .*: 'cost', 'stock'\.", warning));
        Assert.False(_log.Has("secret"));
    }

    [Fact]
    public async Task A_renamed_column_gets_a_warning_and_a_rare_property_does_not()
    {
        var keys = await CreateAsync("fit-renamed", 20, """{"unit_price":"1"}""");
        await keys.PutAsync("19", """{"unit_price":"1","note":"rare"}""", cancellation: Stop);
        await using var table = await OpenAsync<Product>(keys);
        await FillAsync(keys, table, 19, """{"unit_price":"2"}""");
        await FillAsync(keys, table, 19, """{"unit_price":"3"}""");
        Assert.Empty(Warnings);

        await FillAsync(keys, table, 19, """{"price":"3"}""");
        Assert.Matches("Some rows do not fill Product.UnitPrice, .* 'price'", Assert.Single(Warnings));

        for (var night = 0; night < 2; night++)
        {
            _log.Lines.Clear();
            await FillAsync(keys, table, 20, """{"price":"3","note":""}""");
            await FillAsync(keys, table, 20, """{"unit_price":"3","note":""}""");
            Assert.Matches(@"No row fills Product.UnitPrice, so .*: 'price'\.", Assert.Single(Warnings));
        }
    }

    [Fact]
    public async Task A_renamed_column_keeps_the_last_values_of_a_running_table_and_stops_a_start()
    {
        var keys = await CreateAsync("fit-needed", 20, """{"item1":"4.50"}""");
        await using var table = await OpenAsync<Tuple<decimal>>(keys);

        var state = await FillAsync(keys, table, 20, """{"price":"5"}""");

        Assert.Equal((4.5m, 20), (state["0"].Item1, state.InvalidKeys.Count));
        var refusal = await Assert.ThrowsAsync<QuicksilverException>(() => OpenAsync<Tuple<decimal>>(keys));
        Assert.Matches("lacks the property .*Item1, and has the name 'price'", refusal.Message);
    }

    [Fact]
    public async Task Each_kind_of_listener_runs_on_the_scheduler_that_has_registered_it()
    {
        var keys = await CreateAsync("fit-scheduler", 1, "1");
        await using var table = await OpenAsync<int>(keys);
        var scheduler = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;
        var seen = new ConcurrentQueue<TaskScheduler>();
        IDisposable[] Register() =>
        [
            table.OnChange(_ => seen.Enqueue(TaskScheduler.Current)),
            table.OnChange(async _ =>
            {
                await Task.Yield();
                seen.Enqueue(TaskScheduler.Current);
            }),
            table.GetChangeToken().RegisterChangeCallback(_ => seen.Enqueue(TaskScheduler.Current), null),
        ];
        var subscriptions = await Task.Factory.StartNew(Register, Stop, TaskCreationOptions.None, scheduler);

        await keys.PutAsync("apple", "3", cancellation: Stop);

        await Eventually.TrueAsync(() => seen.Count == 3, "three calls", Stop);
        Assert.All(seen, one => Assert.Same(scheduler, one));
        Array.ForEach(subscriptions, subscription => subscription.Dispose());
    }

    [Fact]
    public async Task A_listener_that_has_failed_gets_its_keys_again_without_another_change()
    {
        var keys = await CreateAsync("fit-listener", 1, "1");
        await using var table = await OpenAsync<int>(keys);
        var calls = new ConcurrentQueue<string>();
        using var subscription = table.OnChange(change =>
        {
            calls.Enqueue(string.Join(' ', change.Keys));
            return calls.Count < 3 ? Task.FromCanceled(new(canceled: true)) : Task.CompletedTask;
        });

        await keys.PutAsync("apple", "3", cancellation: Stop);
        await Eventually.TrueAsync(() => calls.Count == 3, "two retries", Stop);
        await keys.PutAsync("pear", "4", cancellation: Stop);
        await Eventually.TrueAsync(() => calls.Count == 4, "the next change", Stop);

        Assert.Equal(["apple", "apple", "apple", "pear"], calls);
    }

    [Fact]
    public async Task An_edit_of_a_sorted_set_removes_the_item_that_its_function_has_removed()
    {
        var keys = await CreateAsync("fit-set", 1, """[{"item1":"c"},{"item1":"a"},{"item1":"b"}]""");

        await keys.EditJsonAsync<SortedSet<Tuple<string>>>("0", old => [.. old!.Skip(1)], cancellation: Stop);

        Assert.Equal("""[{"item1":"b"},{"item1":"c"}]""", (await keys.GetAsync("0", cancellation: Stop))!.Text);
    }

    public void Dispose()
    {
        _client.Dispose();
        _loggers.Dispose();
        _log.Dispose();
    }

    private async Task<IKeyspace> CreateAsync(string name, int rows, string value)
    {
        await _client.Catalog.CreateAsync(name, cancellation: Stop);
        await PutAsync(_client.Keyspace(name), rows, value);
        return _client.Keyspace(name);
    }

    private static ValueTask<CommitResult> PutAsync(IKeyspace keys, int rows, string value) =>
        keys.CommitAsync([], [.. Enumerable.Range(0, rows).Select(i => Mutation.Put($"{i}", value))], cancellation: Stop);

    private static async Task<TableState<T>> FillAsync<T>(IKeyspace keys, LiveTable<T> table, int rows, string value) =>
        await table.WaitForAsync((await PutAsync(keys, rows, value)).Revision, Stop).AsTask().WaitAsync(Eventually.Deadline, Stop);

    private static Task<LiveTable<T>> OpenAsync<T>(IKeyspace keys, Func<T, bool>? validate = null) =>
        keys.OpenTableAsync<T>(new() { StartTimeout = Eventually.Deadline, Validate = validate }, Stop);

    private sealed record Ban(string Reason)
    {
        public required string Ticket { get; init; }
    }

    private sealed record Product(decimal UnitPrice = 0, string? Note = null)
    {
        public int Stock { get; private set; }

        public bool IsFree => UnitPrice == 0;
    }
}
