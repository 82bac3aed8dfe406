using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.IO.Hashing;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>What a guard is about. Its word stands in the rows of the guards, in messages and in records.</summary>
[Flags]
internal enum GuardKind
{
    None = 0,
    NotEmpty = 1,
    SizeChange = 2,
    Deletes = 4,
    Json = 8,
    Schema = 16,
}

/// <summary>Why a guard speaks against a write.</summary>
/// <param name="Text">For people, behind the name of the keyspace and of the guard.</param>
internal readonly record struct GuardBreach(GuardKind Kind, string Text);

/// <summary>
/// The guards of one keyspace: a row of lines of a word and a value. Read at apply, on every hub member, so its form and what it refuses belong to the
/// feature level and not to a build: a line that is unknown is refused.
/// </summary>
internal sealed record GuardRule
{
    /// <summary>Longest row, bytes.</summary>
    public const int MaxBytes = 1024 * 1024;

    /// <summary>The same below <see cref="FeatureLevels.FullSchemas"/>.</summary>
    public const int MaxBasicBytes = 64 * 1024;

    /// <summary>A value with fewer bytes is compared as if it had so many: "on" may become "off", and a word a sentence.</summary>
    public const int LeastSize = 100;

    /// <inheritdoc cref="DeleteLimits.MaxCountedKeys"/>
    public const int MaxCountedKeys = DeleteLimits.MaxCountedKeys;

    /// <summary>Refuses values without a byte.</summary>
    public bool NotEmpty { get; init; }

    /// <summary>Refuses a value that is more than so many times larger or smaller than before; null for any.</summary>
    public int? SizeChange { get; init; }

    /// <summary>Refuses the deletion of more keys in one transaction; null for any number.</summary>
    public int? Deletes { get; init; }

    /// <summary>Refuses the deletion of more per cent of the keys in one transaction; null for any share. One key may always go.</summary>
    public int? DeletedPercent { get; init; }

    /// <summary>Refuses what is not JSON.</summary>
    public bool Json { get; init; }

    /// <summary>Refuses what is not JSON of this schema; null for any.</summary>
    public IValueSchema? Schema { get; init; }

    /// <summary>The XxHash3-64 of the row that it was read from.</summary>
    public ulong RowHash { get; private init; }

    /// <summary>Whether it compares with the rows that are there.</summary>
    public bool LooksAtRows => SizeChange is not null || Deletes is not null || DeletedPercent is not null;

    public bool IsEmpty => !NotEmpty && !LooksAtRows && !Json && Schema is null;

    /// <summary>The word of a guard.</summary>
    public static string WordOf(GuardKind kind) => kind switch
    {
        GuardKind.NotEmpty => "not-empty",
        GuardKind.SizeChange => "size-change",
        GuardKind.Deletes => DeleteLimits.Word,
        GuardKind.Json => "json",
        _ => "schema",
    };

    /// <summary>The words of several, as a record has them.</summary>
    public static string WordsOf(GuardKind kinds) => string.Join(' ', Enum.GetValues<GuardKind>().Where(kind => kind != GuardKind.None && (kinds & kind) != 0).Select(WordOf));

    /// <summary>Reads a row as the highest feature level does. False with the reason if it is invalid.</summary>
    public static bool TryParse(ReadOnlySpan<byte> row, [NotNullWhen(true)] out GuardRule? rule, [NotNullWhen(false)] out string? problem) =>
        TryParse(row, FeatureLevels.FullSchemas, out rule, out problem);

    /// <summary>What a stored row guards, or null. One that could not be written at this level any more keeps the meaning that it had.</summary>
    public static GuardRule? OfStored(ReadOnlySpan<byte> row, int featureLevel = FeatureLevels.FullSchemas) =>
        TryParse(row, featureLevel, out var rule, out _) ? (rule.IsEmpty ? null : rule)
        : featureLevel >= FeatureLevels.FullSchemas ? OfStored(row, FeatureLevels.FullSchemas - 1)
        : null;

