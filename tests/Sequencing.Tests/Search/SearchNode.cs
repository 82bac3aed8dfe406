using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests.Search;

/// <summary>One node of a search, and its supervisor: it starts the node again whenever that ends, and archives the data of a removed one.</summary>
/// <param name="appending">Is called with entries before they are written to the node's Raft log. If it throws, they are not written.</param>
internal sealed class SearchNode(HubMembers hub, HubMembers.Member member, HubMember address, Action<SearchNode, IReadOnlyList<RaftLogEntry>> appending, SearchLog log)
{
    private static readonly TimeSpan RestartPause = TimeSpan.FromMilliseconds(100);

    private CancellationTokenSource? _run;
    private Task _supervisor = Task.CompletedTask;
    private volatile bool _hasVotes;
    private long _lastIndex;

    public NodeId Name => address.Node;

    public HubMember Address => address;

    public HubEngine? Engine => member.Engine;

    public NodeStore? Store => member.Store;

    public bool IsStarted => _run is not null;

    /// <summary>True from the moment it opens a Raft log until its disk is wiped or archived.</summary>
    public bool HasVotes => _hasVotes;

    /// <summary>The last entry that it appended.</summary>
    public long LastIndex => Volatile.Read(ref _lastIndex);

    /// <summary>The membership in its file.</summary>
    public HubConfiguration Applied => new MemberStorage(Path.Combine(member.Path, "raft"), Name, [address]).Agreed;

    /// <param name="configured">Its <c>Hub:Members</c> at each start.</param>
    public void Start(Func<IReadOnlyList<HubMember>> configured)
    {
        if (_run is null)
        {
            member.Disk = OpenDisk;
            _run = new();
            var stop = _run.Token;
            _supervisor = Task.Run(() => SuperviseAsync(configured, stop), CancellationToken.None);
        }
    }

    /// <summary>Ends the node without a transfer of its leadership.</summary>
    public async Task KillAsync()
    {
        if (_run is { } run)
        {
            await run.CancelAsync();
            await _supervisor.WaitAsync(Eventually.Deadline, CancellationToken.None);
            _run = null;
            run.Dispose();
        }
    }

    public async Task WipeAsync()
    {
        await KillAsync();
        _hasVotes = false;
        Volatile.Write(ref _lastIndex, 0);
        if (Directory.Exists(member.Path))
        {
            Directory.Delete(member.Path, recursive: true);
        }
    }

    private StalledDisk OpenDisk(IRaftLogStore real)
    {
        _hasVotes = true;
        return new(real)
        {
            Appending = entries =>
            {
                appending(this, entries);
                Volatile.Write(ref _lastIndex, entries[^1].Index.Value);
            },
        };
    }

    private async Task SuperviseAsync(Func<IReadOnlyList<HubMember>> configured, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var isStarting = true;
            Exception end;
            try
            {
                await hub.RestartAsync(member, stop, configured());
                isStarting = false;
                end = await member.Engine!.Fault.WaitAsync(stop);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                end = e;
            }

            await hub.KillAsync(member);
            if (!stop.IsCancellationRequested)
            {
                Ended(end, isStarting);
            }

            await Task.Delay(RestartPause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void Ended(Exception why, bool isStarting)
    {
        switch (why)
        {
            case MemberRemovedException when isStarting:
                log.Note($"{Name} archives its data");
                _hasVotes = false;
                using (var directory = DataDirectory.Take(member.Path))
                {
                    directory.SetAside(TimeProvider.System.GetUtcNow());
                }

                break;
            case FormationRefusedException or NeedsRepairException { Behind: null } when _hasVotes:
                log.Violation($"{Name} lost nothing and demands a repair: {why.Message}");
                break;
            case FormationRefusedException or NeedsRepairException { Behind: null }:
                break;
            case MemberRemovedException or CrashAtAppendException:
                log.Note($"{Name} ends: {why.Message}");
                break;
            default:
                log.Violation($"{Name} ended: {why}");
                break;
        }
    }
}

/// <summary>The process ended before these entries reached its disk.</summary>
internal sealed class CrashAtAppendException() : Exception("Crashed before an append.");
