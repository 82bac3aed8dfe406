using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// The part of an <see cref="ApplyBatch"/> that writes stubs. It follows the table of the View below the batch. Rows that come after a change of the
/// table in the same batch are corrected by the <see cref="ShardPass"/> that this change starts.
/// </summary>
internal sealed class StubWriter(NodeStore store)
{
    private ShardMap? _map;
    private RolloutPolicy _rollouts = RolloutPolicy.Empty;
    private KeyspaceId _keyspace;
    private KeptSlots _kept;

    public bool HasWritten { get; private set; }

    /// <summary>True if no row of the keyspace that was entered last becomes a stub.</summary>
    public bool KeepsAll => _kept.IsAll;

    public void Begin(View view)
    {
        var map = store.Shards.Of(view);
        (_map, _keyspace, _kept, HasWritten) = (map.KeepsAll ? null : map, KeyspaceId.Catalog, default, false);
        _rollouts = map.KeepsAll ? RolloutPolicy.Empty : store.Rollouts.Of(view);
    }

    /// <summary>The mutations that follow are of this keyspace.</summary>
    public void Enter(KeyspaceState keyspace)
    {
        if (_map is not null && keyspace.Id != _keyspace)
        {
            (_keyspace, _kept) = (keyspace.Id, _map.In(keyspace.Id, keyspace.Name, _rollouts));
        }
    }

    /// <summary>Writes the row of a put that has begun in the batch, if it is to be a stub.</summary>
    public bool TryWrite(WriteBatchBuilder batch, Revision revision, LogTime expiresAt, in MutationView put)
    {
        if (!_kept.WantsStub(put.Key, put.Value.Length, put.Kind == MutationKind.PutReference))
        {
            return false;
        }

        DataRow.WriteStub(batch.Value(DataRow.SizeOfStub(expiresAt, put.Metadata)), revision, expiresAt, put.Metadata, Stub.Of(put.Value));
        store.Cache.Refresh(_keyspace, put.Key, put.Value);
        HasWritten = true;
        return true;
    }
}
