using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>Does what <see cref="MemberLifecycle"/> decides. Owns the one loop of a hub node's membership, from its start until <see cref="DisposeAsync"/>.</summary>
internal sealed partial class MemberDriver : IAsyncDisposable
{
    /// <summary>A member that waits for entries asks the leader again after this: it may have been removed.</summary>
    private static readonly TimeSpan SynchronizeLimit = TimeSpan.FromSeconds(10);

    private static readonly MemberEvent Done = new MemberEvent.Done();

    private readonly IMemberHome _home;
    private readonly RaftNodeOptions _options;
    private readonly IHubPeers? _peers;
    private readonly Func<NodeStore, RaftNodeOptions, MemberStorage, MemberFiles, HubEngine> _newEngine;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly MemberLifecycle _lifecycle;
    private readonly FormationPort _formation;
    private readonly MemberReporter _reporter;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource<HubEngine> _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _loop = Task.CompletedTask;

    // Of the data that is open. Each is null if the one before it could not be opened.
    private NodeStore? _store;
    private MemberStorage? _members;
    private MemberFiles? _files;
    private MemberCopier? _copier;

    // True if this member could not listen at its address when it opened its data.
    private bool _cannotListen;

    // Listens while the member waits for its move.
    private RaftServer? _movePort;

    [SuppressMessage("Usage", "CA2213:Disposable fields should be disposed", Justification = "Once the node serves, the engine owns this driver.")]
    private HubEngine? _engine;

    /// <param name="self">What this node tells the other members of a new hub.</param>
    public MemberDriver(
        IMemberHome home, RaftNodeOptions options, IHubPeers? peers, EmptyMember self, Func<NodeStore, RaftNodeOptions, MemberStorage, MemberFiles, HubEngine> newEngine,
        TimeProvider time, ILogger logger)
    {
        var configured = options.Members.First(member => member.Node == options.Self);
        var formation = new Formation(self, options.Members);
        _formation = new(formation, options, time, logger);
        (_home, _options, _peers, _newEngine, _time, _logger) = (home, options with { AnswerNewcomer = _formation.AnswerAsFormed }, peers, newEngine, time, logger);
        _lifecycle = new(configured, isAlone: options.Members.Count == 1, formation);
        _reporter = new(configured, options.Report, formation, logger);
    }

    /// <summary>Ends only by <see cref="StopAsync"/>, or with the reason why the node must stop.</summary>
    public Task Loop => _loop;

    /// <summary>Any thread may read it.</summary>
    public LifecycleState State => _lifecycle.State;

    /// <summary>Its gateway and its grains hold the store from then on.</summary>
    private bool IsServing => _ready.Task.IsCompleted;

    /// <summary>
    /// Returns the engine when the node is a voter, or a fenced one that does not reach the restored hub; the caller owns it
    /// then. If this throws, nothing is left running.
    /// </summary>
    public async Task<HubEngine> StartAsync(CancellationToken cancellation)
    {
        _loop = RunAsync();
        try
        {
            await Task.WhenAny(_ready.Task, _loop).WaitAsync(cancellation).ConfigureAwait(false);
            await (IsServing ? Task.CompletedTask : _loop).ConfigureAwait(false);
            return await _ready.Task.ConfigureAwait(false);
        }
        catch
        {
            await DisposeAsync().ConfigureAwait(false);
            await CloseAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task RunAsync()
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var started = _time.GetTimestamp();
        for (var actions = MemberLifecycle.Start(); ;)
        {
            var result = await ExecuteAsync(actions).ConfigureAwait(false);

            // Before the facts are read: a change after that ends the next wait.
            Volatile.Write(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously));
            var (before, facts) = (_lifecycle.State, ReadFacts());
            actions = _lifecycle.Handle(result, facts, _time.GetElapsedTime(started));
            if (_lifecycle.State != before)
            {
                _reporter.OnEntered(_lifecycle.State, before, facts);

                // Only a node that is forming or waits for its move listens, and Raft needs the port.
                await ClosePortAsync().ConfigureAwait(false);
            }
        }
    }

    private MemberFacts ReadFacts()
    {
        var facts = new MemberFacts
        {
            Store = _store?.Progress ?? StoreProgress.Empty, IsReplaced = _store?.Fence.IsReplaced == true, HasOthers = IsServing ? _peers is not null : _home.HasOthers,
            IsJoining = _files?.IsJoining == true, Behind = _files?.Behind, Committed = _files?.Committed, Raft = _engine?.Raft.Status ?? default,
        };
        return _members is null ? facts : facts with { Members = _members.Agreed, IsMisplaced = IsMisplaced(_members) };
    }

