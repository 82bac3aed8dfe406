namespace Quicksilver.Client;

/// <summary>Options of a replacement.</summary>
[GenerateSerializer, Alias("qs.ReplaceOptions")]
public sealed record ReplaceOptions
{
    /// <summary>Replaces only the keys that start with this text. The key of each row must start with it. Empty for all keys.</summary>
    [Id(0)] public string Prefix { get; init; } = "";

    /// <summary>Keeps the keys that the rows lack. The call then needs only the right to write. Default false.</summary>
    [Id(1)] public bool KeepMissing { get; init; }

    /// <summary>Reports the differences, and writes nothing. Throws if the deletions would be refused. Default false.</summary>
    [Id(2)] public bool DryRun { get; init; }

    /// <summary>As <see cref="WriteOptions.OverrideGuard"/>. It also lifts the default limit on deletions. Default false.</summary>
    [Id(3)] public bool OverrideGuard { get; init; }

    /// <summary>
    /// If the rows lack more keys than this, the call deletes none and fails with GuardRefused, even with <see cref="OverrideGuard"/>.
    /// If neither limit is set, the call fails if it would delete more than ten keys, and either delete over half of the keys or
    /// shorten the list by over 20 %.
    /// </summary>
    [Id(4)] public long? MaxDeletes { get; init; }

    /// <summary>As <see cref="MaxDeletes"/>, in per cent of the keys that <see cref="Prefix"/> had before the call: 0 to 100.</summary>
    [Id(5)] public double? MaxDeletePercent { get; init; }
}
