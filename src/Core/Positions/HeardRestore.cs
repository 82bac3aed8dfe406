using System.Globalization;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>A restore of the hub that a node has heard of, and whose data it does not have.</summary>
/// <param name="History">That of the restored hub.</param>
/// <param name="Source">Who reported it, for people, such as <c>replica eu-0</c>.</param>
/// <param name="Gateway">Of that node; null if it is not known.</param>
[GenerateSerializer, Immutable, Alias("qs.HeardRestore")]
internal sealed record HeardRestore([property: Id(0)] HistoryId History, [property: Id(1)] string Source, [property: Id(2)] string? Gateway)
{
    /// <summary>The command that declares the restore a mistake.</summary>
    internal string Command => $"qs hub dismiss-restore {History}";

    /// <summary>Who reported which restore, as a part of a sentence.</summary>
    internal string Report => string.Create(
        CultureInfo.InvariantCulture,
        $"{Source}{(Gateway is null ? "" : $" at {Gateway}")} reported that the hub was restored from a backup at {History.RestoreTime:u}");

    /// <summary>What an operator can do. Without a full stop at its end.</summary>
    internal string Advice =>
        $"If the restored hub replaces this one, use that hub. If the restore was a test or a mistake, run '{Command}'";
}
