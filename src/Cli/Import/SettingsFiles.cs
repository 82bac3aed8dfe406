using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>What an import knows beside the text of its file.</summary>
/// <param name="Into">What will be put before each key.</param>
/// <param name="Prefix">Only keys with it are imported. It is compared before <paramref name="Into"/> is added.</param>
internal sealed record ImportContext(string Into = "", string FileName = "", string Prefix = "")
{
    /// <summary>Lines of NDJSON before this one need not be parsed.</summary>
    public long FirstLine { get; init; }

    public CsvColumns Columns { get; init; } = new();

    /// <summary>Tells the user at once why the rows of a pipe have to wait.</summary>
    public Action<string>? Warn { get; init; }

    /// <summary>Whether a selected key would be skipped under another name, and so be lost with <c>--delete-missing</c>.</summary>
    public bool Loses(string key, string renamed) =>
        key.StartsWith(Prefix, StringComparison.Ordinal) && !renamed.StartsWith(Prefix, StringComparison.Ordinal);
}

/// <summary>
/// Reads the formats of settings and flags; their records are numbered by line. Such a file is parsed before its first key
/// is written: half of a configuration is worse than none. Throws <see cref="FormatException"/> if it cannot be.
/// </summary>
internal static class SettingsFiles
{
    /// <summary>How much of a KVSet is kept in memory.</summary>
    private const int MaxKvSetBytes = 256 << 20;

    public static bool Reads(ImportFormat? format) =>
        format is ImportFormat.AppSettings or ImportFormat.Env or ImportFormat.KvSet || AreFlags(format);

    public static bool AreFlags(ImportFormat? format) =>
        format is ImportFormat.Flags or ImportFormat.KvSetFlags or ImportFormat.Flagd or ImportFormat.Unleash;

    public static async IAsyncEnumerable<ReadRecord> ReadAsync(
        Stream text, ImportFormat format, ImportContext context, [EnumeratorCancellation] CancellationToken cancellation)
    {
        IEnumerable<ReadRecord> records;
        try
        {
            records = format switch
            {
                ImportFormat.AppSettings => AppSettings(AppSettingsFile.Parse(await TextAsync(text, format, cancellation)), context),
                ImportFormat.Env => Env(EnvFile.Parse(await TextAsync(text, format, cancellation)), context),
                ImportFormat.Flags => FlagsFile.Parse(await TextAsync(text, format, cancellation))
                    .Select(flag => ImportedFlag.Of(flag.Line, context.Into, flag.Key, flag.Key, flag.Value, flag.Warnings)),
                ImportFormat.Flagd => FlagdFile.Read(await TextAsync(text, format, cancellation), context),
                ImportFormat.Unleash => UnleashFile.Read(await TextAsync(text, format, cancellation), context),
                _ => await KvSetAsync(text, format == ImportFormat.KvSetFlags, context, cancellation),
            };
        }
        catch (JsonException e)
        {
            throw new FormatException($"it is {TextFile.Describe(e)}", e);
        }

        foreach (var record in records)
        {
            yield return record;
        }
    }

    private static async Task<string> TextAsync(Stream text, ImportFormat format, CancellationToken cancellation)
    {
        using var all = new MemoryStream();
        var buffer = new byte[64 * 1024];
        for (int read; (read = await text.ReadAsync(buffer, cancellation)) > 0;)
        {
            if (all.Length + read > TextFile.MaxBytes)
            {
                throw new FormatException($"it is longer than {TextFile.MaxBytes >> 20} MiB.");
            }

            all.Write(buffer, 0, read);
        }

        return TextFile.Decode(all.ToArray(), isStrict: true, keepsBlanks: format == ImportFormat.Env);
    }

    private static IEnumerable<ReadRecord> AppSettings(List<ParsedKey> keys, ImportContext context)
    {
        var isOfEnvironment = context.FileName.ToUpperInvariant().Split('.') is ["APPSETTINGS", _, "JSON", ..];
        var firstFlag = keys.Find(key => FlagsFile.IsInSection(key.Key));
        foreach (var key in keys)
        {
            var warnings = new List<string>();
            if (isOfEnvironment && key.Key.EndsWith(AppSettingsFile.JsonSuffix, StringComparison.Ordinal) && key.Value.StartsWith('['))
            {
                warnings.Add("an array replaces that of an earlier prefix whole. .NET merged it with that of appsettings.json by index");
            }

            if (ReferenceEquals(key, firstFlag))
            {
                warnings.Add("feature flags are imported as settings. For qs flag, the dashboard and OpenFeature, "
                    + "import them into another keyspace with --format flags");
            }

            yield return RecordReader.Of(key.Line, key.Key, key.Value, warnings);
        }
    }

    private static IEnumerable<ReadRecord> Env(List<ParsedKey> variables, ImportContext context) =>
        EnvSettings.KeysOf(variables).Select(key =>
        {
            if (key.Members.FirstOrDefault(member => context.Loses(member.Key, key.Key)) is { } lost)
            {
                return new ReadRecord(
                    lost.Line, null,
                    $"'{lost.Key}' would be read as JSON, and its section '{key.Key}' is outside of --prefix; use a shorter prefix");
            }

            if (key.Members.Prepend(key).FirstOrDefault(one => one.Warnings.Contains(EnvDifferences.Variable)) is { } expanded)
            {
                const string Problem = "it has a $ that Docker Compose and shells expand. If it is a variable, write its value. "
                    + "If it is text, put the value in single quotes";
                return new ReadRecord(expanded.Line, null, Problem) { Key = Encoding.UTF8.GetBytes(key.Key) };
            }

            var record = RecordReader.Of(key.Line, key.Key, key.Value, key.Warnings);
            var moved =
                from member in key.Members
                from text in member.Warnings.Prepend($"a setting is kept as a member of the key '{key.Key}', "
                    + "because its name ends in '.json' and its value is not a JSON document")
                select new ImportWarning(member.Line, text);
            return record with { Warnings = [.. record.Warnings, .. moved] };
        });

    /// <summary>Settings and flags are imported apart, because they belong in different keyspaces.</summary>
    private static async Task<IEnumerable<ReadRecord>> KvSetAsync(
        Stream text, bool wantsFlags, ImportContext context, CancellationToken cancellation)
    {
        var (items, others, bytes) = (new List<KvSetItem>(), new List<ReadRecord>(), 0L);
        await foreach (var (row, problem) in RecordReader.RowsAsync(text, "items", needsArray: true, cancellation))
        {
            // With what an item costs beside its text.
            if ((bytes += row.Bytes.Length + 64) > MaxKvSetBytes)
            {
                throw new FormatException($"it is longer than {MaxKvSetBytes >> 20} MiB. Export a part of the keys at a time.");
            }

            KvSetItem? item = null;
            var read = problem is not null ? new(row.Line, null, problem) : RecordReader.Try(row.Line, row, json =>
            {
                item = KvSetItem.Of(json, row.Line);
                return null;
            });
            if (item?.IsFlag == wantsFlags)
            {
                items.Add(item);
            }
            else
            {
                others.Add(read);
            }
        }

        return others.Concat(wantsFlags ? KvSetFlags.Read(items, context) : KvSetSettings.Read(items, context));
    }
}
