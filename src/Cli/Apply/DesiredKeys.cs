using System.Text;
using System.Text.Json;
using Quicksilver.Cli.Commands;
using Quicksilver.Cli.Import;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>How files are read.</summary>
/// <param name="Format">Of a single file; null for one record per line.</param>
/// <param name="Into">Put before each key.</param>
/// <param name="IsRaw">The files of a directory keep their bytes.</param>
/// <param name="AreFlags">Each value must be a valid feature flag.</param>
internal sealed record InputOptions(ImportFormat? Format = null, string Into = "", bool IsRaw = false, bool AreFlags = false);

/// <summary>The keys and values that files ask for, and all that is wrong with them. With any problem, the keys must not be used.</summary>
internal sealed class DesiredKeys(InputOptions options)
{
    /// <summary>Reading stops after so many problems; further warnings are dropped.</summary>
    private const int MaxMessages = 20;

    private readonly byte[] _into = Encoding.UTF8.GetBytes(options.Into);

    /// <summary>The keys of the files that are not named by their path, by that path with the prefix.</summary>
    private readonly Dictionary<Key, Key> _byPath = [];

    public InputKind Kind { get; private set; } = InputKind.Bytes;

    /// <summary>The keys that are not the path of their file.</summary>
    public HashSet<Key> Renamed { get; } = [];

    public Dictionary<Key, byte[]> Values { get; } = [];

    /// <summary>Each starts with its file.</summary>
    public List<string> Problems { get; } = [];

    public List<string> Warnings { get; } = [];

