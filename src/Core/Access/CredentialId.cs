namespace Quicksilver.Core;

/// <summary>
/// Names the credential with which a principal was authenticated, so that every node on the route of a request can check that
/// it still exists. Opaque to nodes that only pass it on, and not secret.
/// </summary>
internal static class CredentialId
{
    /// <summary>What the caller is told if the policies no longer have its credential.</summary>
    public const string Refusal =
        "The credentials are refused: their key, secret or principal was removed, or the trust rule of their token. "
        + "Get new ones with qs access key or qs access secret add, or see qs access explain";

    /// <summary>In place of an id, for a principal that has shown the certificate of its name.</summary>
    public const string Certificate = "certificate";

    /// <summary>The id with the token that proves it. Writes carry this form to a hub that does not take a region's word.</summary>
    public static string WithToken(string? credential, string token) => $"{WithoutToken(credential ?? Certificate)} {token}";

    public static string WithoutToken(string credential) => credential.IndexOf(' ') is >= 0 and var space ? credential[..space] : credential;

    public static bool HasToken(string? credential) => credential?.Contains(' ') == true;

    /// <summary>Null if there is only an id.</summary>
    public static string? TokenOf(string? credential) => credential?.IndexOf(' ') is >= 0 and var space ? credential[(space + 1)..] : null;

    /// <param name="key">A public key of a principal, or the hash of a static secret.</param>
    public static string Of(string key) => KeyId.Of(key);
}
