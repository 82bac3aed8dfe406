using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// A policy as the batch sees it: a command behind a change of its rows in the same entry is judged by the change. What it keeps between entries is a
/// function of the state, so members agree whether they were restarted or not. Whoever asks while nothing has changed causes no read and no allocation.
/// </summary>
internal sealed class StagedPolicy<T>(ApplyBatch batch) where T : class, IRowPolicy<T>
{
    private T _policy = T.Empty;

    // The state of the keyspace that the policy was read from: its chain names it exactly.
    private (KeyspaceId Id, ChainHash Chain) _readFrom;

    // Which keyspace has the name of the policy, and the chain of the catalog that says so.
    private KeyspaceId? _keyspace;
    private ChainHash _catalog;

    public T Current
    {
        get
        {
            if (State is not { } state)
            {
                return T.Empty;
            }

            if (_readFrom.Id != state.Id || _readFrom.Chain != state.Chain)
            {
                (_policy, _readFrom) = (PolicyRows.Read<T>(batch.Base, state.Id), (state.Id, state.Chain));
            }

            return _policy;
        }
    }

    /// <summary>Whether a keyspace is that of the policy.</summary>
    public bool IsOf(KeyspaceId keyspace) => State?.Id == keyspace;

    private KeyspaceState? State
    {
        get
        {
            var catalog = batch.FindKeyspace(KeyspaceId.Catalog)!.Chain;
            if (_catalog != catalog)
            {
                (_catalog, _keyspace) = (catalog, batch.FindKeyspace(T.Keyspace)?.Id);
            }

            return _keyspace is { } id ? batch.FindKeyspace(id) : null;
        }
    }

    /// <summary>What the policy will be after a record; null where that does not touch it. To be asked before the record is staged: rows of the batch cannot be listed.</summary>
    public T? After(KeyspaceId keyspace, ReadOnlySpan<byte> mutations) => IsOf(keyspace) ? IRowPolicy<T>.WithMutations(Current, mutations) : null;

    /// <summary>The record is staged.</summary>
    /// <param name="policy">What <see cref="After"/> said.</param>
    public void Become(T? policy)
    {
        if (policy is not null && State is { } state)
        {
            (_policy, _readFrom) = (policy, (state.Id, state.Chain));
        }
    }
}
