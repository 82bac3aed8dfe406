using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>The actions of <see cref="LifecycleState.Copying"/> on one store. Each is a single attempt.</summary>
internal sealed class MemberCopier(NodeStore store, MemberFiles files, RaftNodeOptions options, IHubPeers peers) : IDisposable
{
    private IncomingSnapshot? _received;

    public Task<MemberEvent> CopyLogAsync(LogIndex atLeast, CancellationToken cancellation) => AttemptAsync(
        async () => await peers.CopyLogAsync(store, atLeast, RaiseCommitted, cancellation).ConfigureAwait(false) is { } source
            ? new MemberEvent.LogCopied(source)
            : new MemberEvent.LogUnusable(),
        cancellation);

    private void RaiseCommitted(RaftFloor entry)
    {
        // The term is missing if the upstream no longer has the entry in its Raft log.
        if (entry.Term != default && (files.Committed is not { } known || known.Index < entry.Index))
        {
            files.SetCommitted(entry);
        }
    }

    public Task<MemberEvent> ReceiveSnapshotAsync(LogIndex atLeast, CancellationToken cancellation) => AttemptAsync(
        async () =>
        {
            Dispose();
            (_received, var agreed) = await peers.ReceiveAsync(store, atLeast, cancellation).ConfigureAwait(false);
            return new MemberEvent.SnapshotReceived(new(_received.Header!.Progress, _received.Header.AppliedTerm, agreed));
        },
        cancellation);

    private static async Task<MemberEvent> AttemptAsync(Func<Task<MemberEvent>> copy, CancellationToken cancellation)
    {
        try
        {
            return await copy().ConfigureAwait(false);
        }
        catch (Exception e) when (e is not (OutOfMemoryException or StorageException or MemberRemovedException) && !cancellation.IsCancellationRequested)
        {
            // The peers have logged it.
            return new MemberEvent.CopyFailed();
        }
    }

    public void InstallSnapshot()
    {
        using var snapshot = _received!;
        _received = null;
        var applied = snapshot.Header!.Progress.AppliedIndex;
        if (applied == LogIndex.None)
        {
            // A restored hub that has applied no entry yet. Its Raft log begins with the first.
            store.Install(snapshot, joins: true);
        }
        else if (applied > store.Progress.AppliedIndex)
        {
            RaftLogStore.Install(store, options.LogDirectory, snapshot);
        }
    }

    public void BeginLog(MemberState source) => RaftLogStore.Begin(store, options.LogDirectory, source.Progress, source.AppliedTerm);

    /// <summary>A member that does not answer is told at the next attempt.</summary>
    public async Task TellCommittedAsync(IEnumerable<HubMember> members, RaftFloor entry, RaftNetwork network, CancellationToken cancellation)
    {
        await Task.WhenAll(members.Where(member => member.Node != options.Self).Select(TellAsync)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        async Task TellAsync(HubMember member)
        {
            using var channel = new RaftChannel(member, network);
            await channel.AskAsync(new CommittedRequest(entry), cancellation).ConfigureAwait(false);
        }
    }

    public void Dispose()
    {
        _received?.Dispose();
        _received = null;
    }
}
