using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>The change log of a source at one revision. Reads throw <see cref="StorageException"/> (Corrupt, Io).</summary>
internal interface ISourceLog
{
    StoreProgress Progress { get; }

    /// <summary>The chain after a revision; null if the log does not have it.</summary>
    ChainHash? FindChain(Revision revision);

    /// <summary>As <see cref="ChangeLog.ReadPage"/>.</summary>
    Revision ReadPage(Revision from, ref ChainHash chain, int maxBytes, ByteWriter destination);

    /// <summary>As <see cref="LogSelection.ReadPage"/>, from the cursor of a session that has a selection.</summary>
    Revision ReadSelected(PullSession session, ref ChainHash? chain, int maxBytes, ByteWriter destination);
}

/// <summary>The change log in a View, which the caller keeps open.</summary>
internal sealed class ViewLog(View view) : ISourceLog
{
    public StoreProgress Progress => view.Progress;

    public ChainHash? FindChain(Revision revision) => view.FindChain(revision);

    public Revision ReadPage(Revision from, ref ChainHash chain, int maxBytes, ByteWriter destination) =>
        ChangeLog.ReadPage(view, from, ref chain, maxBytes, destination);

    public Revision ReadSelected(PullSession session, ref ChainHash? chain, int maxBytes, ByteWriter destination) =>
        session.Selection!.ReadPage(view, session.Cursor, ref chain, maxBytes, destination);
}
