using Newtonsoft.Json;

namespace Quicksilver.Client;

/// <summary>Options of a replacement.</summary>
[GenerateSerializer, Alias("qs.ReplaceOptions")]
public sealed record ReplaceOptions
{
    /// <summary>Replaces only the keys that start with this text. The key of each row must start with it. Empty for all keys.</summary>
    [Id(0)] public string Prefix { get; init; } = "";

    /// <summary>Keeps the keys that the rows lack. The call then needs only the right to write. Default false.</summary>
    [Id(1)] public bool KeepMissing { get; init; }

    /// <summary>Reports the differences, and writes nothing. Throws if a limit would refuse the real run. Default false.</summary>
    [Id(2)] public bool DryRun { get; init; }

    /// <summary>As <see cref="WriteOptions.OverrideGuard"/>. It also lifts the default limit on deletions. Default false.</summary>
    [Id(3)] public bool OverrideGuard { get; init; }

    /// <summary>
    /// If the rows lack more keys than this, the call changes nothing and fails with GuardRefused, even with <see cref="OverrideGuard"/>.
    /// If neither limit is set, the call fails if it would delete more than ten keys, and either delete over half of the keys or
    /// shorten the list by over 20 %.
    /// </summary>
    [Id(4)] public long? MaxDeletes { get; init; }

    /// <summary>As <see cref="MaxDeletes"/>, in per cent of the keys that <see cref="Prefix"/> had before the call: 0 to 100.</summary>
    [Id(5)] public double? MaxDeletePercent { get; init; }

    /// <summary>
    /// Permits batches if a replacement that deletes keys has more than 250,000 differences or 100 MiB. Readers can then see a mixture of
    /// both lists. Default false.
    /// </summary>
    [Id(6)] public bool InParts { get; init; }

    /// <summary>
    /// The members of JSON objects that may go. The call fails with GuardRefused if most stored rows, and at least ten, have another
    /// member that none of their new rows has.
    /// </summary>
    [Id(7), JsonProperty(TypeNameHandling = TypeNameHandling.None)] public IReadOnlyList<string> DropColumns { get; init; } = [];
}
