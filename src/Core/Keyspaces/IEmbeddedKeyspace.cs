namespace Quicksilver.Core;

/// <summary>What a table needs to know of the embedded replica that its keyspace belongs to.</summary>
internal interface IEmbeddedKeyspace : IClientKeyspace
{
    /// <summary>Null while it is not connected.</summary>
    LinkSession? Upstream { get; }

    /// <summary>The default unless a snapshot is being received or installed.</summary>
    (long ReceivedBytes, bool IsInstalling) Snapshot { get; }
}
