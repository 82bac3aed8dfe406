using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>What a caller may do.</summary>
/// <param name="MayWrite">Whether it may change anything at all.</param>
/// <param name="MaxCalls">Null for the default.</param>
/// <param name="MaxWrites">In a second; null for no limit.</param>
[GenerateSerializer, Immutable, Alias("qs.CallerRights")]
internal sealed record CallerRights(
    [property: Id(0)] AdminOperation[] Operations, [property: Id(1)] bool MayWrite,
    [property: Id(2)] int? MaxCalls, [property: Id(3)] int? MaxWrites);

/// <summary>A person whom a dashboard has authenticated at an issuer.</summary>
/// <param name="Issuer">The name of its row.</param>
/// <param name="Claims">A JSON object, with <c>iss</c>, <c>aud</c> and <c>sub</c>.</param>
/// <param name="Name">For the audit.</param>
/// <param name="As">The only principal that they want to act as; null for all.</param>
/// <param name="Signer">The <see cref="KeyId"/> of the certificate that vouches for the claims; null without TLS.</param>
[GenerateSerializer, Immutable, Alias("qs.PersonRequest")]
internal sealed record PersonRequest(
    [property: Id(0)] string Issuer, [property: Id(1)] string Claims, [property: Id(2)] string Name, [property: Id(3)] string? As,
    [property: Id(4)] string? Signer)
{
    /// <summary>True if that certificate has another name than the dashboard's. With limited certificates it vouches for nobody.</summary>
    [Id(5)] public bool IsSignerOther { get; init; }
}

/// <summary>Who a person is in this cluster.</summary>
/// <param name="Principals">All whose trust rules match.</param>
/// <param name="Caller">Null if none matches, or not the one that the person has chosen.</param>
/// <param name="Rights">Of that caller.</param>
/// <param name="UsedValues">The values of claims that the matching rules name.</param>
/// <param name="SignedOut">As in <see cref="SignOutRows"/>; 0 for never.</param>
[GenerateSerializer, Immutable, Alias("qs.PersonVerdict")]
internal sealed record PersonVerdict(
    [property: Id(0)] string[] Principals, [property: Id(1)] CallerIdentity? Caller, [property: Id(2)] CallerRights? Rights,
    [property: Id(3)] string[] UsedValues, [property: Id(4)] long SignedOut, [property: Id(5)] bool IsSignerRevoked);

/// <summary>Judges callers for a dashboard, by the policies of the node behind the gateway. It needs no hub (key: 0).</summary>
[Alias("qs.IIdentity")]
internal interface IIdentityGrain : IGrainWithIntegerKey, IExternalContract
{
    /// <summary>Grain type, by which a node's manifest says whether its build has this grain.</summary>
    const string Type = "qs.identity";

    /// <summary>The row of an issuer; null if there is none.</summary>
    [Alias("FindIssuer"), AlwaysInterleave, ResponseTimeout("00:00:10")]
    ValueTask<string?> FindIssuer(string name);

    [Alias("Match"), AlwaysInterleave, ResponseTimeout("00:00:10")]
    ValueTask<PersonVerdict> Match(PersonRequest person);

    /// <summary>Throws <see cref="QuicksilverException"/> (CredentialsNeeded) if the caller's credential was removed.</summary>
    [Alias("Describe"), AlwaysInterleave, ResponseTimeout("00:00:10")]
    ValueTask<CallerRights> Describe(CallerIdentity caller);
}
