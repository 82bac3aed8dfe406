using System.Data;
using System.Data.Common;
using System.Text.RegularExpressions;
using Npgsql;

namespace Quicksilver.Hosting.Membership;

/// <summary>What the provider for PostgreSQL leaves to others: tables, queries, and time-outs that fit a membership table.</summary>
internal static partial class PostgreSqlMembership
{
    /// <summary>What PostgreSQL locks while the tables are made: any number, the same for all nodes.</summary>
    private const long SchemaLock = 0x517c_5117;

    /// <summary>Every query of <c>infra/postgresql/membership.sql</c> names one of its tables.</summary>
    private const string Ours = "quicksilver_";

    /// <summary>The provider does without it: one statement for each row instead of one for all.</summary>
    private const string Optional = "CleanupDefunctSiloEntryKey";

    private static readonly int AnswerSeconds = (int)MembershipStores.AnswerLimit.TotalSeconds;

    /// <summary>With what a membership table needs and the setting does not say.</summary>
    public static string ConnectionString(string text)
    {
        var builder = new NpgsqlConnectionStringBuilder(text);

        // The driver's builder knows every key, given or not.
        var given = new DbConnectionStringBuilder { ConnectionString = builder.ConnectionString };
        if (!given.ContainsKey("Timeout"))
        {
            builder.Timeout = AnswerSeconds;
        }

        if (!given.ContainsKey("Command Timeout"))
        {
            builder.CommandTimeout = AnswerSeconds;
        }

        // It is tried first otherwise, and where its library is missing, the driver writes an error of its own to standard error.
        if (!given.ContainsKey("GSS Encryption Mode"))
        {
            builder.GssEncryptionMode = GssEncryptionMode.Disable;
        }

        return builder.ConnectionString;
    }

    /// <summary>The setting without its secrets. Throws what the driver throws where it is wrong.</summary>
    public static string Describe(string text)
    {
        // Only the connection checks all of it.
        using var connection = new NpgsqlConnection(ConnectionString(text));
        var given = new NpgsqlConnectionStringBuilder(text);
        return $"Host={given.Host};Port={given.Port};Database={given.Database ?? given.Username};Username={given.Username}";
    }

    /// <summary>Whether others cannot listen, or take the place of the server.</summary>
    public static bool IsProtected(string text) =>
        new NpgsqlConnectionStringBuilder(text) is var given && (given.SslMode is SslMode.VerifyCA or SslMode.VerifyFull || (given.Host ?? "").Split(',').All(IsLocal));

    private static bool NamesSeveral(string text) => new NpgsqlConnectionStringBuilder(text).Host?.Contains(',', StringComparison.Ordinal) == true;

    private static bool IsLocal(string host) =>
        MembershipStores.IsLocal(host.StartsWith('[') ? host[1..host.IndexOf(']', StringComparison.Ordinal)] : host.Count(c => c == ':') == 1 ? host[..host.IndexOf(':', StringComparison.Ordinal)] : host);

    /// <summary>Whether a server is there and will do it soon. The driver does not count one that shuts down, as a standby does that is restarted.</summary>
    public static bool IsTransient(PostgresException e) =>
        e.IsTransient || e.SqlState is PostgresErrorCodes.AdminShutdown or PostgresErrorCodes.CrashShutdown;

    /// <summary>
    /// Makes or updates tables and queries. Throws what the driver throws, <see cref="ReadOnlyException"/> or <see cref="NotSupportedException"/> where the
    /// database cannot be used.
    /// </summary>
    public static async Task PrepareAsync(string text, CancellationToken stop)
    {
        await using var connection = new NpgsqlConnection(ConnectionString(text));
        try
        {
            await connection.OpenAsync(stop);
        }
        catch (NpgsqlException e) when (e is not PostgresException && e.InnerException is null && NamesSeveral(text))
        {
            // All answer, and none is what Target Session Attributes asks for. What one of them refuses has an inner exception. Sessions keep the default here too.
            NpgsqlConnection.ClearPool(connection);
            throw new ReadOnlyException("none of the servers is of the kind that Target Session Attributes names", e);
        }

        await using (var isReadOnly = new NpgsqlCommand("SHOW transaction_read_only", connection))
        {
            if ("on".Equals(await isReadOnly.ExecuteScalarAsync(stop)))
            {
                // A session keeps the default that it began with.
                NpgsqlConnection.ClearPool(connection);
                throw new ReadOnlyException("the server only reads, as a standby does");
            }
        }

        var found = await ReadQueriesAsync(connection, stop);
        if (!NeedsSchema(found))
        {
            return;
        }

        try
        {
            // Nodes that start together: one makes the tables, the others wait.
            await using var transaction = await connection.BeginTransactionAsync(stop);
            await using var make = new NpgsqlCommand($"SELECT pg_advisory_xact_lock({SchemaLock});\n{Schema()}", connection, transaction);

            // The names that begin with an at-sign are part of texts, not parameters of this command.
            await make.ExecuteNonQueryAsync(stop);
            await transaction.CommitAsync(stop);
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.InsufficientPrivilege)
        {
            if (Queries(Schema()).Keys.Any(key => key != Optional && !found.ContainsKey(key)))
            {
                throw new NotSupportedException($"{e.MessageText}. Run infra/postgresql/membership.sql as a user who can create tables");
            }

            // An older script of ours, which does.
        }
    }

    /// <summary>
    /// Whether the script must run: queries are missing, or are ours and differ. Throws <see cref="NotSupportedException"/> where another application
    /// has queries of the same names and not all that are needed: one set cannot complete the other.
    /// </summary>
    public static bool NeedsSchema(IReadOnlyDictionary<string, string> found)
    {
        var wanted = Queries(Schema());
        if (!wanted.Keys.Any(key => found.TryGetValue(key, out var text) && !text.Contains(Ours, StringComparison.Ordinal)))
        {
            return wanted.Any(query => !found.TryGetValue(query.Key, out var text) || text != query.Value);
        }

        var missing = wanted.Keys.Where(key => key != Optional && !found.ContainsKey(key)).ToList();
        return missing.Count == 0
            ? false
            : throw new NotSupportedException(
                $"another Orleans application has its membership queries there, without {string.Join(", ", missing)}. Use a database of its own, or a schema: 'Search Path=NAME'");
    }

    private static async Task<Dictionary<string, string>> ReadQueriesAsync(NpgsqlConnection connection, CancellationToken stop)
    {
        var queries = new Dictionary<string, string>();
        await using (var exists = new NpgsqlCommand("SELECT to_regclass('OrleansQuery') IS NOT NULL", connection))
        {
            if (!true.Equals(await exists.ExecuteScalarAsync(stop)))
            {
                return queries;
            }
        }

        await using var read = new NpgsqlCommand("SELECT QueryKey, QueryText FROM OrleansQuery", connection);
        await using var rows = await read.ExecuteReaderAsync(stop);
        while (await rows.ReadAsync(stop))
        {
            queries[rows.GetString(0)] = rows.GetString(1);
        }

        return queries;
    }

    internal static string Schema()
    {
        using var stream = typeof(PostgreSqlMembership).Assembly.GetManifestResourceStream("postgresql.sql")!;
        using var reader = new StreamReader(stream);
        return reader.ReadToEnd();
    }

    /// <summary>The queries that the script stores, by their keys.</summary>
    internal static Dictionary<string, string> Queries(string schema) =>
        Query().Matches(schema).ToDictionary(query => query.Groups[1].Value, query => query.Groups[2].Value);

    [GeneratedRegex(@"^\('(\w+)', '([^']*)'\)", RegexOptions.Multiline)]
    private static partial Regex Query();
}
