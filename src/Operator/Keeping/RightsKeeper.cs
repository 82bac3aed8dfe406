using System.Text;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Operator;

/// <summary>The access rights that the values ask for: the issuer, and the principals of the chart's applications.</summary>
/// <param name="certificate">Path of the operator's own.</param>
internal sealed class RightsKeeper(Spec spec, TlsSpec tls, string certificate, TimeProvider time)
{
    /// <summary>Commands with this subject are sent to the hub: a region passes on no change of rights that is made with a certificate.</summary>
    public const string Subject = "access";

    private bool _hasPrincipals;
    private bool _hasIssuer;

    /// <summary>A restore can bring back earlier rights.</summary>
    public void CheckAgain() => _hasPrincipals = false;

    /// <summary>Null if nothing is left to do.</summary>
    /// <param name="own">Gateways of this release.</param>
    /// <param name="succeeded">The keys of commands that have succeeded.</param>
    public async Task<Step?> NextAsync(
        IReadOnlyList<string> own, IReadOnlyList<string> hub, IReadOnlySet<string> succeeded, CancellationToken cancellation)
    {
        var issuer = IssuerPlanner.Next(
            spec.Issuer, spec.IssuerRegions, spec.IssuerKeysUrl, () => File.ReadAllText(IssuerPlanner.TokenFile), succeeded);
        if (tls.CredentialsSecret is not null)
        {
            return issuer is null || await HasIssuerAsync(own, cancellation)
                ? null
                : new Step.Warn($"Pods cannot sign in until an administrator runs this at the hub: qs {issuer.Line}");
        }

        if (issuer is not null)
        {
            return issuer with { Subject = Subject };
        }

        if (_hasPrincipals || tls.Applications.All(application => application.Rights.Count == 0))
        {
            return null;
        }

        await using var client = OperatorClient.Open(hub, certificate, time);
        var rows = await client.EnsureKeyspaceAsync(AccessRows.Keyspace.Value, cancellation);
        var mode = CertificateRow.Read((await rows.GetAsync(CertificateRow.Key, ReadOptions.Linearizable, cancellation))?.Text);
        try
        {
            // In every mode, so that the dashboard and Prometheus keep working when an administrator limits the certificates.
            await WritePrincipalsAsync(rows, cancellation);
        }
        catch (Exception e) when (mode != CertificateMode.Limited
            && e is OperatorException or QuicksilverException { Code: QuicksilverErrorCode.AccessDenied })
        {
            // No call lacks these rights yet, so they must not hold up an upgrade.
            return new Step.Warn($"With limited certificates, the dashboard or Prometheus would lack rights. {e.Message}");
        }

        _hasPrincipals = true;
        return null;
    }

    private async Task<bool> HasIssuerAsync(IReadOnlyList<string> gateways, CancellationToken cancellation)
    {
        if (!_hasIssuer)
        {
            await using var client = OperatorClient.Open(gateways, certificate, time);
            var rows = client.Keyspace(AccessRows.Keyspace.Value);
            _hasIssuer = await rows.GetAsync(AccessRows.IssuerPrefix + spec.Issuer, ReadOptions.Eventual, cancellation) is not null;
        }

        return _hasIssuer;
    }

    /// <summary>Adds the missing rights, and keeps those that an administrator has added.</summary>
    private async Task WritePrincipalsAsync(IKeyspace rows, CancellationToken cancellation)
    {
        foreach (var application in tls.Applications.Where(application => application.Rights.Count > 0))
        {
            var key = AccessRows.PrincipalPrefix + application.Name;
            var row = await rows.GetAsync(key, ReadOptions.Linearizable, cancellation);
            var rule = row is not null && AccessRule.TryParse(row.Value.Span, out var had, out _) ? had : new();
            var missing = application.Grants().FindAll(grant => rule.Grants.All(other => other.Line != grant.Line));
            if (missing.Count == 0)
            {
                continue;
            }

            if (rule.Keys.Count > 0 || await rows.GetAsync(AccessRows.TrustPrefix + application.Name, ReadOptions.Linearizable, cancellation) is not null)
            {
                var options = string.Join(' ', missing.Select(grant => $"--{grant.Line.Replace("*", "'*'", StringComparison.Ordinal)}"));
                throw new OperatorException($"The principal '{application.Name}' has credentials or a trust rule, so the operator does not "
                    + $"widen it. If they may have these rights, run: qs access grant {application.Name} {options}");
            }

            var wanted = Encoding.ASCII.GetBytes((rule with { Grants = [.. rule.Grants, .. missing] }).ToString());
            var result = await rows.PutAsync(key, wanted, new() { IfAbsent = row is null, IfRevision = row?.Revision }, cancellation);
            if (result.Status == CommitStatus.ConditionFailed)
            {
                throw new OperatorException($"waiting for the rights of '{application.Name}'");
            }
        }
    }
}
