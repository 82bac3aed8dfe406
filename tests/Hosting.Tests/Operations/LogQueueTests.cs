using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: a stream that stalls or fails blocks no caller, and every line is written or counted. Method: a writer that the test holds.</summary>
public sealed class LogQueueTests
{
    [Fact]
    public async Task Lines_beyond_the_limit_are_counted_and_the_others_are_written_in_order()
    {
        using var stream = new HeldWriter();
        var queue = new LogQueue(maxChars: 10, TimeProvider.System);
        for (var i = 0; i < 9; i++)
        {
            queue.Offer(stream, $"{i} ");
        }

        queue.Add(stream, "exit");
        await queue.FlushAsync(TimeSpan.FromMilliseconds(1));
        Assert.Equal((0, 4, false, 0), (queue.Written, queue.Dropped, queue.HasRoom, queue.TakeDropped()));

        stream.Open.Set();
        await queue.FlushAsync(Eventually.Deadline);
        Assert.Equal("0 1 2 3 4 exit", stream.ToString());
        Assert.Equal((4, 0), (queue.TakeDropped(), queue.TakeDropped()));
    }

    [Fact]
    public async Task A_line_that_a_full_disk_refuses_is_written_later()
    {
        using var stream = new HeldWriter { Failures = 1 };
        stream.Open.Set();
        var queue = new LogQueue(maxChars: 10, TimeProvider.System);
        queue.Offer(stream, "line");
        await queue.FlushAsync(Eventually.Deadline);
        Assert.Equal(("line", 0), (stream.ToString(), queue.Dropped));
    }

    [Theory]
    [InlineData(null, null, 5)]
    [InlineData("2", null, 2)]
    [InlineData("7", "DropWrite", 7)]
    [InlineData("2", "Wait", 9)]
    public async Task Settings_of_the_console_decide_how_many_lines_survive_a_stall(string? length, string? mode, int written)
    {
        using var stream = new HeldWriter();
        var queue = new LogQueue(maxChars: 10, TimeProvider.System);
        var given = new Dictionary<string, string?> { ["Logging:Console:MaxQueueLength"] = length, ["Logging:Console:QueueFullMode"] = mode };
        var settings = new ConfigurationBuilder().AddInMemoryCollection(given.Where(setting => setting.Value is not null)).Build();
        using var loggers = LoggerFactory.Create(logging =>
        {
            logging.Services.AddSingleton(queue);
            LogSettings.Configure(logging, settings, CancellationToken.None);
        });

        var caller = new Thread(() => Enumerable.Range(0, 9).ToList().ForEach(i => queue.Offer(stream, $"{i} ")));
        caller.Start();
        await Eventually.TrueAsync(
            () => !caller.IsAlive || (mode == "Wait" && queue.Added == 2 && caller.ThreadState == ThreadState.WaitSleepJoin),
            "a full queue", TestContext.Current.CancellationToken);
        stream.Open.Set();
        caller.Join();
        await queue.FlushAsync(Eventually.Deadline);

        Assert.Equal((written, 9 - written), (queue.Written, queue.Dropped));
    }

    private sealed class HeldWriter() : StringWriter(new StringBuilder(), System.Globalization.CultureInfo.InvariantCulture)
    {
        public ManualResetEventSlim Open { get; } = new();

        public int Failures { get; set; }

        public override void Write(string? value)
        {
            Open.Wait();
            base.Write(Failures-- > 0 ? throw new IOException("No space left on device") : value);
        }
    }
}
