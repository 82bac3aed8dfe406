using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>How the process of a node ends. Scripts and orchestrators branch on these: the numbers never change.</summary>
internal static class ExitCode
{
    /// <summary>Stopped in order.</summary>
    public const int Ok = 0;

    /// <summary>Something unforeseen.</summary>
    public const int Error = 1;

    /// <summary>Wrong configuration: the message names the key, its value and the fix.</summary>
    public const int Configuration = 2;

    /// <summary>The disk or the database failed. The node must not go on; its data may need repair.</summary>
    public const int Storage = 10;

    /// <summary>The data directory is in use, belongs to another node, or was written by a newer build.</summary>
    public const int ForeignData = 11;

    /// <summary>
    /// This hub member has lost its Raft log or its votes, and is the only member. In a larger hub it does not end: it waits for its repair.
    /// </summary>
    public const int NeedsRepair = 12;

    /// <summary>
    /// This hub member has no data, and another process takes part under its name, or there is no other member to ask. Where the hub counts on it, it does
    /// not end: it waits for its repair.
    /// </summary>
    public const int FormationRefused = 14;

    /// <summary>This hub member was taken out of the hub. Started again, it sets its data aside, and joins anew where it is invited.</summary>
    public const int MemberRemoved = 15;

    /// <summary>The Orleans silo of this node failed. The node was closed in order, and can be started again.</summary>
    public const int DeclaredDead = 16;

    /// <summary>A port is in use.</summary>
    public const int PortInUse = 13;

    /// <summary>The code for a failure that ends a node.</summary>
    public static int For(Exception e) => e switch
    {
        ConfigurationException => Configuration,
        PortInUseException => PortInUse,
        NeedsRepairException => NeedsRepair,
        FormationRefusedException => FormationRefused,
        MemberRemovedException => MemberRemoved,
        SiloEndedException => DeclaredDead,
        StorageException { Fault: StorageFault.InUse or StorageFault.Foreign } => ForeignData,
        StorageException => Storage,
        IOException or UnauthorizedAccessException => Storage,
        { InnerException: { } inner } => For(inner),
        _ => Error,
    };
}