    /// <summary>Reads a row as a feature level does.</summary>
    public static bool TryParse(ReadOnlySpan<byte> row, int featureLevel, [NotNullWhen(true)] out GuardRule? rule, [NotNullWhen(false)] out string? problem)
    {
        (rule, problem) = (null, null);
        var isFull = featureLevel >= FeatureLevels.FullSchemas;
        var maxBytes = isFull ? MaxBytes : MaxBasicBytes;
        if (row.Length > maxBytes || !Ascii.IsValid(row))
        {
            problem = $"the guards of a keyspace are at most {maxBytes} bytes of ASCII";
            return false;
        }

        var read = new GuardRule { RowHash = XxHash3.HashToUInt64(row) };
        foreach (var line in Encoding.ASCII.GetString(row).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var space = line.IndexOf(' ', StringComparison.Ordinal);
            var (word, value) = space < 0 ? (line, "") : (line[..space], line[(space + 1)..]);
            switch (word)
            {
                case "not-empty" when value.Length == 0:
                    read = read with { NotEmpty = true };
                    continue;
                case "size-change" when TryReadNumber(value, 2, 1_000_000, out var times):
                    read = read with { SizeChange = times };
                    continue;
                case "deletes" when value.EndsWith('%') && TryReadNumber(value[..^1], 1, 99, out var percent):
                    read = read with { DeletedPercent = percent };
                    continue;
                case "deletes" when TryReadNumber(value, 1, int.MaxValue, out var count):
                    read = read with { Deletes = count };
                    continue;
                case "json" when value.Length == 0:
                    read = read with { Json = true };
                    continue;
                case "schema" when isFull && FullSchema.TryParse(value, out var full, out problem):
                    read = read with { Schema = full };
                    continue;
                case "schema" when !isFull && JsonSchema.TryParse(value, out var schema, out problem):
                    read = read with { Schema = schema };
                    continue;
            }

            problem ??= $"'{Names.Shown(line)}' is not a line of a guard";
            return false;
        }

        rule = read;
        return true;
    }

    private static bool TryReadNumber(string text, int least, int most, out int number) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number) && number >= least && number <= most;

    /// <summary>The row.</summary>
    public override string ToString()
    {
        var text = new StringBuilder();
        void Append(bool isSet, GuardKind kind, string value = "") => text.Append(isSet ? $"{WordOf(kind)}{value}\n" : "");
        Append(NotEmpty, GuardKind.NotEmpty);
        Append(SizeChange is not null, GuardKind.SizeChange, string.Create(CultureInfo.InvariantCulture, $" {SizeChange}"));
        Append(Deletes is not null, GuardKind.Deletes, string.Create(CultureInfo.InvariantCulture, $" {Deletes}"));
        Append(DeletedPercent is not null, GuardKind.Deletes, string.Create(CultureInfo.InvariantCulture, $" {DeletedPercent}%"));
        Append(Json, GuardKind.Json);
        Append(Schema is not null, GuardKind.Schema, $" {Schema?.Text}");
        return text.ToString();
    }

    /// <summary>What speaks against a value, whatever was there before; null where nothing does.</summary>
    /// <param name="work">What may be done for it, in steps, see <see cref="Limits.MaxGuardWork"/>. Below 0: it was not enough, and the answer is none.</param>
    public GuardBreach? Judge(ReadOnlySpan<byte> value, ref int work) =>
        NotEmpty && value.IsEmpty ? new(GuardKind.NotEmpty, "is empty")
        : (Json || Schema is not null) && JsonText.ProblemOf(value) is { } malformed ? new(GuardKind.Json, malformed)
        : Schema?.ProblemOf(value, ref work) is { } problem ? new(GuardKind.Schema, problem)
        : null;

    /// <summary>The same for a value in parts, which is not here to be looked at.</summary>
    public GuardBreach? JudgeLarge() => Json || Schema is not null
        ? new(Schema is null ? GuardKind.Json : GuardKind.Schema, $"has more than {Limits.MaxValueBytes} bytes: it cannot be checked")
        : null;

    /// <summary>Whether a value is too much larger or smaller than the one before.</summary>
    public bool IsTooMuch(int bytesBefore, int bytes)
    {
        long before = Math.Max(bytesBefore, LeastSize);
        long now = Math.Max(bytes, LeastSize);
        return SizeChange is { } times && (now > before * times || before > now * times);
    }

    /// <summary>Whether so many keys are too large a share to go at once.</summary>
    /// <param name="keys">That there are.</param>
    public bool IsTooLargeShare(long deleted, long keys) => new DeleteLimits(Deletes, DeletedPercent).IsTooLargeShare(deleted, keys);
}
