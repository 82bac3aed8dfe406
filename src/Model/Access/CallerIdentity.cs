namespace Quicksilver.Model;

/// <summary>A caller that a node or a dashboard has authenticated, in the form in which requests name it.</summary>
/// <param name="Principal">For <c>OnBehalf</c> of a request.</param>
/// <param name="Credential">Its <see cref="CredentialId"/>.</param>
/// <param name="Writer">The <see cref="Author"/> of a user of an outside issuer; null for a principal's own key or secret.</param>
[GenerateSerializer, Immutable, Alias("qs.CallerIdentity")]
internal sealed record CallerIdentity(
    [property: Id(0)] string Principal, [property: Id(1)] string Credential, [property: Id(2)] string? Writer)
{
    /// <summary>A user of an outside issuer.</summary>
    /// <param name="matches">The principals whose trust rules the user matches; at least one.</param>
    public static CallerIdentity OfUser(IReadOnlyList<(string Principal, string Credential)> matches, string user) =>
        new(matches[0].Principal, matches[0].Credential, Author.OfUser(matches[0].Principal, user));
}
