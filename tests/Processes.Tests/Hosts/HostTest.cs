using System.Globalization;
using System.Text;
using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;
using Xunit.Sdk;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// Base of the tests on a cluster of hosts. It starts one for each test, ends each with the checks of safety, and reports a failure with
/// all that is needed to understand and replay it.
/// </summary>
public abstract class HostTest
{
    private const string SeedVariable = "QS_SEED";
    private const int LogLines = 15;
    private const int LogColumns = 300;

    private protected static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <param name="names">Of the nodes; null for the usual ones.</param>
    /// <param name="prepare">Is called before any node starts.</param>
    private protected async Task RunAsync(Func<HostRun, Task> test, IReadOnlyList<string>? names = null, Func<HostCluster, Task>? prepare = null)
    {
        var missing = HostCluster.Missing;
        Assert.SkipWhen(missing is not null, $"A cluster of hosts needs {missing}.");
        var seed = Environment.GetEnvironmentVariable(SeedVariable) is { } given
            ? int.Parse(given, CultureInfo.InvariantCulture)
            : new Random().Next();
        var journal = new Journal();
        journal.Say($"{GetType().Name}.{TestContext.Current.TestMethod?.MethodName}, seed {seed}");
        await using var cluster = await HostCluster.CreateAsync(journal.Say, Stop, names);
        await (prepare?.Invoke(cluster) ?? Task.CompletedTask);
        var run = new HostRun(cluster, journal, seed, Stop);
        try
        {
            await run.StartAsync();
            await test(run);
            await run.CheckDataAsync();
        }
        catch (Exception e) when (!Stop.IsCancellationRequested)
        {
            run.Fail(e is TimeoutException or XunitException ? e.Message : e.ToString());
        }
        finally
        {
            await run.DisposeAsync();
        }

        run.CheckReplies();
        if (run.Failures.Count > 0)
        {
            Assert.Fail(Report(run));
        }
    }

    private string Report(HostRun run)
    {
        var report = new StringBuilder().AppendJoin('\n', run.Failures).Append($"\n\n--- seed {run.Seed}, so far\n{run.Journal}\n");
        foreach (var host in run.Cluster.Hosts)
        {
            var tail = host.Service.Log.TakeLast(LogLines).Select(line => line[..Math.Min(line.Length, LogColumns)]);
            report.Append($"\n--- {host} at {host.Address}\n").AppendJoin('\n', tail).Append('\n');
        }

        var variables = ((string[])["QS_SOAK", HostPrograms.Variable, Soak.SlownessVariable])
            .Select(name => Environment.GetEnvironmentVariable(name) is { } value ? $"{name}={value} " : "");
        return report
            .Append($"\nTo replay it, and keep the logs: {string.Concat(variables)}{SeedVariable}={run.Seed} QS_KEEP=1 ")
            .Append($"{Environment.ProcessPath} -explicit only -class '{GetType().FullName}' ")
            .Append($"-method '*.{TestContext.Current.TestMethod?.MethodName}'").ToString();
    }
}
