using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>The process of one node, or of a development cluster: signals, start, stop, exit code.</summary>
public static class QuicksilverProcess
{
    /// <summary>How long a development cluster waits for all its nodes before it says that it is there.</summary>
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(30);

    /// <summary>How long the exit waits for a collector, and again for the reader of the log.</summary>
    private static readonly TimeSpan FlushLimit = TimeSpan.FromSeconds(2);

    private const string Help = """
        Runs a Quicksilver node; without any settings, a development cluster: a hub and two regions in one process.

        Usage:
          Quicksilver.Orleans.Silo [--config FILE] [--Quicksilver:KEY=VALUE]... [--Logging:KEY=VALUE]...
          Quicksilver.Orleans.Silo init CLUSTER --address HOST   Sets up the first machine of a secured cluster; see init --help
          Quicksilver.Orleans.Silo join TOKEN --address HOST     Sets up a further machine
          Quicksilver.Orleans.Silo install                       Upgrades this machine from an unpacked archive; see install --help
          Quicksilver.Orleans.Silo uninstall                     Removes the service and the programs; see uninstall --help

        Options:
          --config FILE            JSON file with the settings
          --Quicksilver:KEY=VALUE  One setting; overrides the file and the environment (Quicksilver__KEY=VALUE)
          --Logging:KEY=VALUE      What is logged, for example --Logging:LogLevel:Quicksilver=Debug
          --version                Show the version and the commit
          -?, -h, --help           Show help

        Examples:
          Quicksilver.Orleans.Silo --config hub-0.json
          Quicksilver.Orleans.Silo --Quicksilver:Development:GatewayPort=20000

        docs/reference/settings.md lists all settings. The command line tool for a running cluster is qs.
        """;

    /// <summary>Whether the node was installed as a .NET tool or from an archive, whose user may have no clone.</summary>
    private static bool IsTool => Array.Exists(
        ["DotnetToolSettings.xml", "quicksilver", "quicksilver.exe"], file => File.Exists(Path.Combine(AppContext.BaseDirectory, file)));

    /// <summary>
    /// Runs until a signal or a failure. Settings come from <c>--config FILE</c> (JSON), the environment (<c>Quicksilver__Role</c>)
    /// and the command line (<c>--Quicksilver:Role=hub</c>), later ones over earlier ones, read once. Returns the exit code.
    /// </summary>
    public static async Task<int> RunAsync(string[] args, TextWriter output, TextWriter errors)
    {
        if (args is ["--help" or "-h" or "-?", ..])
        {
            await output.WriteLineAsync(IsTool ? Help.Replace("Quicksilver.Orleans.Silo", "quicksilver", StringComparison.Ordinal) : Help);
            return ExitCode.Ok;
        }

        if (args is ["--version" or "version"])
        {
            await output.WriteLineAsync(BuildVersion.Text);
            return ExitCode.Ok;
        }

        if (args is ["init" or "join" or "install" or "uninstall" or NodeTrial.Command, ..])
        {
            return await MachineSetup.RunAsync(args, output, errors, FindVariable);
        }

        using var stop = new CancellationTokenSource();

        // Also cancelled if the process ends for a fault.
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stop.Token);
        void OnSignal(PosixSignalContext signal)
        {
            // The second signal ends the process at once.
            signal.Cancel = !stop.IsCancellationRequested;
            stop.Cancel();
        }

        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
        var started = new List<NodeHost>();
        DevelopmentDashboard? dashboard = null;
        List<IDisposable?> exporters = [];
        Func<string, string?>? locate = null;
        var hasRun = false;
        try
        {
            var environment = Environment.GetEnvironmentVariable("DOTNET_ENVIRONMENT") ?? Environment.GetEnvironmentVariable("ASPNETCORE_ENVIRONMENT");
            var (configuration, file) = Configuration(args);
            locate = key => file?.Locate(key, configuration);
            hasRun = NameWait.HasRun(configuration);
            LogSettings.Check(configuration);
            var settings = await ReadSettingsAsync(configuration, environment, ending.Token);

            if (settings.Development is { } layout)
            {
                settings = DevelopmentPorts.Choose(layout).ToSettings();
            }

            ServiceUser.BecomeIfOwnerOf(settings.Nodes[0].DataDirectory);

            void Log(ILoggingBuilder logging, NodeSettings node)
            {
                LogSettings.Configure(logging, configuration, ending.Token);
                Telemetry.AddLogs(logging, node.NodeId.Value);
            }

            // It is disposed at the exit, because that waits for the collector.
            var loggers = new Lazy<ILoggerFactory>(() => LoggerFactory.Create(logging => Log(logging, settings.Nodes[0])));
            WarnOfIgnoredVariables(loggers);
            if (MemoryPlan.Apply(settings.Nodes) is { IsTight: true } plan)
            {
                plan.Warn(loggers.Value.CreateLogger<MemoryPlan>());
            }

            exporters = [loggers.IsValueCreated ? loggers.Value : null, Telemetry.StartTraces(settings.Nodes[0].NodeId.Value)];
            foreach (var node in settings.Nodes)
            {
                started.Add(await NodeHost.StartAsync(node with { WarmsUp = true }, TimeProvider.System, logging => Log(logging, node), stop.Token));
            }

            if (settings.IsDevelopment)
            {
                SharedPortWatch.Start(started[0], TimeProvider.System);
                var starting = DevelopmentDashboard.StartAsync(settings.Nodes, settings.DashboardPort, stop.Token);
                try
                {
                    await ReadyAsync(started, stop.Token);
                }
                finally
                {
                    dashboard = await starting;
                }
            }

            using var announcement = new StringWriter(CultureInfo.InvariantCulture) { NewLine = output.NewLine };
            Announce(settings, dashboard?.Text, announcement);
            LogQueue.OfProcess.Add(output, announcement.ToString());
            return await WaitAsync(started, errors, stop.Token);
        }
        catch (Exception e) when (stop.IsCancellationRequested && e is not OutOfMemoryException)
        {
            // Stopped during the start: what the parts throw then is their way of saying so.
            return ExitCode.Ok;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            var code = ExitCode.For(e);
            var place = e is ConfigurationException wrong && locate?.Invoke(wrong.Key) is { } found ? $" {found}" : "";
            Complain(errors, code == ExitCode.Error ? $"{e}" : $"{Told(e)}{place}");
            return PassingTrouble.ExitCodeFor(e, code, hasRun);
        }
        finally
        {
            await ending.CancelAsync();
            await (dashboard?.DisposeAsync() ?? ValueTask.CompletedTask);
            started.Reverse();
            foreach (var node in started)
            {
                await node.DisposeAsync();
            }

            var flushed = Task.WhenAll(exporters.OfType<IDisposable>().Select(exporter => Task.Run(exporter.Dispose)));
            await flushed.WaitAsync(FlushLimit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await LogQueue.OfProcess.FlushAsync(FlushLimit);
        }
    }

