using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>What somebody may do. Its name in lower case stands in the rows of the policies.</summary>
internal enum AccessRight
{
    Unspecified = 0,

    /// <summary>Read and watch keys.</summary>
    Read = 1,

    /// <summary>Put and delete keys.</summary>
    Write = 2,

    /// <summary>Create, change and delete keyspaces.</summary>
    Manage = 3,

    /// <summary>See the state of nodes, and the names of all keyspaces.</summary>
    Operate = 4,

    /// <summary>Read and change the policies.</summary>
    Access = 5,

    /// <summary>Evaluate flags, without reading their definitions.</summary>
    Evaluate = 6,

    /// <summary>See and change the cluster: hub members, replication, nodes and shards.</summary>
    Maintain = 7,

    /// <summary>See who changed which key, in all keyspaces.</summary>
    Audit = 8,

    /// <summary>Take a backup, which has all data.</summary>
    Backup = 9,

    /// <summary>Of a region: pass on the status reports and the roster of the regions that replicate from it.</summary>
    Upstream = 10,
}

/// <summary>A right for some keyspaces and keys.</summary>
/// <param name="Pattern">Name of the keyspaces, where <c>*</c> stands for any characters; empty for a right that is about none.</param>
/// <param name="Prefix">Of the keys; empty for all.</param>
internal sealed record AccessGrant(AccessRight Right, string Pattern, ReadOnlyMemory<byte> Prefix)
{
    public bool IsFor(string keyspace) => Subscription.Matches(Pattern, keyspace);

    /// <summary>The role as which a row has this right; null if it has a line of its own.</summary>
    public string? Role =>
        Right is AccessRight.Maintain or AccessRight.Audit or AccessRight.Backup or AccessRight.Upstream ? AccessRows.RightRolePrefix + Line : null;

    /// <summary>For people: <c>read flags/shop/</c>.</summary>
    public string Line => Pattern.Length > 0 ? $"{AccessRule.WordOf(Right)} {Scope}" : AccessRule.WordOf(Right);

    /// <summary>As a row has it, without the right: <c>flags/shop/</c>.</summary>
    public string Scope => Prefix.IsEmpty ? Pattern : $"{Pattern}/{Escape(Prefix.Span)}";

    /// <summary>Reads what <see cref="Scope"/> writes.</summary>
    public static bool TryParse(AccessRight right, string scope, [NotNullWhen(true)] out AccessGrant? grant)
    {
        grant = null;
        var slash = scope.IndexOf('/', StringComparison.Ordinal);
        var pattern = slash < 0 ? scope : scope[..slash];
        byte[]? prefix = slash < 0 ? [] : Unescape(scope.AsSpan(slash + 1));
        if (!Names.IsValid(pattern.Replace('*', 'a')) || prefix is not { Length: <= Limits.MaxKeyBytes } || (right == AccessRight.Manage && prefix.Length > 0))
        {
            return false;
        }

        grant = new(right, pattern, prefix);
        return true;
    }

    /// <summary>What both lists permit. Of two patterns that only overlap, nothing is left.</summary>
    public static List<AccessGrant> Intersect(List<AccessGrant> had, List<AccessGrant> has)
    {
        var kept = had.FindAll(grant => has.Exists(other => other.Covers(grant)));
        var smaller = has.Where(grant => had.Exists(other => other.Covers(grant)) && !kept.Exists(other => other.Covers(grant)));
        return [.. kept, .. smaller.DistinctBy(grant => (grant.Right, grant.Scope))];
    }

    private bool Covers(AccessGrant narrow) =>
        (Right == narrow.Right
            || (Right, narrow.Right) is (AccessRight.Read, AccessRight.Evaluate) or (AccessRight.Maintain, AccessRight.Operate))
        && Subscription.Matches(Pattern, narrow.Pattern) && narrow.Prefix.Span.StartsWith(Prefix.Span);

