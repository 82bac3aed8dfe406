using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>What the hub stores about a <see cref="JoinToken"/>.</summary>
/// <param name="Region"><c>hub</c>, or the only region that the token admits to.</param>
/// <param name="Hash">See <see cref="JoinToken.HashOf"/>.</param>
/// <param name="History">That of the hub when the token was made. A restore begins another one, and so voids the token.</param>
internal sealed record Invitation(string Region, string Hash, DateTimeOffset Expires, string History)
{
    public const string HubRegion = PeerName.HubRegion;

    /// <summary>A row outlives its token by this time, so that a late user hears that the token has expired.</summary>
    public static readonly TimeSpan KeptFor = TimeSpan.FromDays(7);

    /// <summary>Null for any number of machines.</summary>
    public int? MaxUses { get; init; }

    public int Uses { get; init; }

    /// <summary>The node whose name and address the new machine may take.</summary>
    public string? Replaces { get; init; }

    /// <summary>
    /// For the hub: the administrator's certificates and then its signature, in base64. The right to write this row is not enough,
    /// because a hub machine gets the authority's key.
    /// </summary>
    public IReadOnlyList<string>? Proof { get; init; }

    /// <summary>For the hub: its own proof of which machine has used the token. Version 0.6 writes none.</summary>
    public string? Receipt { get; init; }

    /// <summary>The revision of the <see cref="InvitationSeal"/> when the token was used. The receipt covers it.</summary>
    public long SealRevision { get; init; }

    /// <summary>The keys of machines that have had this token, and whose rows for it were deleted after later joins.</summary>
    public IReadOnlyList<string>? Holders { get; init; }

    public Invitation SignedBy(PeerCertificate administrator)
    {
        var proof = PeerProof.Sign(administrator, SignedText());
        return this with { Proof = [.. proof.Certificates.Append(proof.Signature).Select(part => Convert.ToBase64String(part.Span))] };
    }

    /// <param name="own">Of the node that checks.</param>
    public bool IsSignedWithAllRights(PeerCertificate own, DateTimeOffset now) => IsSigned(Proof, SignedText(), own, now);

    /// <summary>True if the certificate of <see cref="Proof"/> has all rights, and has also signed this text.</summary>
    public bool IsOfSameSigner(string text, string signature, PeerCertificate own, DateTimeOffset now) =>
        Proof is not null && IsSigned([.. Proof.SkipLast(1), signature], text, own, now);

    private static bool IsSigned(IReadOnlyList<string>? proof, string text, PeerCertificate own, DateTimeOffset now)
    {
        if (proof is not [_, _, ..] || !proof.All(part => part is not null && System.Buffers.Text.Base64.IsValid(part)))
        {
            return false;
        }

        Payload[] parts = [.. proof.Select(part => new Payload(Convert.FromBase64String(part)))];
        return PeerProof.ProblemOf(new(parts[..^1], parts[^1]), text, own, now, out var signer) is null && signer!.HasAllRights;
    }

    private string SignedText() =>
        FormattableString.Invariant($"quicksilver invitation\n{Region}\n{Hash}\n{Expires.ToUnixTimeSeconds()}\n{History}\n{MaxUses}");
}
