using System.CommandLine;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs access certificates</c>: shows or sets the <see cref="CertificateMode"/>.</summary>
internal static class CertificateModeCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var word = new Argument<string?>("mode")
        {
            Description = "all: every certificate has all rights. log: nodes also log what limited would refuse. limited: a certificate has the rights of its principal",
            Arity = ArgumentArity.ZeroOrOne,
        };
        word.AcceptOnlyFromAmong([.. Enum.GetValues<CertificateMode>().Select(CertificateRow.WordOf)]);
        var verb = new Verb(
            "certificates", Needs.ChangeAccess, "Shows or sets which rights the certificates of regions and applications have",
            "qs access certificates log", "qs access certificates limited", "qs access certificates all") { word };
        return add(verb, async (parsed, run) =>
        {
            var rows = run.Client.Keyspace(AccessRows.Keyspace.Value);
            var exists = await Trust.HiddenRights.KeyspaceExistsAsync(run);
            var row = exists ? await rows.GetAsync(CertificateRow.Key, ReadOptions.Linearizable, run.Cancellation) : null;
            var before = CertificateRow.Read(row?.Text) ?? CertificateMode.All;
            return CertificateRow.Read(parsed.GetValue(word)) is { } mode ? await SetAsync(run, rows, before, mode) : Show(run, before);
        });
    }

    private static int Show(Invocation run, CertificateMode mode)
    {
        if (run.Json)
        {
            run.WriteJson(json => json.WriteString("certificates", CertificateRow.WordOf(mode)));
        }
        else
        {
            run.WriteLine(CertificateRow.WordOf(mode));
        }

        return ExitCodes.Ok;
    }

    private static async Task<int> SetAsync(Invocation run, IKeyspace rows, CertificateMode before, CertificateMode mode)
    {
        // Only limited must see the nodes. Without the right to see them, log gives no tier its right.
        var inspects = mode == CertificateMode.Limited || (mode == CertificateMode.Log && await run.MaySeeClusterAsync());
        var inspection = !inspects ? new([], []) : await run.Inspector.StatusAsync(run.Cancellation);
        if (mode == CertificateMode.Limited && before != mode && (ProblemOf(inspection) ?? await ProblemOfCallerAsync(run, rows)) is { } problem)
        {
            await run.Errors.WriteLineAsync($"qs: {problem}");
            return ExitCodes.Error;
        }

        await run.Client.EnsureKeyspaceAsync(AccessRows.Keyspace.Value, run.Cancellation);
        var needs = inspection.Nodes
            .Where(node => node.Role != NodeRole.Hub && node.Children.Any(child => child.Gateway.Length > 0 && child.Region != node.Region))
            .Select(node => node.Region).Distinct()
            .Select(tier => new Need($"{CertificateRow.Regions}.{tier}", IsOnlyNew: false, [new(AccessRight.Upstream, "", default)]))
            .ToList();
        if (before == CertificateMode.All && mode != before)
        {
            AccessGrant[] grants = [new(AccessRight.Read, "*", default), new(AccessRight.Operate, "", default)];
            needs.Insert(0, new(CertificateRow.Regions, IsOnlyNew: true, grants));
        }

        if (before == CertificateMode.All && mode == CertificateMode.Limited)
        {
            // Regions must forward tokens before the hub demands them.
            var logged = await CommitAsync(run, rows, CertificateMode.Log, needs);
            var position = run.Client.Session!.Value.Position with { Revision = logged.Revision };
            await NodeReach.WaitAsync(
                run, node => node.AccessPosition?.Covers(position) != true, node => node.Condition != NodeCondition.Disconnected);
        }

        var result = await CommitAsync(run, rows, mode, needs);
        var code = run.Report(result, $"set certificates to {CertificateRow.WordOf(mode)}");
        if (mode == CertificateMode.Limited)
        {
            await RemovalReach.ReportAsync(run, result.Revision, isCertificate: true);
        }
        else if (before == CertificateMode.Limited)
        {
            run.Warn("every certificate now has all rights, also those that applications and regions have got with qs certificates join.");
        }

        return code;
    }

    /// <summary>A node that takes plain connections would lend the rights of its region to any caller.</summary>
    private static string? ProblemOf(Inspection inspection) => inspection.Nodes.FirstOrDefault(node => node.TakesPlain != false) switch
    {
        { } plain => $"{plain.Node} takes connections without a certificate. Give each node Security:Certificate, and remove Security:Plain.",
        _ => inspection.Findings.FirstOrDefault(problem => problem.Level == HealthLevel.Silent) is { } silent
            ? $"every node must be checked first: {silent.Text.TrimEnd('.')}. Bring it back. If it is gone for good, run qs node retire."
            : null,
    };

    /// <summary>Only the principal's own row is looked at: a right that comes from a role can be given to it directly.</summary>
    private static async Task<string?> ProblemOfCallerAsync(Invocation run, IKeyspace rows)
    {
        if (NameOf(run) is not { HasAllRights: false } own)
        {
            return null;
        }

        await run.Client.EnsureKeyspaceAsync(AccessRows.Keyspace.Value, run.Cancellation);
        return (await RuleOfAsync(run, rows, own.Principal)).Rule?.Grants.Any(grant => grant.Right == AccessRight.Access) == true
            ? null
            : $"your certificate, {own}, would lose the right to switch back. Use the certificate of the application 'admin', "
                + $"or give '{own.Principal}' the right --access first.";
    }

    /// <summary>Null if the caller has no certificate.</summary>
    public static PeerName? NameOf(Invocation run) =>
        run.IsOfPrincipal || run.Certificate is not { } file ? null : PeerName.Of(PeerCertificate.ReadAll(file)[0]);

    private static async Task<(AccessRule? Rule, Revision? Revision)> RuleOfAsync(Invocation run, IKeyspace rows, string principal) =>
        await rows.GetAsync(AccessRows.PrincipalPrefix + principal, ReadOptions.Linearizable, run.Cancellation) is { } row
            ? (AccessRule.TryParse(row.Value.Span, out var rule, out _) ? rule : null, row.Revision)
            : default;

    /// <summary>Writes the mode and the rights that it needs in one transaction, so that no node judges a call between them.</summary>
    private static async Task<CommitResult> CommitAsync(Invocation run, IKeyspace rows, CertificateMode mode, List<Need> needs)
    {
        while (true)
        {
            List<Condition> unchanged = [];
            List<Mutation> changes = [Mutation.Put(CertificateRow.Key, Encoding.ASCII.GetBytes(CertificateRow.WordOf(mode)))];
            List<string> given = [];
            foreach (var (principal, isOnlyNew, grants) in needs)
            {
                var (rule, revision) = await RuleOfAsync(run, rows, principal);
                if (rule is not null && (isOnlyNew || grants.All(grant => rule.Grants.Any(had => had.Line == grant.Line))))
                {
                    continue;
                }

                var key = AccessRows.PrincipalPrefix + principal;
                var next = (rule ?? new()) with { Grants = [.. rule?.Grants ?? [], .. grants] };
                unchanged.Add(revision is { } read ? Condition.RevisionIs(key, read) : Condition.Absent(key));
                changes.Add(Mutation.Put(key, Encoding.ASCII.GetBytes(next.ToString())));
                given.Add($"qs: gave '{principal}' these rights: {string.Join(", ", grants.Select(grant => grant.Line))}");
            }

            var result = await rows.CommitAsync(unchanged, changes, cancellation: run.Cancellation);
            if (result.Status != CommitStatus.ConditionFailed)
            {
                given.ForEach(run.Errors.WriteLine);
                return result;
            }
        }
    }

    /// <summary>The rights that a principal must get with a mode.</summary>
    /// <param name="IsOnlyNew">Leaves a principal that exists as its administrator has made it.</param>
    private sealed record Need(string Principal, bool IsOnlyNew, AccessGrant[] Grants);
}
