namespace Quicksilver.Client;

/// <summary>A node whose certificate is revoked, as another node knows it.</summary>
/// <param name="Key">The ID of the revoked key.</param>
/// <param name="Advice">How the node gets a new key, without the last full stop.</param>
[GenerateSerializer, Immutable, Alias("qs.RevokedNode")]
internal sealed record RevokedNode([property: Id(0)] string Node, [property: Id(1)] string Key, [property: Id(2)] string Advice);