    internal static string Escape(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder();
        foreach (var letter in bytes)
        {
            _ = letter is > (byte)' ' and <= (byte)'~' and not (byte)'%' ? text.Append((char)letter) : text.Append('%').Append(letter.ToString("X2", CultureInfo.InvariantCulture));
        }

        return text.ToString();
    }

    /// <summary>Null where an escape is none, or a letter needs one.</summary>
    internal static byte[]? Unescape(ReadOnlySpan<char> text)
    {
        var bytes = new List<byte>();
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] != '%')
            {
                if (text[i] is <= ' ' or > '~')
                {
                    return null;
                }

                bytes.Add((byte)text[i]);
            }
            else if (i + 2 < text.Length && byte.TryParse(text.Slice(i + 1, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var letter))
            {
                bytes.Add(letter);
                i += 2;
            }
            else
            {
                return null;
            }
        }

        return [.. bytes];
    }
}

/// <summary>
/// The row of a principal or a role: lines of a word and a value. Read at apply, on every hub member, so its form belongs to the feature level and not to
/// a build: a line that is unknown is refused.
/// </summary>
internal sealed record AccessRule
{
    /// <summary>Longest row, bytes.</summary>
    public const int MaxBytes = 16 * 1024;

    /// <summary>Most lines of a row.</summary>
    public const int MaxLines = 200;

    /// <summary>Requests of one principal at a time.</summary>
    public const int DefaultMaxCalls = 1_024;

    /// <summary>
    /// Watches of one principal beside its requests: all instances of an application share a principal. Fewer than can wait
    /// at a node, so that one principal does not fill that queue.
    /// </summary>
    public const int DefaultMaxWatches = 8_192;

    /// <summary>Public keys that prove who somebody is: P-256, SubjectPublicKeyInfo in base64. Also the hashes of static secrets.</summary>
    public IReadOnlyList<string> Keys { get; init; } = [];

    public IReadOnlyList<AccessGrant> Grants { get; init; } = [];

    /// <summary>Names of roles whose grants count as well.</summary>
    public IReadOnlyList<string> Roles { get; init; } = [];

    /// <summary>From this log time on the principal has no rights; none for never.</summary>
    public LogTime Expires { get; init; }

    /// <summary>Most requests of the principal that a node answers at a time; null for the default.</summary>
    public int? MaxCalls { get; init; }

    /// <summary>Most writes of the principal that a node takes each second; null for no limit.</summary>
    public int? MaxWrites { get; init; }

    /// <summary>A region that has not heard from the hub for longer does not answer the principal: its rights may be gone. Null for no limit.</summary>
    public TimeSpan? Fresh { get; init; }

    /// <summary>Reads a row. False with the reason where it is none.</summary>
    public static bool TryParse(ReadOnlySpan<byte> row, [NotNullWhen(true)] out AccessRule? rule, [NotNullWhen(false)] out string? problem)
    {
        (rule, problem) = (null, null);
        if (row.Length > MaxBytes || row.Count((byte)'\n') > MaxLines)
        {
            problem = $"a policy has at most {MaxLines} lines and {MaxBytes} bytes";
            return false;
        }

        var (keys, grants, roles, expires) = (new List<string>(), new List<AccessGrant>(), new List<string>(), LogTime.None);
        int? maxCalls = null, maxWrites = null;
        TimeSpan? fresh = null;
        foreach (var line in Encoding.Latin1.GetString(row).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var space = line.IndexOf(' ', StringComparison.Ordinal);
            var (word, value) = space < 0 ? (line, "") : (line[..space], line[(space + 1)..]);
            switch (word)
            {
                case "key" when value.Length is > 0 and < 1_000:
                    keys.Add(value);
                    continue;
                case "role" when GrantOfRole(value) is { } stored:
                    grants.Add(stored);
                    continue;
                case "role" when Names.IsValid(value):
                    roles.Add(value);
                    continue;
                case "expires" when long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var at):
                    expires = new(at);
                    continue;
                case "calls" when TryReadLimit(value, out var calls):
                    maxCalls = calls;
                    continue;
                case "writes" when TryReadLimit(value, out var writes):
                    maxWrites = writes;
                    continue;
                case "fresh" when TryReadLimit(value, out var milliseconds):
                    fresh = TimeSpan.FromMilliseconds(milliseconds);
                    continue;
                case "operate" when value.Length == 0:
                    grants.Add(new(AccessRight.Operate, "", default));
                    continue;
                case "access" when value.Length == 0:
                    grants.Add(new(AccessRight.Access, "", default));
                    continue;
            }

            var right = word switch
            {
                "read" => AccessRight.Read,
                "write" => AccessRight.Write,
                "manage" => AccessRight.Manage,
                "evaluate" => AccessRight.Evaluate,
                _ => AccessRight.Unspecified,
            };
            if (right == AccessRight.Unspecified || !AccessGrant.TryParse(right, value, out var grant))
            {
                problem = $"'{Names.Shown(line)}' is not a line of a policy";
                return false;
            }

            grants.Add(grant);
        }

