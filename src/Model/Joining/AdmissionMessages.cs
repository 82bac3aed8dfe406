namespace Quicksilver.Model;

/// <summary>What a machine sends with its token.</summary>
/// <param name="Hosts">For its certificate. The first one is its address.</param>
internal sealed record AdmissionRequest(string Secret, string Region, OwnKey Key, IReadOnlyList<string> Hosts)
{
    /// <summary>A GET returns the authorities, and a POST admits a machine.</summary>
    public const string Path = "/join";

    /// <summary>A POST renews the certificate of its connection.</summary>
    public const string RenewalPath = "/join/renewal";

    /// <summary>Null lets the hub choose the name.</summary>
    public string? Name { get; init; }

    /// <summary>The ports of a hub machine.</summary>
    public KnownMember? Member { get; init; }

    /// <summary>True if the key takes the place of a revoked one.</summary>
    public bool WasRevoked { get; init; }

    /// <summary>True if the machine is a node already, and trusts none of the token's authorities.</summary>
    public bool HasOtherAuthority { get; init; }

    public override string ToString() => $"admission to {Region}";
}

/// <summary>What a hub member tells a node whose certificate it accepts.</summary>
internal sealed record HubStanding(KnownHub Hub)
{
    public const string Path = "/join/standing";

    public bool IsLeader { get; init; }

    /// <summary>True if the caller is a member, or may become one.</summary>
    public bool IsApproved { get; init; }

    /// <summary>The Raft endpoint from which the caller may become a member; null if it is one, or may not.</summary>
    public string? ApprovedAt { get; init; }

    /// <summary>Null if this hub was never restored.</summary>
    public DateTimeOffset? RestoredAt { get; init; }

    /// <summary>What the member has heard of a restored hub that replaces its own; null if nothing.</summary>
    public string? Replacement { get; init; }
}

/// <summary>What a machine gets when it joins or renews. Certificates and keys are in PEM.</summary>
internal sealed record MachineFiles(string Certificate, string Authorities, KnownHub Hub)
{
    /// <summary>Only a hub machine gets it, and only when it joins.</summary>
    public string? AuthorityKey { get; init; }

    /// <summary>The setting <c>Security:CertificateLife</c> of the member that has signed.</summary>
    public TimeSpan Life { get; init; }

    public override string ToString() => nameof(MachineFiles);
}
