namespace Quicksilver.Client;

/// <summary>A caller that will soon lose its access.</summary>
/// <param name="IsOfCertificate">True if its certificate expires, and false if its rights do.</param>
[GenerateSerializer, Immutable, Alias("qs.AccessEnd")]
internal sealed record AccessEnd([property: Id(0)] string Caller, [property: Id(1)] DateTimeOffset End, [property: Id(2)] bool IsOfCertificate)
{
    /// <summary>How many a node lists of each kind.</summary>
    public const int MaxListed = 10;
}
