using System.Text.Json.Serialization;

namespace Quicksilver.Model;

/// <summary>The ports of a hub member, each as HOST:PORT.</summary>
internal sealed record KnownMember(string Name, string Raft, string Gateway, string Http)
{
    /// <summary>The IP address that the member's host name had at its last start; null if there is no name, or it is not known.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? LastAddress { get; init; }
}

/// <summary>What the leader tells all nodes about the hub.</summary>
/// <param name="Authorities">
/// Changes with the file <c>ca.pem</c> of the hub. A node with another file renews its certificate at once.
/// </param>
/// <param name="Issuer">The key identifier of the authority that signs. A node with a certificate of another one renews it at once.</param>
internal sealed record KnownHub(IReadOnlyList<KnownMember> Members, string Authorities = "", string Issuer = "");
