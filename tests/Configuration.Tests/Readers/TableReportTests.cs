using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: receipts, rollouts and tests can rely on what a table serves. Method: hosts with tables, and qs at a secured node.</summary>
public sealed class TableReportTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("whole", "")]
    [InlineData("part", "bans/")]
    public async Task Receipt_waits_for_what_the_table_serves(string name, string prefix)
    {
        using var gate = new ManualResetEventSlim();
        using var app = await StartAsync(name, table => (table.Prefix, table.Validate) = (prefix, value => value != 2 || gate.Wait(Eventually.Deadline)));
        await node.QsAsync("readers", name, "--wait", "60");

        await node.PutAsync(name, ("bans/a", "2"));
        Assert.Contains("0 of 1 instances", (await node.RunQsAsync("readers", name, "--wait", "0.5")).Errors);
        gate.Set();
        await node.PutAsync(name, ("other", "3"));
        await node.QsAsync("readers", name, "--wait", "60");
        Assert.Equal(2, app.Get<ITable<int>>().Current["bans/a"]);

        await node.PutAsync(name, ("bans/a", "text"));
        await SaysAsync(name, "rejects key 'bans/a'");
        await node.PutAsync(name, ("bans/a", "4"));
        await node.QsAsync("readers", name, "--wait", "60");

        await ((LiveTable<int>)app.Get<ITable<int>>()).DisposeAsync();
        await SaysAsync(name, "no instance has reported");
    }

    [Theory]
    [InlineData("bytes", "more than 500 bytes")]
    [InlineData("heap", "do not fit into the memory")]
    public async Task Rollout_takes_back_a_change_that_does_not_fit_and_the_table_recovers(string name, string problem)
    {
        using var app = await StartAsync(name, table =>
            (table.MaxBytes, table.Parse) = (500, entry => name == "heap" && entry.Length > 1 ? throw new InsufficientMemoryException() : 1));
        await node.QsAsync("rollout", "set", name, "--ring", "hub", "--quiet", "0");
        await SaysAsync(name, @"ring1 .* healthy");

        await node.PutAsync($"{name}.next", ("large", new string('x', 600)));
        var (code, _, errors) = await node.RunQsAsync("rollout", "wait", name);
        Assert.True(code == 4 && errors.Contains(problem), errors);
        await SaysAsync(name, "yes +healthy");
        Assert.Null(app.Get<ITable<int>>().Problem);
    }

    [Fact]
    public async Task Table_whose_type_fits_no_row_says_so_at_the_current_revision()
    {
        await node.PutAsync("words", [.. Enumerable.Range(0, 10).Select(i => ($"words/{i}", "text"))]);
        using var app = await StartAsync("words", table => (table.Prefix, table.Optional) = ("words/", true));
        await SaysAsync("words", "yes +unhealthy .*None of its 10 values");
        Assert.NotEqual(0, (await node.RunQsAsync("readers", "words", "--wait", "0.5")).Item1);
        await node.Keyspace("words").DeletePrefixAsync("words/", cancellation: Stop);
        await SaysAsync("words", "yes +healthy");
    }

    [Fact]
    public async Task Table_that_is_closed_during_the_start_leaves_no_crash_and_no_rejection()
    {
        await node.PutAsync("closed", ("other", "text"));
        using var app = await StartAsync(
            "closed", table => table.Prefix = "bans/", builder => builder.Services.AddHostedService<ReadsOnce>());
        await SaysAsync("closed", "^region.*\n.*yes +healthy.*\n$");
    }

    [Fact]
    public void Failing_check_changes_a_problem_that_is_cut_off_and_has_no_named_causes()
    {
        ReaderFault[] faults = [new(null, "The table is too large."), new("key a", new('x', StateReport.MaxProblemLength))];
        var reader = StateReport.Of("shop", []);
        Assert.NotEqual(reader.With("", faults).Problem, reader.With("", [.. faults, new("check db", "It fails.")]).Problem);
    }

    [Fact]
    public async Task Table_reports_that_it_has_lost_its_right()
    {
        using var app = await StartAsync("rights");
        await node.QsAsync("access", "set", "rights", "--read", "rights/other/");
        await node.PutAsync("rights", ("bans/a", "2"));
        await SaysAsync("rights", "no +unhealthy .*does not follow");
        await node.QsAsync("access", "set", "rights", "--read", "rights");
        await SaysAsync("rights", "yes +healthy");
    }

    [Fact]
    public async Task Table_reports_a_keyspace_that_was_created_again()
    {
        using var app = await StartAsync("again");
        await node.QsAsync("keyspace", "delete", "again", "--yes");
        await node.PutAsync("again", ("b", "2"));
        await node.QsAsync("readers", "again", "--wait", "60");
        Assert.Equal(["b"], app.Get<ITable<int>>().Current.Keys);
    }

    [Fact]
    public async Task Settings_and_a_table_with_the_same_credentials_count_once()
    {
        using var app = await StartAsync("both", more: builder => builder.AddQuicksilverConfiguration("both", ReaderApp.Source(ConnectionOf("both"), "")));
        await node.PutAsync("both", ("bans/a", "text"));
        await SaysAsync("both", "^region.*\n.*rejects key.*\n$");
    }

    [Fact]
    public async Task Test_waits_for_a_table_that_does_not_report_but_not_for_a_rollout()
    {
        using var app = await StartAsync("silent", more: builder => builder.AddKeyedQuicksilverClient("tables", client => client.ReportState = false));
        var (services, table) = (app.Get<IServiceProvider>(), app.Get<ITable<int>>());
        for (var i = 1; i <= 10; i++)
        {
            await node.PutAsync("silent", [.. Enumerable.Range(0, 1_000).Select(key => ($"{key}", $"{i}"))]);
            await services.WaitForQuicksilverAsync(Stop);
            Assert.Equal(i, table.Current["0"]);
        }

        await node.QsAsync("rollout", "set", "silent", "--ring", "-", "--ring", "hub");
        await node.PutAsync("silent.next", ("0", "11"));
        await services.WaitForQuicksilverAsync(Stop);
        Assert.Equal(10, table.Current["0"]);
        Assert.Equal("no instance has reported\n", await node.QsAsync("readers", "silent"));
    }

    private string ConnectionOf(string name) => $"Endpoint=https://127.0.0.1:{node.Port};Credentials={node.PathOf($"{name}.key")}";

    private async Task<App> StartAsync(string name, Action<TableOptions<int>>? configure = null, Action<HostApplicationBuilder>? more = null)
    {
        await node.PutAsync(name, ("bans/a", "1"));
        await File.WriteAllTextAsync(node.PathOf($"{name}.key"), await node.QsAsync("access", "add", name, "--read", name), Stop);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(node.PathOf($"{name}.key"), UnixFileMode.UserRead);
        }

        return new("", builder =>
        {
            builder.AddClient("tables", ConnectionOf(name)).AddNumbers(name, configure);
            more?.Invoke(builder);
        });
    }

    private Task SaysAsync(string name, string pattern)
    {
        var said = "";
        return Eventually.TrueAsync(async () => Regex.IsMatch(said = await node.QsAsync("readers", name), pattern), pattern, Stop, found: () => said);
    }

    private sealed class ReadsOnce([FromKeyedServices("tables")] IQuicksilverClient client) : IHostedService
    {
        public async Task StartAsync(CancellationToken cancellationToken)
        {
            var options = new TableOptions<int> { StartTimeout = Eventually.Deadline };
            await using var table = await client.Keyspace("closed").OpenTableAsync(options, cancellationToken);
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