        rule = new() { Keys = keys, Grants = grants, Roles = roles, Expires = expires, MaxCalls = maxCalls, MaxWrites = maxWrites, Fresh = fresh };
        return true;
    }

    private static AccessGrant? GrantOfRole(string role) => role switch
    {
        AccessRows.RightRolePrefix + "maintain" => new(AccessRight.Maintain, "", default),
        AccessRows.RightRolePrefix + "audit" => new(AccessRight.Audit, "", default),
        AccessRows.RightRolePrefix + "backup" => new(AccessRight.Backup, "", default),
        AccessRows.RightRolePrefix + "upstream" => new(AccessRight.Upstream, "", default),
        _ => null,
    };

    private static bool TryReadLimit(string text, out int limit) => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out limit) && limit > 0;

    /// <summary>This rule with only the keys that a later one has too, and with the earlier expiry of the two.</summary>
    public AccessRule WithKeysAndExpiryOf(AccessRule later) => this with
    {
        Keys = [.. Keys.Where(later.Keys.Contains)],
        Expires = later.Expires != LogTime.None && (Expires == LogTime.None || later.Expires < Expires) ? later.Expires : Expires,
    };

    /// <summary>The row.</summary>
    public override string ToString() => Write(grant => grant.Role is { } role ? $"role {role}" : grant.Line);

    /// <summary>The lines of the row for people, with each right under its own name.</summary>
    public string[] Describe() => Write(grant => grant.Line).Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private string Write(Func<AccessGrant, string> lineOf)
    {
        var text = new StringBuilder();
        foreach (var key in Keys)
        {
            text.Append("key ").Append(key).Append('\n');
        }

        foreach (var role in Roles)
        {
            text.Append("role ").Append(role).Append('\n');
        }

        foreach (var grant in Grants)
        {
            text.Append(lineOf(grant)).Append('\n');
        }

        void AppendLimit(string word, long? limit) => text.Append(limit is null ? "" : string.Create(CultureInfo.InvariantCulture, $"{word} {limit}\n"));
        AppendLimit("expires", Expires == LogTime.None ? null : Expires.Value);
        AppendLimit("calls", MaxCalls);
        AppendLimit("writes", MaxWrites);
        AppendLimit("fresh", (long?)Fresh?.TotalMilliseconds);
        return text.ToString();
    }

    public static string WordOf(AccessRight right) => right switch
    {
        AccessRight.Read => "read",
        AccessRight.Write => "write",
        AccessRight.Manage => "manage",
        AccessRight.Operate => "operate",
        AccessRight.Evaluate => "evaluate",
        AccessRight.Maintain => "maintain",
        AccessRight.Audit => "audit",
        AccessRight.Backup => "backup",
        AccessRight.Upstream => "upstream",
        _ => "access",
    };
}
