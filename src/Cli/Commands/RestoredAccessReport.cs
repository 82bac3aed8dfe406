using System.CommandLine;
using System.Text.Json;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>What <c>qs restore</c> says about access: the revocations that it keeps, and the principals that it brings back.</summary>
internal static class RestoredAccessReport
{
    public static Option<bool> IgnoreOption() => new("--ignore-revocations")
    {
        Description = "Restore access rights as they were, also keys, rights and certificates that were revoked later",
    };

    public static void Write(Utf8JsonWriter json, RestoredAccess access)
    {
        json.WriteStartArray("keptRevocations");
        foreach (var change in access.Kept)
        {
            json.WriteStringValue(change.Key);
        }

        json.WriteEndArray();
        json.WriteStartArray("principals");
        foreach (var (name, keys, secrets) in Principals(access))
        {
            json.WriteStartObject();
            json.WriteString("name", name);
            json.WriteStartArray("keys");
            keys.ForEach(key => json.WriteStringValue(key));
            json.WriteEndArray();
            json.WriteStartArray("secrets");
            secrets.ForEach(secret => json.WriteStringValue(secret));
            json.WriteEndArray();
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteNumber("revocationsKnownUntil", access.KnownUntil!.Position.Revision.Value);
    }

    /// <summary>The problems, and without <c>--json</c> the lists.</summary>
    public static void Write(Invocation run, RestoredAccess access)
    {
        access.Problems.ForEach(problem => run.Errors.WriteLine($"qs: later revocations may be missing. Cannot use {problem}"));
        if (!access.IsCopy && access.LockedOut.Count > 0)
        {
            run.Warn($"the restored hub will refuse the newest credentials of: {string.Join(", ", access.LockedOut)}. They were made after "
                + "the restored revision. When the hub runs, give each application that you trust new credentials, "
                + "with 'qs access key NAME' or, if its principal is missing, with 'qs access add'. "
                + "Until then it cannot write, and gets no changes.");
        }

        if (run.Json || access.Rows.Count + access.Kept.Count == 0)
        {
            return;
        }

        foreach (var (key, value) in access.Kept.Where(change => !SignOutRows.Has(change.Key) && !JoinRows.Has(change.Key)))
        {
            if (key == CertificateRow.Key || (value is not null && key == AccessRows.PrincipalPrefix + CertificateRow.Regions && access.Kept.Any(other => other.Key == CertificateRow.Key)))
            {
                run.WriteLine(key == CertificateRow.Key ? $"kept the later mode of certificates: {value}" : $"kept {key}, which that mode needs");
                continue;
            }

            run.WriteLine($"kept a later revocation: {key} {(value is null ? "is removed" : RevocationRows.KeyIdOf(key) is null ? "has fewer keys or rights" : $"({value}) is revoked")}");
        }

        foreach (var (name, keys, secrets) in Principals(access))
        {
            var withKeys = keys.Count == 0 ? "without a key" : $"with keys {string.Join(", ", keys)}";
            run.WriteLine($"The restore includes principal {name}, {withKeys}{(secrets.Count == 0 ? "" : $"; with secrets {string.Join(", ", secrets)}")}");
        }

        foreach (var (key, rules) in access.Rows.Where(row => row.Key.StartsWith(AccessRows.TrustPrefix, StringComparison.Ordinal)))
        {
            run.WriteLine($"The restore includes {key}, which accepts tokens of: {rules.TrimEnd().Replace("\n", "; ", StringComparison.Ordinal)}");
        }

        var until = access.KnownUntil!;
        run.WriteLine(
            $"Revocations after revision {until.Position.Revision} ({access.Corrections.ToDate(until.LogTime):u}) are not restored: "
            + "repeat them, also those of certificates.");
    }

    private static IEnumerable<(string Name, List<string> Keys, List<string> Secrets)> Principals(RestoredAccess access) =>
        access.Rows.Keys.Where(key => key.StartsWith(AccessPolicy.PrincipalPrefix, StringComparison.Ordinal)).Order(StringComparer.Ordinal)
            .Select(key => (Name: key[AccessPolicy.PrincipalPrefix.Length..], Keys: KeptRevocations.RuleOf(access.Rows, key)?.Keys ?? []))
            .Select(principal => (principal.Name, PrincipalKeys.KeyIds(principal.Keys), PrincipalKeys.SecretIds(principal.Keys)));
}
