namespace Quicksilver.Client;

/// <summary>The size of a keyspace, or of a prefix of it.</summary>
/// <param name="Bytes">Of the keys, their values and their metadata. On disk they are compressed.</param>
/// <param name="IsExact">False if both numbers are estimates, because the keyspace is very large, or is large and changing.</param>
[GenerateSerializer, Alias("qs.KeyspaceSize")]
public sealed record KeyspaceSize([property: Id(0)] long Keys, [property: Id(1)] long Bytes, [property: Id(2)] bool IsExact);
