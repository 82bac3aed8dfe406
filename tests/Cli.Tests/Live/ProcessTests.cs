using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: qs ends with its reader, by the first interrupt, and before it takes bytes for others. Method: the executable in a shell.</summary>
public sealed class ProcessTests(LiveNode node)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_watch_ends_when_its_reader_is_gone_though_nothing_changes()
    {
        var run = await node.ShellAsync($"set -o pipefail; qs watch {await node.KeyspaceAsync()} --progress --timeout {LiveNode.Patience} | head -1", Stop);
        Assert.Equal((0, ""), (run.Code, run.Errors));
        Assert.Contains("progress", run.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_import_that_waits_for_its_pipe_ends_by_the_first_interrupt_and_says_how_far_it_is()
    {
        var keyspace = await node.KeyspaceAsync();
        using var directory = new TempDirectory();
        var run = node.ShellAsync(
            $$"""
            cd '{{directory.Path}}'; mkfifo slow; exec 3<>slow
            env --default-signal=INT qs import {{keyspace}} slow --timeout {{LiveNode.Patience}} >out 2>err & import=$!
            echo '{"key":"a","value":"1"}' >&3
            until test -e seen; do sleep 0.1; done
            kill -INT $import; wait $import; echo $?; cat out err
            """, Stop);
        await Eventually.TrueAsync(
            async () => run.IsCompleted || (await node.QsAsync("get", keyspace, "a")).Code == 0, "the row that came", Stop);
        await File.WriteAllTextAsync(directory.Sub("seen"), "", Stop);
        Assert.Equal(
            "1\nThe import did not finish. It imported 1 record (1 new, 0 changed).\n"
                + "qs: Tables and settings of these keys wait until the load is complete.\n"
                + "qs: The import has processed everything before line 2. To resume it, add --from 2\n"
                + "qs: Tables, settings and flags of these keys wait until you repeat the load, "
                + $"or run 'qs keyspace accept-load {keyspace}'.\nqs: interrupted\n",
            (await run).Output);
    }

    [Fact]
    public async Task Output_that_cannot_be_written_is_an_error_and_messages_that_cannot_be_change_no_exit_code()
    {
        var run = await node.ShellAsync("qs --help >/dev/full; echo $?; qs get flags 2>/dev/full; echo $?; qs get flags 2>&-; echo $?", Stop);
        Assert.Equal(("1\n2\n2\n", "qs: Standard output cannot be written: No space left on device.\n"), (run.Output, run.Errors));
    }

    [Fact]
    public async Task An_argument_that_is_not_utf8_is_refused_and_not_stored_as_something_else()
    {
        var run = await node.ShellAsync("qs put flags k $'caf\\xe9'", Stop);
        Assert.Equal((ExitCodes.Usage, ""), (run.Code, run.Output));
        Assert.Contains("not UTF-8 text", run.Errors, StringComparison.Ordinal);
    }
}