    /// <summary>A member that has never moved keeps its address for as long as it can listen there, whatever its settings say.</summary>
    private bool IsMisplaced(MemberStorage members)
    {
        if (members.Agreed.Members.FirstOrDefault(member => member.Node == _options.Self) is not { } self
            || (_options.MayMove && members.Agreed.Members.Count == 1))
        {
            return false;
        }

        var address = members.Addresses.Of(self);
        return _engine?.Raft.Session is { } session
            ? session.Address != address
            : address != _options.Configured && (_cannotListen || members.Addresses.Find(self) is not null);
    }

    private Task ListenForMoveAsync(CancellationToken cancellation)
    {
        var (store, addresses) = (_store!, _members!.Addresses);
        _movePort = new(cluster: null, NewNetwork(), static _ => { }, moves => moves.ApplyTo(addresses, store.Progress), _logger);
        return _movePort.StartAsync(_options.ListenAt(_options.Configured), cancellation);
    }

    private async Task ClosePortAsync()
    {
        await _formation.DisposeAsync().ConfigureAwait(false);
        if (Interlocked.Exchange(ref _movePort, null) is { } port)
        {
            await port.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task<MemberEvent> ExecuteAsync(IReadOnlyList<MemberAction> actions)
    {
        var result = Done;
        foreach (var action in actions)
        {
            _stop.Token.ThrowIfCancellationRequested();
            if (ReasonToEnd(action) is { } why)
            {
                throw why;
            }

            try
            {
                result = Write(action) ? Done : await CallAsync(action, _stop.Token).ConfigureAwait(false);
            }
            catch (Exception e) when (e is NeedsRepairException or StorageException { Fault: StorageFault.Corrupt })
            {
                return new MemberEvent.Corrupted(e);
            }
        }

        // A learner's engine is not watched by its owner yet.
        return _lifecycle.State == LifecycleState.Learner && _engine is { Fault.IsCompleted: true } ? await FailedAsync(_engine).ConfigureAwait(false) : result;
    }

    private static async Task<MemberEvent> FailedAsync(HubEngine engine) => await engine.Fault.ConfigureAwait(false) switch
    {
        StorageException { Fault: StorageFault.Corrupt } corrupt => new MemberEvent.Corrupted(corrupt),
        var other => throw other,
    };

    private Exception? ReasonToEnd(MemberAction action) => action switch
    {
        MemberAction.End end => end.Why,
        _ when _home.CanArchive && !IsServing => null,
        MemberAction.DemandRepair repair => repair.Why,
        MemberAction.Archive { Why: var why } => why as MemberRemovedException ?? new($"'{_options.Self}' is not a member of its hub."),
        MemberAction.Report { Notice: MemberNotice.HubRestored } when !_home.CanArchive => MemberRemovedException.Restored(),
        _ => null,
    };

    /// <summary>The actions that do not wait for anything but the disk. False for the others.</summary>
    private bool Write(MemberAction action)
    {
        switch (action)
        {
            case MemberAction.Form form:
                _options.BeforeForming?.Invoke();

                // In this order: a node that has members never asks the others again.
                _files!.SetFirstLevel(form.Level);
                _members!.Form();
                _reporter.LogFormed(_options.Members.Count);
                return true;
            case MemberAction.SetJoining joining:
                _files!.SetJoining(joining.IsJoining);
                return true;
            case MemberAction.SetBehind behind:
                _files!.SetBehind(behind.AtLeast);
                return true;
            case MemberAction.SetCommitted committed:
                _files!.SetCommitted(committed.Entry);
                return true;
            case MemberAction.SetMembers { Members: { } members }:
                _members!.Adopt(members);
                return true;
            case MemberAction.SetMembers:
                _members!.Forget();
                return true;
            case MemberAction.InstallSnapshot:
                _copier!.InstallSnapshot();
                return true;
            case MemberAction.BeginLog begin:
                _copier!.BeginLog(begin.Source);
                return true;
            case MemberAction.Ready:
                _ready.TrySetResult(StartEngine());
                return true;
            case MemberAction.Report { Notice: MemberNotice.HubRestored }:
                _reporter.ReportRestore(_store!.Fence.Heard);
                return true;
            case MemberAction.Report { Notice: MemberNotice.Misplaced }:
                _reporter.LogMisplaced(_options.Self, _engine!.Misplacement);
                return true;
            case MemberAction.Report notice:
                _reporter.Report(notice);
                return true;
            case MemberAction.DemandRepair repair:
                _reporter.DemandRepair(repair.Why);
                return true;
            default:
                return false;
        }
    }

    private async Task<MemberEvent> CallAsync(MemberAction action, CancellationToken stop)
    {
        switch (action)
        {
            case MemberAction.AskMembers:
                await _formation.AskAsync(stop).ConfigureAwait(false);
                _reporter.ReportForming();
                return Done;
            case MemberAction.AskLeader:
                MembershipAnswer? answer = null;
                await UntilChangedAsync(async end => answer = await (_peers?.AskAsync(end) ?? Task.FromResult(answer)).ConfigureAwait(false)).ConfigureAwait(false);
                return new MemberEvent.LeaderAsked(answer);
            case MemberAction.CopyLog copy:
                return await _copier!.CopyLogAsync(copy.AtLeast, stop).ConfigureAwait(false);
            case MemberAction.ReceiveSnapshot receive:
                return await _copier!.ReceiveSnapshotAsync(receive.AtLeast, stop).ConfigureAwait(false);
        }

        await (action switch
        {
            MemberAction.Open => OpenAsync(stop),
            MemberAction.Wait wait => UntilChangedAsync(end => Task.Delay(wait.Time, _time, end)),
            MemberAction.TellCommitted tell => _copier!.TellCommittedAsync(_members!.Agreed.Members, tell.Entry, NewNetwork(), stop),
            MemberAction.StartRaft => StartRaftAsync(stop),
            MemberAction.StopRaft => _engine?.Raft.StopAsync() ?? Task.CompletedTask,
            MemberAction.ListenForMove => ListenForMoveAsync(stop),
            MemberAction.RequestPromotion => UntilChangedAsync(_peers!.RequestMembershipAsync),
            MemberAction.Initialize => _engine!.InitializeAsync(_files!.FirstLevel, stop),
            MemberAction.Synchronize => UntilChangedAsync(_engine!.Raft.SynchronizeAsync, SynchronizeLimit),
            MemberAction.Archive archive => ArchiveAsync(archive.Why),
            _ => throw new ArgumentOutOfRangeException(nameof(action)),
        }).ConfigureAwait(false);
        return Done;
    }

    private void OnChanged() => Volatile.Read(ref _changed).TrySetResult();

    /// <summary>Cancels a call or a wait if Raft has news, which may make it pointless.</summary>
    private async Task UntilChangedAsync(Func<CancellationToken, Task> call, TimeSpan? limit = null)
    {
        using var over = new CancellationTokenSource(limit ?? Timeout.InfiniteTimeSpan, _time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, over.Token);
        var calling = call(end.Token);
        var hasNews = _engine?.Raft.Session is not null || _movePort is not null;
        await Task.WhenAny(calling, !hasNews ? calling : Volatile.Read(ref _changed).Task).ConfigureAwait(false);
        await end.CancelAsync().ConfigureAwait(false);
        await calling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Token.ThrowIfCancellationRequested();
    }

    private async Task OpenAsync(CancellationToken cancellation)
    {
        var directory = _options.LogDirectory;
        _store = await _home.OpenAsync(cancellation).ConfigureAwait(false);
        _members = new(directory, _options.Self, _options.Members);
        _members.MembersChanged += OnChanged;
        _members.Addresses.Changed += OnChanged;
        _cannotListen = _members.Located.Any(
            member => member.Node == _options.Self && member != _options.Configured && !_options.CanListenAt(member));
        _store.Fence.Changed += OnChanged;
        _files = new(directory, _store.Directory.JoiningMark);
        _copier = _peers is null ? null : new(_store, _files, _options, _peers);
        if (RaftFiles.AreIn(directory))
        {
            _options.Report("moving its Raft log into the database");
            LogMovingLog(directory);
            await RaftFiles.MoveAsync(_store, directory, _options.ChunkBytes, _members.Endpoints, cancellation).ConfigureAwait(false);
        }
        else if (Directory.Exists(directory))
        {
            RaftFiles.DeleteRest(directory);
        }
    }

    private RaftNetwork NewNetwork()
    {
        var network = RaftNetwork.ForRequests(_options, _store!, _time, _logger);
        network.AddressOf = _members!.Addresses.Of;
        return network;
    }

    private async Task StartRaftAsync(CancellationToken cancellation)
    {
        // A snapshot that was begun, and then not needed.
        _copier?.Dispose();
        _store!.DiscardIncoming();
        await StartEngine().Raft.StartAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Starts all of it but Raft, once.</summary>
    private HubEngine StartEngine()
    {
        if (_engine is null)
        {
            _engine = _newEngine(_store!, _options, _members!, _files!);
            _engine.Raft.Changed = OnChanged;
            _engine.Start();
        }

        return _engine;
    }

    private async Task ArchiveAsync(Exception why)
    {
        var reason = _store?.Fence.IsReplaced == true ? "The hub was restored from a backup." : why.Message;
        await CloseAsync().ConfigureAwait(false);
        _home.Archive(reason);
    }

    private async Task CloseAsync()
    {
        _copier?.Dispose();
        if (_engine is not null)
        {
            await _engine.DisposeAsync().ConfigureAwait(false);
        }

        (_store, _members, _files, _copier, _engine) = (null, null, null, null, null);
    }

    /// <summary>Ends the loop. Raft continues.</summary>
    public async Task StopAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync().ConfigureAwait(false);
        await ClosePortAsync().ConfigureAwait(false);
        _copier?.Dispose();
        _stop.Dispose();
    }

    [LoggerMessage(15, LogLevel.Information, "Moving the Raft log from files in {Directory} into the database")]
    private partial void LogMovingLog(string directory);
}
