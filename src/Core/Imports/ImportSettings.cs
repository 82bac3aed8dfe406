using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>How an <see cref="Importer"/> works. <c>qs import</c> and <see cref="ReplaceOptions"/> both lead here.</summary>
internal sealed record ImportSettings
{
    /// <summary>How long a row of a live input waits for others to share its transaction.</summary>
    public static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(300);

    /// <summary>All keys of the input start with it, and a replacement deletes only below it.</summary>
    public ReadOnlyMemory<byte> Prefix { get; init; }

    /// <summary>True if the import deletes the keys that its input lacks.</summary>
    public bool IsReplacement { get; init; }

    public bool IsDryRun { get; init; }

    /// <summary>True if the input is the rest of an interrupted import.</summary>
    public bool IsResumed { get; init; }

    /// <summary>How the differences are written. The importer adds what it learns from the input.</summary>
    public ListSettings List { get; init; } = new();

    /// <summary>True for an input that may pause, such as a pipe. Its rows are written as they arrive.</summary>
    public bool IsLive => List.Always == BatchReason.Pipe && !IsDryRun;

    /// <inheritdoc cref="ReplaceOptions.MaxDeletes"/>
    public long? MaxDeletes { get; init; }

    /// <inheritdoc cref="ReplaceOptions.MaxDeletePercent"/>
    public double? MaxDeletePercent { get; init; }

    /// <summary>A pipe has no <see cref="DefaultDeleteLimit"/>, because a feed that never ends would reach it one day.</summary>
    public bool HasDefaultLimit =>
        MaxDeletes is null && MaxDeletePercent is null && !List.Options.OverrideGuard && List.Always != BatchReason.Pipe;

    /// <summary>So many rows must lose a member before it counts as a column; null if the values are documents and not rows.</summary>
    public int? MinColumnRows { get; init; } = VanishedColumns.ManyRows;

    /// <inheritdoc cref="ReplaceOptions.DropColumns"/>
    public IReadOnlyList<string> DropColumns { get; init; } = [];

    /// <summary>How the caller confirms that these columns may go.</summary>
    public Func<IEnumerable<string>, string> DropOption { get; init; } =
        names => $"{nameof(ReplaceOptions.DropColumns)} = [{string.Join(", ", names.Select(name => $"\"{name}\""))}]";

    /// <summary>What the caller calls <see cref="MaxDeletes"/>.</summary>
    public string MaxDeletesOption { get; init; } = nameof(ReplaceOptions.MaxDeletes);

    /// <summary>What the caller calls <see cref="MaxDeletePercent"/>.</summary>
    public string MaxDeletePercentOption { get; init; } = nameof(ReplaceOptions.MaxDeletePercent);

    /// <summary>How the caller permits any number of deletions.</summary>
    public string NoLimitOption { get; init; } = $"{nameof(ReplaceOptions.MaxDeletePercent)} = 100";

    /// <summary>What the caller calls its input.</summary>
    public string InputName { get; init; } = "input";

    /// <summary>Gets each row when its outcome is final.</summary>
    public Action<ListChange>? OnRow { get; init; }

    /// <summary>Is called before the first batch of a first load, with true if tables wait for its end.</summary>
    public Action<bool>? OnFirstLoad { get; init; }

    public TimeProvider Time => List.Time;
}
