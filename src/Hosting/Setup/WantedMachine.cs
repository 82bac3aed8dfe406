using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>What a machine should have. A file whose property is null stays as it is.</summary>
internal sealed record WantedMachine(PeerName Name, PlannedNode Node)
{
    public string? Certificate { get; init; }

    public string? Authorities { get; init; }

    public string? AuthorityKey { get; init; }

    public KnownHub? Hub { get; init; }

    /// <summary>Of the certificates that the hub signs.</summary>
    public TimeSpan Life { get; init; } = Node.CertificateLife;

    /// <summary>True if the node must restart even if its settings stay.</summary>
    public bool NeedsRestart { get; init; }

    /// <summary>The gateways of a hub that has approved this machine at another Raft endpoint; otherwise null.</summary>
    public IReadOnlyList<string>? ApprovingGateways { get; init; }

    /// <summary>Printed at the end.</summary>
    public string? NextSteps { get; init; }

    public static PeerName NameIn(MachineFiles files) => PeerName.Of(Pem.RequireCertificates(files.Certificate)[0])!;

    public static WantedMachine Of(PlannedNode node, MachineFiles files) => new(NameIn(files), node)
    {
        Certificate = files.Certificate, Authorities = files.Authorities, AuthorityKey = files.AuthorityKey, Hub = files.Hub,
        Life = files.Life,
    };
}
