using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>A caller that a node or a dashboard has authenticated, in the form in which requests name it.</summary>
/// <param name="Principal">For <c>OnBehalf</c> of a request: a name, or a <see cref="PrincipalSet"/>.</param>
/// <param name="Credential">Its <see cref="CredentialId"/>.</param>
/// <param name="Writer">The <see cref="Author"/> of a user of an outside issuer; null for a principal's own key or secret.</param>
[GenerateSerializer, Immutable, Alias("qs.CallerIdentity")]
internal sealed record CallerIdentity(
    [property: Id(0)] string Principal, [property: Id(1)] string Credential, [property: Id(2)] string? Writer)
{
    /// <summary>A user of an outside issuer.</summary>
    /// <param name="matches">The principals whose trust rules the user matches; at least one.</param>
    public static CallerIdentity OfUser(IReadOnlyList<(string Principal, string Credential)> matches, string user)
    {
        var members = matches.DistinctBy(match => match.Principal).OrderBy(match => match.Principal, StringComparer.Ordinal).ToList();
        var (principal, credential) = PrincipalSet.Of(members);

        // The node puts in the principal that permits an operation. The shortest one leaves the most of the user's name until then.
        var shortest = members.MinBy(member => member.Principal.Length).Principal;
        return new(principal, credential, Author.OfUser(shortest, RowWords.Escape(user)));
    }
}
