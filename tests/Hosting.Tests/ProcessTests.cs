using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: a process that cannot start says so by a code that a supervisor can tell apart, and a taken port is found before anything
/// else starts. Method: real ports; every exception of the table, wrapped as hosts wrap them.
/// </summary>
public sealed class ProcessTests
{
    [Fact]
    public void A_free_port_passes_again_and_again()
    {
        var endpoint = new IPEndPoint(IPAddress.Loopback, Ports.Free());
        PortCheck.Require([("Quicksilver:Ports:Gateway", endpoint)]);
        PortCheck.Require([("Quicksilver:Ports:Gateway", endpoint), ("Quicksilver:Ports:Silo", new(IPAddress.Loopback, Ports.Free()))]);
    }

    [Fact]
    public void A_port_in_use_is_named_with_its_setting()
    {
        // Not one of those that the system gives to connections: it is to be free again in the end.
        using var taken = new TcpListener(IPAddress.Loopback, Ports.Free());
        taken.Start();
        var endpoint = (IPEndPoint)taken.LocalEndpoint;
        var e = Assert.Throws<PortInUseException>(() => PortCheck.Require(
            [("Quicksilver:Ports:Silo", new(IPAddress.Loopback, Ports.Free())), ("Quicksilver:Ports:Gateway", endpoint)]));
        Assert.Contains($"{endpoint.Port}", e.Message, StringComparison.Ordinal);
        Assert.Contains("Quicksilver:Ports:Gateway", e.Message, StringComparison.Ordinal);
        taken.Stop();
        PortCheck.Require([("Quicksilver:Ports:Gateway", endpoint)]);
    }

    [Fact]
    public void An_address_that_is_not_of_this_machine_is_refused_too() => Assert.Contains(
        "Quicksilver:Ports:Http",
        Assert.Throws<PortInUseException>(() => PortCheck.Require([("Quicksilver:Ports:Http", new(IPAddress.Parse("203.0.113.1"), 5))])).Message,
        StringComparison.Ordinal);

    [Fact]
    public async Task A_node_that_has_run_waits_for_its_address()
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        var log = new LineLogger<NodeHost>();
        Task RequireAsync(bool hasRun, string address) =>
            PortCheck.RequireAsync([("Quicksilver:Ports:Http", new(IPAddress.Parse(address), Ports.Free()))], hasRun, TimeProvider.System, log, stop.Token);
        await RequireAsync(hasRun: true, "127.0.0.1");
        await Assert.ThrowsAsync<PortInUseException>(() => RequireAsync(hasRun: false, "203.0.113.1"));
        Assert.Empty(log.Lines);
        var waiting = RequireAsync(hasRun: true, "203.0.113.1");
        Assert.Matches(@"^Cannot listen on 203\.0\.113\.1:\d+ \(Quicksilver:Ports:Http\): this machine does not have the address", Assert.Single(log.Lines));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
    }

    [Fact]
    public void One_port_for_two_uses_is_refused()
    {
        var endpoint = new IPEndPoint(IPAddress.Loopback, Ports.Free());
        Assert.Throws<PortInUseException>(() => PortCheck.Require([("Quicksilver:Ports:Gateway", endpoint), ("Quicksilver:Ports:Silo", endpoint)]));
    }

    [Fact]
    public void Errors_of_the_libraries_are_logged_until_the_process_is_told_to_stop()
    {
        using var stop = new CancellationTokenSource();
        using var loggers = LoggerFactory.Create(logging => LogSettings.Configure(logging, new ConfigurationBuilder().Build(), stop.Token));
        var libraries = new[] { "Orleans.Runtime.Silo", "Polly", "Microsoft.Extensions.Hosting.Internal.Host" }.Select(loggers.CreateLogger).ToList();
        Assert.All(libraries, logger => Assert.True(logger.IsEnabled(LogLevel.Error)));
        Assert.False(loggers.CreateLogger("Polly").IsEnabled(LogLevel.Warning));
        stop.Cancel();
        Assert.All(libraries, logger => Assert.False(logger.IsEnabled(LogLevel.Error)));
        Assert.True(loggers.CreateLogger("Quicksilver.Hosting.NodeHost").IsEnabled(LogLevel.Warning));
    }

    [Fact]
    public void Every_failure_has_the_exit_code_of_the_table()
    {
        foreach (var (failure, code) in new (Exception, int)[]
        {
            (new ConfigurationException("Quicksilver:Role", null, "x"), 2),
            (new StorageException(StorageFault.Io, "x"), 10),
            (new StorageException(StorageFault.Corrupt, "x"), 10),
            (new StorageException(StorageFault.InUse, "x"), 11),
            (new StorageException(StorageFault.Foreign, "x"), 11),
            (new NeedsRepairException("x"), 12),
            (new PortInUseException("x", new(IPAddress.Loopback, 5), SocketError.AddressAlreadyInUse), 13),
            (new PortInUseException("x", new(IPAddress.Loopback, 5), SocketError.AccessDenied), 13),
            (new SiloEndedException("x"), 16),
            (new IOException("x"), 10),
            (new InvalidOperationException("x"), 1),
            (new MalformedDataException("x"), 1),
        })
        {
            Assert.Equal(code, ExitCode.For(failure));
            Assert.Equal(code, ExitCode.For(new InvalidOperationException("wrapped", failure)));
            Assert.Equal(code, ExitCode.For(new AggregateException(failure)));
            Assert.Equal(code, ExitCode.For(new AggregateException(new InvalidOperationException("wrapped", failure))));
        }
    }
}