    /// <summary>A boot script, such as that of cloud-init, has no HOME.</summary>
    private static string? FindVariable(string name)
    {
        var value = name == "HOME"
            ? Environment.GetFolderPath(Environment.SpecialFolder.UserProfile)
            : Environment.GetEnvironmentVariable(name);
        return value is { Length: > 0 } ? value : null;
    }

    private static async Task<ProcessSettings> ReadSettingsAsync(IConfiguration configuration, string? environment, CancellationToken stop)
    {
        // Most starts log nothing here, and save the time for a logger.
        var loggers = new Lazy<ILoggerFactory>(() => LoggerFactory.Create(logging => LogSettings.Configure(logging, configuration, stop)));
        try
        {
            var wait = new NameWait(Dns.GetHostAddresses, TimeProvider.System, () => loggers.Value.CreateLogger<NameWait>());
            return await wait.ReadAsync(configuration, environment, stop);
        }
        finally
        {
            if (loggers.IsValueCreated)
            {
                loggers.Value.Dispose();
            }
        }
    }

    /// <summary>Queues the reason for an exit. A direct write would keep the process alive while nothing reads the stream.</summary>
    private static void Complain(TextWriter errors, string reason) =>
        LogQueue.OfProcess.Add(errors, Journal.Errors.Mark(LogLevel.Error, $"quicksilver: {reason}{errors.NewLine}"));

