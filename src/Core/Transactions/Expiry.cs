using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>A row that was put with a time to live, and when it is over. Of no meaning once the key has another revision.</summary>
[GenerateSerializer, Immutable, Alias("qs.Expiry")]
internal readonly record struct Expiry(
    [property: Id(0)] LogTime At,
    [property: Id(1)] KeyspaceId Keyspace,
    [property: Id(2)] Revision Revision,
    [property: Id(3)] Key Key);
