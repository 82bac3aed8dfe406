using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Why a list is written in batches.</summary>
internal enum BatchReason
{
    /// <summary>The list changes at one revision.</summary>
    None,

    /// <summary>The caller has set the size or the rate of batches.</summary>
    Asked,

    /// <summary>The input may pause for any time.</summary>
    Pipe,

    /// <summary>The changes are those of a watch, whose order counts.</summary>
    Changes,

    /// <summary>The list is too large, and the caller permits batches.</summary>
    InParts,

    /// <summary>The list is too large, and replaces no other.</summary>
    FirstLoad,

    /// <summary>The list is too large, and deletes no key.</summary>
    NoDeletes,

    /// <summary>The hub has no bulk transactions.</summary>
    OldHub,
}

internal static class BatchReasons
{
    public static string Limit { get; } =
        FormattableString.Invariant($"{Limits.MaxBulkMutations:N0} changes or {Limits.MaxBulkBytes >> 20} MiB");

    /// <summary>The clause that follows "because".</summary>
    public static string Explain(this BatchReason reason) => reason switch
    {
        BatchReason.Asked => "the options ask for batches",
        BatchReason.Pipe => "the input is a pipe",
        BatchReason.Changes => "the changes of a watch keep their order",
        BatchReason.OldHub => $"the hub is below feature level {FeatureLevels.BulkTransactions}",
        BatchReason.FirstLoad => $"this first load exceeds {Limit}",
        _ => $"the list exceeds {Limit}",
    };
}
