using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quicksilver.Cli.Import;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>What the values of an input are to their readers: which key a file is, and which other bytes mean the same.</summary>
internal class InputKind
{
    private InputKind()
    {
    }

    public static InputKind Bytes { get; } = new();

    public static InputKind Of(InputOptions options, bool isDirectory) => options switch
    {
        _ when options.AreFlags || SettingsFiles.AreFlags(options.Format) => new FeatureFlags(options.IsRaw),
        { IsRaw: false } when isDirectory || SettingsFiles.Reads(options.Format) =>
            new Documents(areSettings: options.Format == ImportFormat.AppSettings),
        _ => Bytes,
    };

    public static bool IsJson(string name) => name.EndsWith(AppSettingsFile.JsonSuffix, StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether a file is NAME.json, and has a field that only the definition of a feature flag has.</summary>
    public static bool IsFlagFile(string file, byte[] content) =>
        IsJson(file) && content.Length <= Limits.MaxValueBytes && content.AsSpan().IndexOf("\"client_filters\""u8) >= 0
        && Flag.Read(file, TextFile.TextOf(content)).Document?.Filters.Any() == true;

    /// <summary>The key of a file of a directory, without the prefix; null if the file is not a key.</summary>
    public virtual string? NameOf(string file, byte[] content) => file;

    /// <summary>Of two values whose bytes differ.</summary>
    public virtual bool MeansTheSame(Key key, ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) => false;

    /// <summary>
    /// Only white space between the tokens of strict JSON has no meaning. The readers are not known, and some depend on the order of
    /// members, on the spelling of a number, or on the removal of a trailing comma.
    /// </summary>
    /// <param name="areSettings">True for settings of .NET, which reads <c>false</c> in a file as <c>False</c>, and binds both alike.</param>
    private sealed class Documents(bool areSettings) : InputKind
    {
        public override bool MeansTheSame(Key key, ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
        {
            if (!IsJson(key.ToString()))
            {
                return areSettings && Ascii.EqualsIgnoreCase(one, other)
                    && (Ascii.EqualsIgnoreCase(one, "true"u8) || Ascii.EqualsIgnoreCase(one, "false"u8));
            }

            Utf8JsonReader left = new(one), right = new(other);
            try
            {
                while (left.Read())
                {
                    if (!right.Read() || left.TokenType != right.TokenType || !left.ValueSpan.SequenceEqual(right.ValueSpan))
                    {
                        return false;
                    }
                }

                return !right.Read();
            }
            catch (JsonException)
            {
                return false;
            }
        }
    }

    private sealed class FeatureFlags(bool isRaw) : InputKind
    {
        public override string? NameOf(string file, byte[] content)
        {
            if (IsJson(file))
            {
                return file[..^AppSettingsFile.JsonSuffix.Length];
            }

            var name = Path.GetFileName(file);
            var isForPeople = name.EndsWith(".md", StringComparison.OrdinalIgnoreCase)
                || name.Equals("readme.txt", StringComparison.OrdinalIgnoreCase)
                || name.Split('.')[0] is "README" or "LICENSE" or "CODEOWNERS" or "OWNERS";
            return isForPeople && Flag.Read(file, TextFile.TextOf(content)).Document is null ? null : file;
        }

        public override bool MeansTheSame(Key key, ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) =>
            !isRaw && MeaningOf(key, one) is { } meaning && meaning == MeaningOf(key, other);

        /// <summary>Null for an invalid flag, and for a word such as <c>on</c>, with which applications may compare.</summary>
        private static string? MeaningOf(Key key, ReadOnlySpan<byte> value)
        {
            if (Flag.Read(key.ToString(), TextFile.TextOf(value)) is not { Fault: null, Document: { Word: null, Json: var json } })
            {
                return null;
            }

            // An edit adds the key as the id.
            var sorted = Sorted(json)!.AsObject();
            if (json["id"]?.ToString() == key.ToString())
            {
                sorted.Remove("id");
            }

            return FlagDocument.TextOf(sorted);
        }

        /// <summary>The value of a variant is the application's, and keeps its order.</summary>
        private static JsonNode? Sorted(JsonNode? node) => node switch
        {
            JsonObject fields => new JsonObject(
                from field in fields.OrderBy(field => field.Key, StringComparer.Ordinal)
                let isValue = FlagNames.Comparer.Equals(field.Key, "configuration_value")
                select KeyValuePair.Create(field.Key, isValue ? field.Value?.DeepClone() : Sorted(field.Value))),
            JsonArray items => new JsonArray([.. items.Select(Sorted)]),
            _ => node?.DeepClone(),
        };
    }
}
