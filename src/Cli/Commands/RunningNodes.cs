using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>
/// Asks the nodes of a backup's cluster whether a restore would replace a running hub, or drop their writes. Invariant: it asks only for
/// their positions, which changes nothing on a node.
/// </summary>
internal static class RunningNodes
{
    public const string OptionName = "--accept-loss";

    /// <summary>Each question needs an Orleans client.</summary>
    private const int MaxAtOnce = 8;

    /// <summary>Of a refusal, and of the list of silent nodes.</summary>
    private const int MaxNamed = 10;

    /// <param name="Remedy">The same for all obstacles of one kind.</param>
    private sealed record Obstacle(string Text, string Remedy, Revision Revision = default);

    /// <summary>Returns false after it has printed a refusal.</summary>
    public static async Task<bool> PermitRestoreAsync(Invocation run, IBackupPlace backup)
    {
        if (BackupEnd.Find(backup, run.Cancellation) is not { } end)
        {
            // The restore says what is wrong with the backup.
            return true;
        }

        var recorded = BackupRoster.ReadAll(backup, end.Cluster, warn: null, run.Cancellation).FindAll(entry => !entry.IsRetired);
        var admin = run.Around.LoginPath is { } login && new AdminContext(login) is { Gateways: [_, ..] } context ? context : null;
        var certificate = run.Certificate ?? admin?.Certificate;

        // The gateways of a principal are HTTP ports, and the default gateway is only a guess.
        var given = run.IsOfPrincipal || run.Gateways is [QuicksilverClientOptions.DefaultGateway] ? [] : run.Gateways;
        var gateways = recorded.Select(entry => entry.Gateway).Concat(given).Concat(admin is null ? [] : new HubGateways(admin).Find())
            .Where(gateway => GatewayAddress.TryParse(gateway, out _)).Distinct().ToList();
        var probes = await ProbeAsync(run, gateways, certificate);
        var obstacles = new Obstacle?[gateways.Count];
        var options = new ParallelOptions { MaxDegreeOfParallelism = MaxAtOnce, CancellationToken = run.Cancellation };
        await Parallel.ForAsync(0, gateways.Count, options, async (i, _) =>
            obstacles[i] = await AskAsync(run, backup, end, gateways[i], probes[i], certificate));

        var found = obstacles.OfType<Obstacle>().OrderByDescending(obstacle => obstacle.Revision.Value).ToList();
        if (found.Count > 0)
        {
            Refuse(run, found);
            return false;
        }

        var answering = probes.Select(probe => probe.Hello?.Node).ToHashSet();
        if (recorded.FindAll(entry => entry.IsExpected && !answering.Contains(entry.Node)) is [_, ..] silent)
        {
            run.Warn($"these replicas did not answer, and may have writes after revision {end.Revision}, which the restore drops: "
                + $"{string.Join(", ", silent.Take(MaxNamed).Select(entry => entry.Node))}{(silent.Count > MaxNamed ? " and others" : "")}.");
        }

        return true;
    }

    /// <summary>Unlike a link, a probe does not retry a closed port, and tells a secured node from a silent one.</summary>
    private static async Task<Probe[]> ProbeAsync(Invocation run, List<string> gateways, string? certificate)
    {
        using var transport = gateways.Count == 0 ? null : ClientCertificate.Load(certificate, run.Time, NullLoggerFactory.Instance);
        return await Task.WhenAll(gateways.Select(GatewayAddress.Parse).Select(async address =>
        {
            var probe = await GatewayProbe.AskAsync(address.Host, address.Port, run.Deadline, run.Time, transport, run.Cancellation);
            return probe.LacksTls ? await GatewayProbe.AskAsync(address.Host, address.Port, run.Deadline, run.Time, run.Cancellation) : probe;
        }));
    }

    private static async Task<Obstacle?> AskAsync(Invocation run, IBackupPlace backup, BackupEnd end, string gateway, Probe probe, string? certificate)
    {
        if (probe.Result == ProbeResult.Closed)
        {
            return new(
                $"A node runs at {gateway}, and cannot be asked without a certificate of its cluster{(certificate is null ? "" : $" ({probe.Detail})")}.",
                "To compare the nodes with the backup, add --certificate FILE");
        }

        if (probe.Hello is not { } hello)
        {
            return null;
        }

        SourceDescription node;
        certificate = probe.IsSecured ? certificate : null;
        try
        {
            node = await new BackupWriter([gateway], run.Time, NullLoggerFactory.Instance) { Timeout = run.Deadline, Certificate = certificate }
                .DescribeAsync(run.Cancellation);
        }
        catch (QuicksilverException e)
        {
            return new($"{hello.Node} runs, but has not told its revision. {e.Message}", "To ask again, repeat the command.");
        }

        if (node.Cluster != end.Cluster)
        {
            return null;
        }

        if (hello.Role == NodeRole.Hub && node.Age <= Diagnosis.MaxLag)
        {
            return new(
                $"The old hub is running: {node.Node} ({gateway}) has a leader.",
                "To replace the hub, back it up and stop all its members first. For a test, add --copy");
        }

        var identity = run.Certificate is null ? "" : $" --certificate {Shell.Word(run.Certificate)}";
        return end.FindLoss(node.Node.Value, node.Position.History.ToString(), node.Position.Revision) is not { } loss ? null
            : node.Position.History != end.History ? new(loss, "To keep that data, back the node up to a new directory, and restore that backup.")
            : new(
                $"{loss} Its gateway is {gateway}.",
                $"If {node.Node} is a partial replica, use the next gateway above in this command. "
                + $"To keep the later writes, first run: qs backup {Shell.Word(backup.Name)} --gateway {Shell.Word(gateway)}{identity}",
                node.Position.Revision);
    }

    /// <param name="obstacles">The node with the highest revision first: its backup covers the other nodes.</param>
    private static void Refuse(Invocation run, List<Obstacle> obstacles)
    {
        foreach (var text in obstacles.Select(obstacle => obstacle.Text).Distinct().Take(MaxNamed))
        {
            run.Errors.WriteLine($"qs: {text}");
        }

        run.Errors.WriteLine(
            $"qs: Nothing was restored. To drop all writes that the backup lacks, including revocations and kill switches, add {OptionName}");
        var newest = obstacles.Find(obstacle => obstacle.Revision != default);
        foreach (var remedy in obstacles.Where(one => one.Revision == default || one == newest).Select(one => one.Remedy).Distinct())
        {
            run.Errors.WriteLine($"qs: {remedy}");
        }
    }
}
