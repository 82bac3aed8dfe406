using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using System.Security.Cryptography;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs rollout probe</c></summary>
internal sealed class ProbeCommand(Invocation run, ReportSender sender, Uri[] nodes, KeyspaceName keyspace, string name, string prefix)
{
    /// <summary>With the longest interval, two reports are still less than <see cref="ReaderRecord.SilenceLimit"/> apart.</summary>
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    /// <summary>After a first unhealthy report, and after a request that failed.</summary>
    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(2);

    private readonly string _id = RandomNumberGenerator.GetHexString(32, lowercase: true);
    private int _node;
    private ReaderReport? _sent;
    private bool _isAccepted;
    private string? _trouble;

    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = new Argument<string>("keyspace") { Description = "The keyspace, as the probed program names it" };
        var command = new Argument<string[]>("command") { Description = "Exit code 0 means healthy", Arity = ArgumentArity.OneOrMore };
        var name = new Option<string?>("--name") { Description = "Name of the instance. Default: probe@MACHINE" };
        var every = TimeOptions.Seconds("--every", "Interval: seconds, or 500ms", 10, 0.05, 15);
        var url = new Option<string?>("--url") { Description = "HTTP port of the program's node. Default with --credentials: --gateway" };
        var prefix = new Option<string?>("--prefix") { Description = "A prefix that the credentials may read, if not all keys" };
        var verb = new Verb(
            "probe", Needs.Read.WithOtherServers, "Runs a command repeatedly, and reports its exit code as the health of a reader",
            "qs rollout probe routes --url http://127.0.0.1:8081 -- curl -fsS http://127.0.0.1/health")
        {
            keyspace, command, name, every, url, prefix,
        };
        return add(verb, async (parsed, run) =>
        {
            var probed = KeyspaceName.Parse(parsed.GetRequiredValue(keyspace));
            var instance = parsed.GetValue(name) ?? $"probe@{Environment.MachineName}";
            using var sender = new ReportSender(run.Certificate, run.OpenTokens(), run.Time);
            var probe = new ProbeCommand(
                run, sender, NodesOf(run, parsed.GetValue(url), sender.IsSecured ? "https" : "http"), probed,
                instance[..Math.Min(instance.Length, ReaderReport.MaxNameLength)], parsed.GetValue(prefix) ?? "");
            return await probe.RunAsync(parsed.GetRequiredValue(command), TimeSpan.FromSeconds(parsed.GetValue(every)));
        });
    }

    private static Uri[] NodesOf(Invocation run, string? url, string scheme)
    {
        if (url is null && run.IsOfPrincipal)
        {
            return [.. run.Gateways.Select(gateway => new Uri($"{scheme}://{gateway}/"))];
        }

        return Uri.TryCreate(url?.TrimEnd('/') + "/", UriKind.Absolute, out var node) && node.Scheme == scheme
            ? [node]
            : throw new ArgumentException($"Set --url to the HTTP port of a node, starting with {scheme}://, such as {scheme}://127.0.0.1:8081.");
    }

    private async Task<int> RunAsync(string[] command, TimeSpan every)
    {
        try
        {
            while (true)
            {
                var began = run.Time.GetTimestamp();
                var pause = await ProbeAsync(command) && Recheck < every ? Recheck : every - run.Time.GetElapsedTime(began);
                await Task.Delay(pause > TimeSpan.Zero ? pause : TimeSpan.Zero, run.Time, run.Cancellation);
            }
        }
        catch (OperationCanceledException) when (run.Cancellation.IsCancellationRequested)
        {
            if (_sent is { } last)
            {
                await TryAsync((node, limit) => sender.SendAsync(node, keyspace, last with { IsShutdown = true }, limit));
            }

            return ExitCodes.Ok;
        }
    }

    /// <summary>True if the next probe should come soon.</summary>
    private async Task<bool> ProbeAsync(string[] command)
    {
        // First, because the result must not count for a revision that came after the command started.
        WatchCursor cursor = default;
        if (!await TryAsync(async (node, limit) => cursor = await sender.ReadCursorAsync(node, keyspace, prefix, limit)))
        {
            return true;
        }

        var problem = await ExecuteAsync(command);
        var (before, report) = (_sent, new ReaderReport(_id, name, cursor, problem is null, problem ?? ""));
        _sent = report;
        if (report.Problem != before?.Problem)
        {
            Show(report);
        }

        if (!await TryAsync((node, limit) => sender.SendAsync(node, keyspace, report, limit)))
        {
            return true;
        }

        (_isAccepted, _trouble) = (true, null);
        return !report.IsHealthy && before is { IsHealthy: true };
    }

    /// <summary>An interrupt does not cancel it: a late report would undo the shutdown.</summary>
    private async Task<bool> TryAsync(Func<Uri, CancellationToken, Task> request)
    {
        var node = nodes[_node];
        using var limit = new CancellationTokenSource(RequestTimeout);
        try
        {
            await request(node, limit.Token);
            return true;
        }
        catch (HttpRequestException e)
            when (!_isAccepted && e.StatusCode is < HttpStatusCode.InternalServerError and not HttpStatusCode.TooManyRequests)
        {
            // Wrong arguments or rights. Later it can be a change of the cluster, which the probe outlasts.
            throw new IOException($"{node}: {e.Message}", e);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            var trouble = e is HttpRequestException ? e.GetBaseException().Message : $"No answer for {RequestTimeout.TotalSeconds} s.";
            if (_trouble is null)
            {
                run.Warn($"Cannot report to {node}; retrying. {trouble}");
            }

            (_node, _trouble) = ((_node + 1) % nodes.Length, trouble);
            return false;
        }
    }

    /// <summary>Null if the command succeeds. The result has nothing of its arguments or output, which may hold secrets.</summary>
    private async Task<string?> ExecuteAsync(string[] command)
    {
        run.Cancellation.ThrowIfCancellationRequested();
        using var process = new Process { StartInfo = new(command[0], command[1..]) { RedirectStandardOutput = true } };
        try
        {
            process.Start();
        }
        catch (Win32Exception e)
        {
            throw new ArgumentException($"Cannot run '{command[0]}': {new Win32Exception(e.NativeErrorCode).Message}.", e);
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(run.Cancellation);
        limit.CancelAfter(CommandTimeout);
        var discarding = process.StandardOutput.BaseStream.CopyToAsync(Stream.Null, limit.Token);
        try
        {
            await process.WaitForExitAsync(limit.Token);
            return process.ExitCode == 0 ? null : $"The command ended with exit code {process.ExitCode}.";
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            run.Cancellation.ThrowIfCancellationRequested();
            return $"The command did not end within {CommandTimeout.TotalSeconds} s.";
        }
        finally
        {
            await limit.CancelAsync();
            await discarding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void Show(ReaderReport report)
    {
        var revision = report.Cursor.Position.Revision;
        if (!run.Json)
        {
            run.WriteLine(report.IsHealthy ? $"healthy at revision {revision}" : $"unhealthy at revision {revision}: {report.Problem}");
            return;
        }

        run.WriteJson(json =>
        {
            json.WriteBoolean("healthy", report.IsHealthy);
            json.WriteNumber("revision", revision.Value);
            json.WriteString("problem", report.IsHealthy ? null : report.Problem);
        });
    }
}
