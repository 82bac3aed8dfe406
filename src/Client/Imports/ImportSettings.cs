using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>How an <see cref="Importer"/> works. <c>qs import</c> and <see cref="ReplaceOptions"/> both lead here.</summary>
internal sealed record ImportSettings
{
    public const int DefaultBatchRows = 500;

    /// <summary>How long a row of a live input waits for others to share its transaction.</summary>
    public static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(300);

    /// <summary>All keys of the input start with it, and a replacement deletes only below it.</summary>
    public ReadOnlyMemory<byte> Prefix { get; init; }

    /// <summary>True if the import remembers its keys, and holds its differences back for one transaction.</summary>
    public bool IsReplacement { get; init; }

    public bool IsDryRun { get; init; }

    public bool OverridesGuard { get; init; }

    /// <summary>True if the caller is known to have no limits on its rights, so that no guard is hidden from it.</summary>
    public bool HasAllRights { get; init; }

    /// <inheritdoc cref="ReplaceOptions.MaxDeletes"/>
    public long? MaxDeletes { get; init; }

    /// <inheritdoc cref="ReplaceOptions.MaxDeletePercent"/>
    public double? MaxDeletePercent { get; init; }

    /// <summary>The most differences that a replacement writes as its one transaction.</summary>
    public int AtomicRows { get; init; } = Limits.MaxMutations;

    /// <summary>Rows of each transaction if there are several.</summary>
    public int BatchRows { get; init; } = DefaultBatchRows;

    /// <summary>The same for missing keys, if their total is known to pass the guard.</summary>
    public int DeletionRows { get; init; } = Limits.MaxMutations;

    /// <summary>The most rows that are written in a second; 0 for no limit.</summary>
    public double Rate { get; init; }

    /// <summary>One transaction at a time, so that revisions have the order of the input.</summary>
    public bool IsInOrder { get; init; }

    /// <summary>True for an input that may pause, such as a pipe.</summary>
    public bool IsLive { get; init; }

    /// <summary>True if the puts are written although rights or a guard refuse the deletions. Scripts of <c>qs</c> rely on that.</summary>
    public bool PutsDespiteRefusedDeletes { get; init; }

    /// <summary>How the caller overrides a guard, for the message of a refusal.</summary>
    public string OverrideOption { get; init; } = "OverrideGuard = true";

    /// <summary>What the caller calls <see cref="MaxDeletes"/>.</summary>
    public string MaxDeletesOption { get; init; } = nameof(ReplaceOptions.MaxDeletes);

    /// <summary>What the caller calls <see cref="MaxDeletePercent"/>.</summary>
    public string MaxDeletePercentOption { get; init; } = nameof(ReplaceOptions.MaxDeletePercent);

    /// <summary>How the caller permits any number of deletions.</summary>
    public string NoLimitOption { get; init; } = $"{nameof(ReplaceOptions.MaxDeletePercent)} = 100";

    /// <summary>What the caller calls its input.</summary>
    public string InputName { get; init; } = "input";

    /// <summary>Gets each row when its outcome is final.</summary>
    public Action<ImportRow>? OnRow { get; init; }

    public TimeProvider Time { get; init; } = TimeProvider.System;
}
