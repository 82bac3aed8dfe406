using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// The second row of a hub token: the administrator's signature of the revision at which the invitation was written. A use rewrites
/// the invitation, and no later write gets that revision again. See docs/internals/design/joining.md.
/// </summary>
internal static class InvitationSeal
{
    /// <summary>The secret says that its token has a seal, because a field of the row could be removed.</summary>
    private const string SecretPrefix = "sealed.";

    public static string NewSecret() => SecretPrefix + JoinToken.NewSecret();

    /// <summary>False for a token that <c>qs</c> of version 0.6 has made.</summary>
    public static bool IsRequiredBy(string secret) => secret.StartsWith(SecretPrefix, StringComparison.Ordinal);

    /// <summary>It has the form of an invitation's key, which apply accepts.</summary>
    /// <param name="token">The ID of the token.</param>
    public static string RowOf(string token) => JoinRows.InvitationPrefix + JoinToken.IdOf($"seal of {token}");

    public static string Make(Invitation invitation, Revision written, PeerCertificate administrator) =>
        Convert.ToBase64String(PeerProof.Sign(administrator, TextOf(invitation, written)).Signature.Span);

    /// <param name="revision">That of the invitation's row now.</param>
    /// <param name="own">Of the node that checks.</param>
    public static bool IsIntact(string? seal, Invitation invitation, Revision revision, PeerCertificate own, DateTimeOffset now) =>
        seal is not null && invitation.IsOfSameSigner(TextOf(invitation, revision), seal, own, now);

    private static string TextOf(Invitation invitation, Revision revision) =>
        FormattableString.Invariant($"quicksilver unused invitation\n{invitation.Hash}\n{invitation.History}\n{revision.Value}");
}
