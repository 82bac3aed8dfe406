using System.Text.Json.Serialization;

namespace Quicksilver.Model;

/// <summary>The ports of a hub member, each as HOST:PORT.</summary>
internal sealed record KnownMember(string Name, string Raft, string Gateway, string Http)
{
    /// <summary>
    /// The name from which the member got the IP address of its gateway and HTTP port; null if there is none. Not every machine can
    /// resolve it.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Host { get; init; }

    /// <summary>The same ports at <see cref="Host"/>, if there is one.</summary>
    public KnownMember ByName() => Uri.CheckHostName(Host) == UriHostNameType.Dns
        ? this with { Gateway = $"{Host}:{Gateway.Split(':')[^1]}", Http = $"{Host}:{Http.Split(':')[^1]}" }
        : this;

    public bool HasHttp(string endpoint) => endpoint == Http || endpoint == ByName().Http;
}

/// <summary>What the leader tells all nodes about the hub.</summary>
/// <param name="Authorities">
/// Changes with the file <c>ca.pem</c> of the hub. A node with another file renews its certificate at once.
/// </param>
/// <param name="Issuer">The key identifier of the authority that signs. A node with a certificate of another one renews it at once.</param>
internal sealed record KnownHub(IReadOnlyList<KnownMember> Members, string Authorities = "", string Issuer = "")
{
    /// <summary>In the order in which to try them: the addresses, which may be outdated, and then the names.</summary>
    public string[] ListHttp() => [.. Members.Select(member => member.Http).Union(Members.Select(member => member.ByName().Http))];
}