    public async Task ReadAsync(InputFiles input, CancellationToken cancellation)
    {
        Kind = InputKind.Of(options, input.IsDirectory);
        foreach (var file in input.Files.TakeWhile(_ => Problems.Count < MaxMessages))
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                if (input.IsDirectory)
                {
                    AddFile(file);
                }
                else
                {
                    await AddRecordsAsync(file, cancellation);
                }
            }
            catch (JsonException e)
            {
                Problems.Add($"{file.Path}: {TextFile.Describe(e)}");
            }
            catch (Exception e) when (e is FormatException or InvalidDataException or DecoderFallbackException)
            {
                Problems.Add($"{file.Path}: {KnownTexts.WithoutImportAdvice(e.Message)}");
            }
        }

        input.ThrowIfChanged();
    }

    /// <summary>Whether a file is this key, or was it in version 0.3.</summary>
    public bool Names(Key key) => Values.ContainsKey(key) || _byPath.ContainsKey(key);

    /// <summary>Version 0.3 named every key by its path. Such a key keeps its name, for which applications may ask. Returns them.</summary>
    public List<Key> KeepStoredNames(StoredKeys stored)
    {
        var kept = new List<Key>();
        foreach (var (path, key) in _byPath.Where(pair => stored.Entries.ContainsKey(pair.Key) && !Values.ContainsKey(pair.Key)))
        {
            if (!stored.Entries.TryGetValue(key, out var entry) || ApplyMark.Read(entry.Metadata.Span) is not { IsRenamed: true })
            {
                Values.Remove(key, out var value);
                Values.Add(path, value!);
                kept.Add(path);
            }
        }

        return kept;
    }

    private void AddFile(InputFile file)
    {
        if (file.LengthBytes > Limits.MaxLargeValueBytes)
        {
            throw new FormatException($"it has {file.LengthBytes} bytes; the limit of a value is {Limits.MaxLargeValueBytes}.");
        }

        var content = InputFiles.Read(file);
        if (Kind.NameOf(file.Name, content) is not { } keyName)
        {
            return;
        }

        var value = CheckedOutText.ValueOf(content, options.IsRaw);
        if (!options.IsRaw && InputKind.IsJson(file.Name))
        {
            JsonDocument.Parse(value, TextFile.JsonOptions).Dispose();
        }

        var name = Path.GetFileName(file.Name.AsSpan());
        if (!options.IsRaw && (name is [.., '~'] or ['#', .., '#'] or "Thumbs.db" or "desktop.ini"
            || Path.GetExtension(name) is ".orig" or ".rej" or ".bak"))
        {
            throw new FormatException("it looks like a file that a tool left behind. Delete it, or add --raw to store all files as they are.");
        }

        if (options is { IsRaw: false, AreFlags: false } && InputKind.IsFlagFile(file.Name, value))
        {
            throw new FormatException(
                "it is a feature flag, which applications would not find under a key that ends in .json. "
                + "Add --flags, or add --raw to store all files as they are.");
        }

        var record = ImportRecord.Of([.. _into, .. Encoding.UTF8.GetBytes(file.Name)], value);
        if (keyName != file.Name)
        {
            // The file with the shorter name was read before this one.
            var key = Key.From(options.Into + keyName);
            if (Names(key))
            {
                throw new FormatException($"another file is the flag '{key}' too. Remove one of them.");
            }

            _byPath.Add(record.Key, key);
            Renamed.Add(key);
            record = record with { Key = key };
        }

        Add(record, () => file.Path);
    }

    private async Task AddRecordsAsync(InputFile file, CancellationToken cancellation)
    {
        using var text = await DecodeAsync(file, cancellation);
        CheckedOutText.ThrowIfNotContent(text.GetBuffer().AsSpan(0, (int)text.Length));
        await using var head = new HeadStream(text);
        if (options.Format is null && await FileShape.DocumentAsync(head, cancellation) is var (format, name))
        {
            throw new FormatException($"it is {name}, not one record per line. Add --format {format.ToString().ToLowerInvariant()}");
        }

        var unit = RecordReader.UnitOf(options.Format);
        var context = new ImportContext(options.Into, file.Name);
        await foreach (var next in RecordReader.ReadAsync(head, options.Format ?? ImportFormat.Ndjson, context, cancellation))
        {
            var read = RecordReader.Below(_into, next);
            string Place() => $"{file.Path}: {unit} {read.Number}";
            if ((read.Problem ?? ProblemOf(read.Record)) is { } problem)
            {
                Problems.Add($"{Place()}: {problem.TrimEnd('.')}.");
            }
            else if (read.Record is { } record)
            {
                Add(record, Place);
            }

            foreach (var warning in read.Warnings)
            {
                Warn($"{file.Path}: {unit} {warning.Number}: {warning.Text}.");
            }

            if (Problems.Count >= MaxMessages)
            {
                return;
            }
        }
    }

    /// <summary>All of the file as UTF-8.</summary>
    private static async Task<MemoryStream> DecodeAsync(InputFile file, CancellationToken cancellation)
    {
        using var bytes = new MemoryStream(InputFiles.Read(file));
        await using var decoded = await TextInput.OpenAsync(bytes, cancellation);
        var text = new MemoryStream((int)file.LengthBytes);
        var buffer = new byte[64 * 1024];
        for (int read; (read = await decoded.ReadAsync(buffer, cancellation)) > 0;)
        {
            if (text.Length + read > InputFiles.MaxBytes)
            {
                throw new FormatException($"it has more than {InputFiles.MaxBytes >> 20} MiB. Apply one prefix at a time.");
            }

            text.Write(buffer, 0, read);
        }

        text.Position = 0;
        return text;
    }

    private string? ProblemOf(ImportRecord? record) => record switch
    {
        null => null,
        { IsExcerpt: true } => "it is output of 'qs scan' or 'qs watch', which may lack keys. Keep only key and value",
        { Metadata.Length: > 0 } when ApplyMark.Read(record.Metadata) is null =>
            "it has metadata, but the metadata of an applied key is its owner's mark. Remove it",
        { Expires: not null } => "it has an expiry, but an applied key stays until it leaves the file. Remove the expiry",
        _ when Values.ContainsKey(record.Key) => $"the key '{record.Key}' is in the file twice. Remove one",
        _ when Values.Count == InputFiles.MaxKeys => $"the file has more than {InputFiles.MaxKeys} keys. Apply one prefix at a time",
        _ => null,
    };

    private void Add(ImportRecord record, Func<string> place)
    {
        Values.Add(record.Key, record.Value);
        if (!options.AreFlags && !SettingsFiles.AreFlags(options.Format))
        {
            return;
        }

        var name = record.Key.ToString();
        var flag = record.Value.Length > Limits.MaxValueBytes
            ? Flag.Invalid(name, $"it has more than {Limits.MaxValueBytes} bytes")
            : Flag.Read(name, TextFile.TextOf(record.Value));
        if ((flag.Fault?.WithoutValues ?? flag.Problem) is { } problem)
        {
            Problems.Add($"{place()}: the {flag.Kind} '{name}' is invalid: {problem}.");
            return;
        }

        // Without its conditions, a flag is on for everybody.
        if (FlagWarnings.FindLostField(flag.Document!) is { } lost)
        {
            Problems.Add($"{place()}: flag '{name}': {lost}.");
            return;
        }

        // The readers of these formats have warned already.
        if (!SettingsFiles.AreFlags(options.Format))
        {
            if (flag.Document?.Json["id"]?.ToString() is { } id && !name.EndsWith(id, StringComparison.OrdinalIgnoreCase))
            {
                Warn($"{place()}: the flag is named '{name}', and applications do not find it by its id '{id}'. Make both the same.");
            }

            foreach (var warning in flag.Warnings)
            {
                Warn($"{place()}: flag '{name}': {warning}");
            }
        }
    }

    private void Warn(string warning)
    {
        if (Warnings.Count <= MaxMessages)
        {
            Warnings.Add(Warnings.Count < MaxMessages ? warning : "more warnings are not shown.");
        }
    }
}
