namespace Quicksilver.Peers.Reads;

/// <summary>What the name of a peer says: its variant, and which peers it is compared with.</summary>
internal static class PeerKind
{
    /// <summary>This build is compared with other products, TLS with TLS, and with the other build by the same kind of client.</summary>
    public static bool AreCompared(string ours, string peer) => IsOurs(ours) && !IsOurs(peer)
        && (BenchOptions.IsOther(peer) ? Variant(ours) == Variant(peer) : HasTls(ours) == HasTls(peer));

    public static bool HasTls(string peer) => Variant(peer) is not null;

    /// <summary><c>tls</c>, <c>certificate</c> or null.</summary>
    public static string? Variant(string peer) => peer.Split('-').ElementAtOrDefault(1);

    private static bool IsOurs(string peer) => peer.StartsWith("quicksilver", StringComparison.Ordinal);
}
