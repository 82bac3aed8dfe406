using System.Text;

namespace Quicksilver.Model;

/// <summary>A change of a row of <see cref="AccessRows.Keyspace"/>. Key and value are bytes as Latin-1.</summary>
/// <param name="Value">Null deletes the row.</param>
internal sealed record PolicyChange(string Key, string? Value);

/// <summary>
/// What a restore to an earlier revision changes in the policies. Invariant: afterwards no one has a key or right that they lacked at the end of the
/// backup. Later additions are dropped with all other later writes: they may be the damage that is being undone.
/// </summary>
internal static class KeptRevocations
{
    /// <summary>The file with the changes, in the directory that <c>qs restore</c> prepares: a line for each, with its key and its value in base64.</summary>
    public const string FileName = "revocations";

    /// <param name="restored">Rows at the restored revision.</param>
    /// <param name="latest">Rows at the end of the backup.</param>
    public static List<PolicyChange> Between(IReadOnlyDictionary<string, string> restored, IReadOnlyDictionary<string, string> latest)
    {
        var changes = latest.Where(row => RevocationRows.KeyIdOf(row.Key) is not null && !restored.ContainsKey(row.Key)).Select(row => new PolicyChange(row.Key, row.Value)).ToList();
        foreach (var (key, value) in restored.Where(row => RevocationRows.KeyIdOf(row.Key) is null))
        {
            if (!latest.ContainsKey(key))
            {
                changes.Add(new(key, null));
            }
            else if (latest[key] != value && RuleOf(restored, key) is { } before && RuleOf(latest, key) is { } after
                && Narrow(before, after, restored, latest) is var narrowed && narrowed != before.ToString())
            {
                changes.Add(new(key, narrowed));
            }
        }

        return [.. changes.OrderBy(change => change.Key, StringComparer.Ordinal)];
    }

    /// <summary>Null if there is no such row, or it is not a policy.</summary>
    public static AccessRule? RuleOf(IReadOnlyDictionary<string, string> rows, string key) =>
        rows.TryGetValue(key, out var value) && AccessRule.TryParse(Encoding.Latin1.GetBytes(value), out var rule, out _) ? rule : null;

    private static string Narrow(AccessRule before, AccessRule after, IReadOnlyDictionary<string, string> restored, IReadOnlyDictionary<string, string> latest)
    {
        // Roles that it keeps are narrowed in their own rows. A right may have moved into a role, or out of one.
        var had = before.Grants.Concat(GrantsOf(before.Roles.Except(after.Roles), restored)).ToList();
        var has = after.Grants.Concat(GrantsOf(after.Roles, latest)).ToList();
        var kept = had.FindAll(grant => has.Exists(other => Covers(other, grant)));
        var smaller = has.Where(grant => had.Exists(other => Covers(other, grant)) && !kept.Exists(other => Covers(other, grant)));
        return (before with
        {
            Keys = [.. before.Keys.Where(after.Keys.Contains)], Roles = [.. before.Roles.Where(after.Roles.Contains)],
            Grants = [.. kept, .. smaller.DistinctBy(grant => (grant.Right, grant.Scope))],
            Expires = after.Expires != LogTime.None && (before.Expires == LogTime.None || after.Expires < before.Expires) ? after.Expires : before.Expires,
        }).ToString();
    }

    private static IEnumerable<AccessGrant> GrantsOf(IEnumerable<string> roles, IReadOnlyDictionary<string, string> rows) =>
        roles.SelectMany(role => RuleOf(rows, AccessRows.RolePrefix + role)?.Grants ?? []);

    private static bool Covers(AccessGrant wide, AccessGrant narrow) =>
        wide.Right == narrow.Right && Subscription.Matches(wide.Pattern, narrow.Pattern) && narrow.Prefix.Span.StartsWith(wide.Prefix.Span);

    /// <summary>Replaces the file in a directory. Its content is durable on return.</summary>
    public static void Write(string directory, IReadOnlyList<PolicyChange> changes)
    {
        var path = Path.Combine(directory, FileName);
        File.Delete(path);
        if (changes.Count > 0)
        {
            using var file = new FileStream(path, FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferSize: 0, FileOptions.WriteThrough);
            file.Write(Encoding.Latin1.GetBytes(string.Concat(changes.Select(
                change => change.Value is null ? $"{change.Key}\n" : $"{change.Key} {Convert.ToBase64String(Encoding.Latin1.GetBytes(change.Value))}\n"))));
        }
    }

    /// <summary>Empty if the directory has no such file. Throws <see cref="FormatException"/> and <see cref="IOException"/>.</summary>
    public static List<PolicyChange> Read(string directory) => Path.Combine(directory, FileName) is var path && File.Exists(path)
        ? [.. File.ReadLines(path, Encoding.Latin1).Select(line => line.Split(' ', 2))
            .Select(words => new PolicyChange(words[0], words.Length == 1 ? null : Encoding.Latin1.GetString(Convert.FromBase64String(words[1]))))]
        : [];
}
