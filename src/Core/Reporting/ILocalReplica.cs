using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>An embedded replica, whose client reads in this process and reports to the upstream.</summary>
internal interface ILocalReplica
{
    /// <summary>Null while it is not connected.</summary>
    LinkSession? Upstream { get; }

    /// <summary>What a read gets now; null if the replica does not run.</summary>
    LogPosition? Position { get; }

    /// <summary>The name that stands for a copy in every region, because the upstream may be in another one.</summary>
    KeyspaceName NameOf(KeyspaceId copy, KeyspaceName asked);
}
