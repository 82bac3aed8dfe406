namespace Quicksilver.Model;

/// <summary>Settings of a keyspace, chosen when it is created.</summary>
[GenerateSerializer, Immutable, Alias("qs.KeyspaceSettings")]
public sealed record KeyspaceSettings
{
    /// <summary>The default settings.</summary>
    public static readonly KeyspaceSettings Default = new();

    /// <summary>Reserved, 1 to 1,024: has no effect yet. Default 1.</summary>
    [Newtonsoft.Json.JsonProperty(DefaultValueHandling = Newtonsoft.Json.DefaultValueHandling.Include)]
    [Id(0)]
    public int ShardCount { get; init; } = 1;

    /// <summary>
    /// Writes that change nothing take no revision. Default false, because it costs a read per key on every hub member. A single write can ask for it
    /// with the option of the same name.
    /// </summary>
    [Id(1)]
    public bool SkipUnchanged { get; init; }

    /// <summary>Why these settings are invalid, or null.</summary>
    public string? Problem() => ShardCount is >= 1 and <= Limits.SlotCount
        ? null
        : $"ShardCount is {ShardCount}; it must be 1 to {Limits.SlotCount}.";
}

/// <summary>A keyspace with its settings.</summary>
[GenerateSerializer, Immutable, Alias("qs.KeyspaceInfo")]
public sealed record KeyspaceInfo(
    [property: Id(0)] KeyspaceId Id,
    [property: Id(1)] KeyspaceName Name,
    [property: Id(2)] KeyspaceSettings Settings,
    [property: Id(3)] Revision CreatedAt);
