using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>What <c>qs import</c> was asked for.</summary>
/// <param name="Format">Null if the user has named none.</param>
internal sealed record ImportPlan(
    string Path, ImportFormat? Format, int Batch, double Rate, byte[] Prefix, bool DeletesMissing, bool IsSure, bool OverridesGuard)
{
    public const string SkipOption = "--skip-bad-rows", DropOption = "--drop-column";

    public string Name => Path == "-" ? "Standard input" : $"'{Path}'";

    /// <summary>What is put before each key of the file. <see cref="Prefix"/> starts with it.</summary>
    public byte[] Into { get; init; } = [];

    /// <summary>The first line or record that is written.</summary>
    public long From { get; init; }

    public bool IsInOrder { get; init; }

    public bool IsDryRun { get; init; }

    public MaxDelete MaxDelete { get; init; }

    public bool SkipsBadRows { get; init; }

    public bool InParts { get; init; }

    public string[] DropColumns { get; init; } = [];

    /// <summary>True if the user has limited the size of a transaction.</summary>
    public bool HasOwnBatch { get; init; }

    /// <summary>Null if no option names a column.</summary>
    public CsvColumns? Columns { get; init; }

    /// <summary>Of a file without a byte order mark; null for UTF-8.</summary>
    public Encoding? Encoding { get; init; }

    public bool Writes => !IsDryRun && (IsSure || !DeletesMissing);

    /// <summary>A line of a settings file can have several keys, and they need not come in order.</summary>
    public bool IsResumable => !SettingsFiles.Reads(Format);

    public string Unit => RecordReader.UnitOf(Format);

    /// <summary>True if a part of the file's name is one of these, as <c>csv</c> in <c>rows.csv.gz</c>.</summary>
    public bool IsNamed(params string[] parts) =>
        System.IO.Path.GetFileName(Path).Split('.').Intersect(parts, StringComparer.OrdinalIgnoreCase).Any();

    /// <param name="isPipe">A settings file is read as a whole, also from a pipe.</param>
    public ImportSettings ToSettings(bool isPipe) => new()
    {
        Prefix = Prefix, IsReplacement = DeletesMissing, IsDryRun = !Writes, IsResumed = From > 0, InputName = "file",
        List = new()
        {
            Options = new() { OverrideGuard = OverridesGuard }, BatchRows = Batch, Rate = Rate, IsInOrder = IsInOrder,
            Always = isPipe && IsResumable ? BatchReason.Pipe : HasOwnBatch || Rate > 0 ? BatchReason.Asked : BatchReason.None,
            IfTooLarge = InParts ? BatchReason.InParts : BatchReason.None,
        },
        MinColumnRows = Format == ImportFormat.Csv ? 1
            : Format is null or ImportFormat.Ndjson or ImportFormat.Json ? VanishedColumns.ManyRows : null,
        DropColumns = DropColumns, DropOption = names => string.Join(' ', names.Select(name => $"{DropOption} {Shell.Word(name)}")),
        MaxDeletes = MaxDelete.Keys, MaxDeletePercent = MaxDelete.Percent,
        MaxDeletesOption = MaxDelete.Option, MaxDeletePercentOption = MaxDelete.Option, NoLimitOption = $"{MaxDelete.Option} 100%",
    };

    public bool IsTable => Format is ImportFormat.Csv or ImportFormat.List || Columns is not null;

    public ImportContext ToContext() =>
        new(Encoding.UTF8.GetString(Into), System.IO.Path.GetFileName(Path), Encoding.UTF8.GetString(Prefix.AsSpan(Into.Length)))
        {
            // A replacement needs all keys.
            FirstLine = DeletesMissing ? 0 : From,
            Columns = Columns ?? new(),
        };
}