    /// <summary>
    /// Until the regions have heard of the hub: the first command of a newcomer may go to any of them. A node that does not get there says why
    /// in the log, and is no reason to keep the others to oneself.
    /// </summary>
    private static async Task ReadyAsync(List<NodeHost> nodes, CancellationToken stop)
    {
        var start = TimeProvider.System.GetTimestamp();
        while (nodes.Exists(node => node.NotReady is not null && !node.Fault.IsCompleted) && TimeProvider.System.GetElapsedTime(start) < ReadyTimeout)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(20), stop);
        }
    }

    private static async Task<int> WaitAsync(List<NodeHost> nodes, TextWriter errors, CancellationToken stop)
    {
        var stopped = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registration = stop.Register(() => stopped.TrySetCanceled(stop));
        var first = await Task.WhenAny([stopped.Task, .. nodes.Select(node => node.Fault)]);
        if (first.IsCanceled)
        {
            return ExitCode.Ok;
        }

        var fault = await first;
        Complain(errors, $"fatal error, shutting down: {Told(fault)}");
        var code = ExitCode.For(fault);
        return PassingTrouble.ExitCodeFor(fault, code == ExitCode.Error ? ExitCode.Storage : code, hasRun: true);
    }

    /// <summary>What happened, and the next step where the message does not name it: a database knows only which call failed.</summary>
    private static string Told(Exception e)
    {
        var inner = Innermost(e);
        if (inner is not (Storage.StorageException { Fault: Storage.StorageFault.Io } or IOException or UnauthorizedAccessException)
            || inner is Storage.StorageException { HasAdvice: true })
        {
            return inner.Message;
        }

        // RocksDB gives only the text of the error.
        var isDenied = (inner.InnerException ?? inner) is UnauthorizedAccessException
            || inner.Message.Contains("Permission denied", StringComparison.Ordinal);
        var fix = isDenied
            ? $"Give the data directory to the user that runs this node (chown -R {Environment.UserName}: DIRECTORY)"
            : "Check the disk and its free space";
        return $"{inner.Message.TrimEnd(' ', '.')}. {fix}, then restart this node.";
    }

    private static Exception Innermost(Exception e) => e is ConfigurationException or Storage.StorageException or Sequencing.NeedsRepairException or Sequencing.FormationRefusedException or Sequencing.MemberRemovedException || e.InnerException is null
        ? e
        : Innermost(e.InnerException);

    private static void WarnOfIgnoredVariables(Lazy<ILoggerFactory> loggers) =>
        Telemetry.FindIgnored().ForEach(one => Telemetry.LogIgnored(loggers.Value.CreateLogger<ProcessSettings>(), one.Variable, one.Why));

    /// <param name="environment">The variables of a service; null for those of this process.</param>
    internal static (IConfiguration All, SettingsFile? File) Configuration(
        string[] args, IEnumerable<KeyValuePair<string, string?>>? environment = null)
    {
        var builder = new ConfigurationBuilder();
        SettingsFile? file = null;
        var config = Array.IndexOf(args, "--config");
        if (config >= 0)
        {
            if (config + 1 >= args.Length)
            {
                throw new ConfigurationException("the file after --config", null, "add the path of a JSON file.");
            }

            file = SettingsFile.Read(args[config + 1]);
            builder.AddInMemoryCollection(file.Values.AsEnumerable());
            args = [.. args[..config], .. args[(config + 2)..]];
        }

        foreach (var arg in args)
        {
            var isSetting = arg.StartsWith("--Quicksilver:", StringComparison.OrdinalIgnoreCase) || arg.StartsWith("--Logging:", StringComparison.OrdinalIgnoreCase);
            if (!isSetting || !arg.Contains('=', StringComparison.Ordinal))
            {
                throw new ConfigurationException("command line", WithoutValue(arg), "unknown argument. Use --Quicksilver:KEY=VALUE or --config FILE; --help shows more.");
            }
        }

        var withVariables = environment is null ? builder.AddEnvironmentVariables() : builder.AddInMemoryCollection(environment);
        return (withVariables.AddCommandLine(args).Build(), file);
    }

    /// <summary>What stands behind a name that is not known may be a password.</summary>
    private static string WithoutValue(string argument) => argument.IndexOf('=', StringComparison.Ordinal) is >= 0 and var at ? $"{argument[..at]}=..." : argument;

    internal static void Announce(ProcessSettings settings, string? dashboard, TextWriter output)
    {
        if (!settings.IsDevelopment)
        {
            var node = settings.Nodes[0];
            var host = node.HasOnlyName ? node.Name!.Host : $"{node.Address}";
            output.WriteLine($"Quicksilver node {node.NodeId} is ready: gateway {node.GatewayText}, http {host}:{node.Ports.Http}");
            return;
        }

        output.WriteLine("Quicksilver development cluster is ready: a hub and two regions in one process.");
        output.WriteLine();
        if (dashboard is not null)
        {
            output.WriteLine($"  Dashboard: {dashboard}");
            output.WriteLine();
        }

        output.WriteLine("  node    region  gateway          http                   data");
        foreach (var node in settings.Nodes)
        {
            output.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"  {node.NodeId.Value,-7} {node.Region.Value,-7} {node.GatewayText,-16} http://{node.Address}:{node.Ports.Http}  {node.DataDirectory}"));
        }

        output.WriteLine();
        if (settings.Development?.Notices is [_, ..] notices)
        {
            output.WriteLine(string.Join(output.NewLine, notices));
            output.WriteLine();
        }

        output.WriteLine("Try, in another terminal:");
        var hub = settings.Nodes[0].GatewayText;
        var qs = IsTool ? "qs" : ThisProcess.QsOfClone;
        output.WriteLine($"  {qs} keyspace create flags{(hub == QuicksilverClientOptions.DefaultGateway ? "" : $" --gateway {hub}")}");
        output.WriteLine($"  {qs} put flags checkout on --gateway {settings.Nodes[^1].GatewayText}");
        output.WriteLine($"  {qs} get flags checkout --gateway {settings.Nodes[1].GatewayText}");
        output.WriteLine();
        output.WriteLine("Ctrl-C stops it; the data stays.");
    }
}
