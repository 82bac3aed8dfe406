namespace Quicksilver.Model;

/// <summary>What a caller does with the cluster as a whole. <c>AdminRights</c> says which right each operation needs.</summary>
internal enum AdminOperation
{
    /// <summary>Permitted to nobody, so that a missing declaration opens nothing.</summary>
    Unspecified = 0,

    /// <summary>Needs only a valid credential. Nodes judge the keys and keyspaces that are used.</summary>
    Connect = 1,

    /// <summary>Status, overview, members, readers, and the comparison of nodes.</summary>
    SeeCluster = 2,

    /// <summary>Pause and pin replication; transfer the leadership; remove and repair a member without force.</summary>
    SteerCluster = 3,

    /// <summary>Add a member, force a change, raise the feature level, dismiss a restore, retire a node, move shards.</summary>
    ChangeCluster = 4,

    /// <summary>The changes of all keyspaces, with their authors.</summary>
    ReadAudit = 5,

    TakeBackup = 6,

    /// <summary>Read and change principals, roles, issuers and revocations.</summary>
    ManageAccess = 7,
}
