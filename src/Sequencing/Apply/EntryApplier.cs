using System.Diagnostics;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>What an applied entry did.</summary>
internal sealed record AppliedEntry(ProposalId Proposal, CommitOutcome[] Outcomes, StoreProgress Progress);

/// <summary>
/// Applies Raft entries to the store: the place where commands become transactions, and the only one that judges them.
/// Invariant: it uses no clock and no randomness, nothing but the entry and the state before it. Not safe for concurrent use. Whatever it
/// throws means that this member cannot go on; the entry has had no effect then. A command that nobody can read is none of that: it has no
/// effect on any member, or one bad command would stop them all, at each start again.
/// </summary>
internal sealed class EntryApplier
{
    /// <summary>Highest feature level this build can apply.</summary>
    public const int SupportedFeatureLevel = FeatureLevels.Supported;

    /// <summary>From this level on, apply judges what principals may do.</summary>
    public const int AccessFeatureLevel = FeatureLevels.Access;

    /// <summary>From this level on, values may be in parts.</summary>
    public const int LargeValuesFeatureLevel = FeatureLevels.LargeValues;

    /// <summary>The level that every hub is formed with, whatever its builds can do: all must make the same of the first entry.</summary>
    public const int FirstFeatureLevel = FeatureLevels.First;

    /// <summary>When to ask again what found the work of its entry spent. The next entry begins anew.</summary>
    internal static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    private readonly NodeStore _store;
    private readonly ApplyBatch _batch;
    private readonly IdempotencyTable _recent;
    private readonly ClusterCommands _cluster;
    private readonly ConditionEvaluator _conditions;
    private readonly PrefixDeleteQuota _prefixes;
    private readonly AccessJudge _access;
    private readonly GuardJudge _guards;
    private readonly RolloutJudge _rollouts;
    private readonly LargeValueJudge _largeValues;
    private readonly BulkJudge _bulk;
    private readonly ByteWriter _partPut = new();

    /// <param name="supportedLevel">Highest feature level that may be applied; above it a member stops.</param>
    public EntryApplier(NodeStore store, OperationWindow window, int supportedLevel = SupportedFeatureLevel)
    {
        if (!store.Progress.Subscription.IsAll)
        {
            throw new StorageException(StorageFault.Foreign, $"The data directory has {store.Progress.Subscription} only: it belonged to a replica. A hub member needs all keyspaces; use an empty directory.");
        }

        if (store.Progress.FeatureLevel > supportedLevel)
        {
            throw ClusterCommands.TooNew(store.Progress.FeatureLevel, supportedLevel);
        }

        _store = store;
        _batch = new(store) { IndexesExpiry = true, KeepsRows = true };
        _cluster = new(_batch, supportedLevel);
        _conditions = new(_batch);
        _prefixes = new(_batch);
        _rollouts = new(_batch);
        _access = new(_batch, _rollouts);
        _guards = new(_batch, _access, _rollouts);
        _largeValues = new(_batch);
        _bulk = new(_batch, _access, _rollouts, _guards, _conditions, _largeValues);
        _recent = new(window);
        using var view = store.AcquireView();
        _recent.Rebuild(view);
    }

    /// <summary>Operation ids in memory.</summary>
    public int RememberedOperations => _recent.Count;

    /// <summary>What an entry with this command would answer now by its operation id alone; null where that is new. Safe beside apply.</summary>
    internal CommitOutcome? Recall(ReadOnlySpan<byte> command, LogTime now) => _recent.Judge(CommandView.Parse(command).OperationId, ChainHash.DigestOf(command), now);

    /// <summary>The span below which an entry is applied, where its way here is traced. It has no say in what apply does.</summary>
    internal Func<ProposalId, Activity?>? SpanOf { get; set; }

    /// <summary>Hears of commands that cannot be applied, and why.</summary>
    internal Action<LogIndex, string>? OnRefused { get; set; }

    /// <summary>Applies the entry at <paramref name="index"/>; null where the store has it already.</summary>
    public AppliedEntry? Apply(LogIndex index, ReadOnlySpan<byte> entry)
    {
        if (index <= _store.Progress.AppliedIndex)
        {
            return null;
        }

        try
        {
            return Apply(index, entry, refused: null);
        }
        catch (MalformedDataException)
        {
            // Looked for only now: no entry that the leader's gate let in pays for it.
            if (FindUnreadable(entry) is not { } refused)
            {
                throw;
            }

            using (var view = _store.AcquireView())
            {
                // The first try may have remembered operations.
                _recent.Rebuild(view);
            }

            OnRefused?.Invoke(index, refused.First(problem => problem is not null)!);
            return Apply(index, entry, refused);
        }
    }

    /// <summary>For each command of the entry, what keeps it from being applied; null where there is no such command.</summary>
    private static string?[]? FindUnreadable(ReadOnlySpan<byte> entry)
    {
        var reader = new ByteReader(entry);
        EntryFormat.ReadHeader(ref reader, out var count);
        var problems = new List<string?>();
        for (var i = 0; i < count; i++)
        {
            problems.Add(CommandView.ApplyProblem(EntryFormat.ReadCommand(ref reader, out _)));
        }

        reader.ExpectEnd();
        return problems.Exists(problem => problem is not null) ? [.. problems] : null;
    }

    /// <param name="refused">For each command why it has no effect, or null.</param>
    private AppliedEntry Apply(LogIndex index, ReadOnlySpan<byte> entry, string?[]? refused)
    {
        try
        {
            var reader = new ByteReader(entry);
            var header = EntryFormat.ReadHeader(ref reader, out var count);
            using var traced = StartSpan(header.Proposal);
            _batch.Begin();
            _conditions.Begin();
            _prefixes.Begin();
            _guards.Begin();
            _largeValues.Begin();
            _bulk.Begin();
            _batch.TrackRows = JudgesRows(reader, count, refused);
            CheckChain(index, header);

            // Never back: a new leader may have stamped its first entry before it had applied the last one of the old leader.
            var now = header.LogTime > _store.Progress.LogTime ? header.LogTime : _store.Progress.LogTime;
            _recent.Advance(now);
            _recent.Corrections = _batch.FeatureLevel < FeatureLevels.TimeCorrections ? TimeCorrections.None : _rollouts.Current.Corrections;
            var outcomes = new CommitOutcome[count];
            for (var i = 0; i < count; i++)
            {
                var command = EntryFormat.ReadCommand(ref reader, out var principal);
                outcomes[i] = refused?[i] is { } problem
                    ? CommitOutcome.Invalid(problem)
                    : ApplyCommand(CommandView.Parse(command), ChainHash.DigestOf(command), principal, now);
            }

            reader.ExpectEnd();
            _batch.OperationsFloor = _recent.CountFloor;
            var applied = new AppliedEntry(header.Proposal, outcomes, _batch.Commit(index, now));
            traced.Span?.SetTag(Traces.CommandsTag, count).SetTag(Traces.IndexTag, index.Value).SetTag(Traces.RevisionTag, applied.Progress.Position.Revision.Value);
            return applied;
        }
        catch
        {
            _batch.Reset();
            throw;
        }
    }

    private GuardedSpan StartSpan(ProposalId proposal) => Traces.Source.HasListeners() && SpanOf?.Invoke(proposal) is { } raft
        ? Traces.Guard(() => Traces.Source.StartActivity(Traces.Apply, ActivityKind.Internal, raft.Context))
        : default;

    /// <summary>
    /// True where a command of the entry looks at rows, so that rows staged before it must be remembered. Everything it asks is
    /// in the entry and the state before it: members must agree on it, restarted or not.
    /// </summary>
    private bool JudgesRows(ByteReader reader, int count, string?[]? refused)
    {
        for (var i = 0; i < count; i++)
        {
            var bytes = EntryFormat.ReadCommand(ref reader, out _);
            if (refused?[i] is not null)
            {
                continue;
            }

            var command = CommandView.Parse(bytes);
            command = command.Kind == CommandKind.OnBehalf ? command.ReadOnBehalf(out _) : command;
            if (command.ConditionCount > 0
                || command.IsBulkCommit
                || command.DeletesPrefixes
                || (command.Options & (CommandOptions.SkipUnchanged | CommandOptions.KeepExpiry)) != 0
                || command.Kind is CommandKind.CreateKeyspace or CommandKind.UpdateKeyspace or CommandKind.DeleteKeyspace or CommandKind.Expire
                || command.Kind == CommandKind.FormCluster
                || (command.Kind == CommandKind.Transaction && _batch.FindKeyspace(command.Keyspace) is { } keyspace && (keyspace.Settings.SkipUnchanged || _guards.LooksAtRows(keyspace))))
            {
                return true;
            }
        }

        return false;
    }

    private void CheckChain(LogIndex index, in EntryHeader header)
    {
        // An entry made before the cluster was formed knows no chain yet.
        if (_batch.Cluster.IsNone || header.Chain == ChainHash.Empty)
        {
            return;
        }

        var chain = header.Revision == _batch.Revision ? _batch.Chain : _batch.Base.FindChain(header.Revision);
        if (chain != header.Chain)
        {
            throw new StorageException(
                StorageFault.Corrupt,
                $"Raft entry {index} expects chain {header.Chain} at revision {header.Revision}; this member has {chain?.ToString() ?? "no such revision"}. Its state has diverged from the leader's: repair this member.");
        }
    }

    private CommitOutcome ApplyCommand(in CommandView command, ChainHash requestHash, ReadOnlySpan<byte> principal, LogTime now)
    {
        switch (command.Kind)
        {
            case CommandKind.FormCluster:
                return Form(command, requestHash, now);
            case CommandKind.RaiseFeatureLevel:
                return _cluster.RaiseFeatureLevel(command);
        }

        // Before the cluster has its uuid there is nothing to write to, and no chain to write on.
        if (_batch.Cluster.IsNone)
        {
            return CommitOutcome.Unavailable;
        }

        if (_recent.Judge(command.OperationId, requestHash, now) is { } known)
        {
            return known;
        }

        if (_bulk.IsEntryFull)
        {
            return CommitOutcome.Overloaded(RetryAfter);
        }

        if (command.Kind != CommandKind.OnBehalf)
        {
            return Change(command, requestHash, principal, now);
        }

        // After the look for what was done before: a retry of a write that happened hears so, whatever became of the principal's rights.
        var wanted = command.ReadOnBehalf(out var who);
        if (PrincipalSet.Is(who))
        {
            return _batch.FeatureLevel < FeatureLevels.PrincipalSets
                ? CommitOutcome.Denied(PrincipalSet.NeedsLevel)
                : _access.Judge(who, wanted, now) ?? Change(wanted, requestHash, AccessJudge.WriterOf(who, principal), now, who);
        }

        var writer = _batch.FeatureLevel >= FeatureLevels.Trust && Author.IsUserOf(principal, who) ? principal : who;
        return _batch.FeatureLevel < AccessFeatureLevel
            ? CommitOutcome.Denied(NeedsAccessLevel)
            : _access.Judge(who, wanted, now) ?? Change(wanted, requestHash, writer, now);
    }

    /// <summary>Invariant: a secured hub gets its id and its limits in one batch, so no caller finds it without them.</summary>
    private CommitOutcome Form(in CommandView command, ChainHash requestHash, LogTime now)
    {
        command.ReadFormCluster(out var cluster, out var history, out var isLimited);
        var outcome = _cluster.Form(cluster, history);
        if (!isLimited || outcome.Kind != CommitKind.Committed)
        {
            return outcome;
        }

        var (access, id) = (_batch.NextKeyspace, command.OperationId);
        PutKeyspace(AccessPolicy.Keyspace, KeyspaceSettings.Default, id, requestHash, principal: default, now);
        return Append(access, id with { RandomLow = ~id.RandomLow }, requestHash, principal: default, FirstRights.Mutations(), now);
    }

    /// <summary>What a command of a principal hears before the hub can judge it.</summary>
    private const string NeedsAccessLevel = "The hub does not judge access rights yet. Run qs hub upgrade.";

    /// <summary>The same for guards.</summary>
    private const string NeedsGuardsLevel = "The hub does not know guards yet. Run qs hub upgrade.";

    /// <summary>The same for large values.</summary>
    private const string NeedsLargeValuesLevel = "The hub does not take large values yet. Run qs hub upgrade.";

    /// <param name="set">The <see cref="PrincipalSet"/> that has the writer's rights; empty if its name stands for them.</param>
    private CommitOutcome Change(
        in CommandView command, ChainHash requestHash, ReadOnlySpan<byte> principal, LogTime now, ReadOnlySpan<byte> set = default)
    {
        switch (command.Kind)
        {
            case CommandKind.Transaction:
                return ApplyTransaction(command, requestHash, set.IsEmpty ? principal : set, writer: principal, now);
            case CommandKind.CreateKeyspace or CommandKind.UpdateKeyspace:
                return ChangeKeyspace(command, requestHash, principal, now);
            case CommandKind.DeleteKeyspace:
                return DeleteKeyspace(command, requestHash, principal, now);
            case CommandKind.Expire:
                return Expire(command, requestHash, principal, now);
            default:
                throw new MalformedDataException($"Command kind {command.Kind} is unknown to this version.");
        }
    }

    private CommitOutcome ApplyTransaction(
        in CommandView command, ChainHash requestHash, ReadOnlySpan<byte> principal, ReadOnlySpan<byte> writer, LogTime now)
    {
        if (command.Keyspace == KeyspaceId.Catalog || _batch.FindKeyspace(command.Keyspace) is not { } keyspace)
        {
            return CommitOutcome.KeyspaceNotFound;
        }

        if (_batch.FeatureLevel < FeatureLevels.Guards && (command.Options & CommandOptions.OverrideGuard) != 0)
        {
            // The option does not exist at this level.
            return CommitOutcome.Denied(NeedsGuardsLevel);
        }

        if (_batch.FeatureLevel < LargeValuesFeatureLevel && (command.Options & CommandOptions.LargeValues) != 0)
        {
            return CommitOutcome.Denied(NeedsLargeValuesLevel);
        }

        if (command.IsBulkPart || command.IsBulkCommit)
        {
            return ApplyBulk(command, keyspace, requestHash, principal, writer, now);
        }

        if (_batch.FeatureLevel >= FeatureLevels.BulkTransactions && command.HasLoadMark)
        {
            // A mark can always be removed, even if its keyspace has been staged since.
            return (command.AddsData ? _rollouts.Judge(command, keyspace) : null) ?? LoadMarkJudge.Judge(command, keyspace, _batch)
                ?? Append(command.Keyspace, command.OperationId, requestHash, writer, command.MutationBytes, now);
        }

        if (command.IsRolloutStep)
        {
            return ApplyRolloutStep(command, requestHash, now);
        }

        if ((_rollouts.Judge(command, keyspace) ?? _conditions.Judge(command, command.Keyspace)) is { } failed)
        {
            return failed;
        }

        if (_prefixes.Judge(command, out var rows) is { } refused)
        {
            return refused;
        }

        if ((_batch.FeatureLevel >= AccessFeatureLevel ? _access.ProblemOf(command, keyspace) ?? _guards.ProblemOf(command, keyspace, principal, now) : null) is { } problem)
        {
            // By the state, so another try may be judged otherwise: not Invalid, which is final.
            var reasons = problem == AccessPolicy.UnknownRow ? ErrorReasons.UnknownAccessRow : ErrorReasons.None;
            return CommitOutcome.Denied(problem) with { Reasons = reasons };
        }

        if (((command.Options & CommandOptions.SkipUnchanged) != 0 || keyspace.Settings.SkipUnchanged) && rows == 0 && _access.MayCompare(principal, command, now)
            && _batch.WouldChangeNothing(command.Keyspace, command.MutationBytes))
        {
            return CommitOutcome.Unchanged(_batch.Revision);
        }

        // Behind that: what changes nothing needs no look at parts.
        if (_largeValues.Judge(command) is { } missing)
        {
            return missing;
        }

        _batch.TakesReferences = (command.Options & CommandOptions.LargeValues) != 0;
        return KeptExpiry.Judge(command, _batch, now, out var mutations)
            ?? _access.RevokeMachines(keyspace, ref mutations)
            ?? _guards.Judge(command, keyspace, principal, now, out var overridden)
            ?? Append(command.Keyspace, command.OperationId, requestHash, writer, mutations, now, overridden);
    }

    /// <summary>It copies what rights and guards have been asked about when it was written.</summary>
    private CommitOutcome ApplyRolloutStep(in CommandView command, ChainHash requestHash, LogTime now)
    {
        if (_rollouts.Rows is not { } rows)
        {
            return CommitOutcome.KeyspaceNotFound;
        }

        if ((_conditions.Judge(command, rows) ?? _largeValues.Judge(command)) is { } refused)
        {
            return refused;
        }

        _batch.TakesReferences = (command.Options & CommandOptions.LargeValues) != 0;
        return Append(command.Keyspace, command.OperationId, requestHash, default, command.MutationBytes, now);
    }

    private CommitOutcome ApplyBulk(
        in CommandView command, KeyspaceState keyspace, ChainHash requestHash, ReadOnlySpan<byte> principal, ReadOnlySpan<byte> writer,
        LogTime now)
    {
        if (_batch.FeatureLevel < FeatureLevels.BulkTransactions)
        {
            return BulkCommit.NeedsLevel;
        }

        var (id, operation) = (keyspace.Id, command.OperationId);
        if (command.IsBulkPart)
        {
            _partPut.Clear();
            return _bulk.JudgePart(command, keyspace, principal, now, _partPut)
                ?? Append(id, operation, requestHash, writer, _partPut.WrittenSpan, now);
        }

        _batch.TakesReferences = true;
        return _bulk.JudgeCommit(command, keyspace, principal, now, out var manifest, out var overridden)
            ?? Append(id, operation, requestHash, writer, _bulk.MutationsOf(id, manifest!), now, overridden, manifest);
    }

    private CommitOutcome ChangeKeyspace(in CommandView command, ChainHash requestHash, ReadOnlySpan<byte> principal, LogTime now)
    {
        command.ReadKeyspaceChange(out var name, out var settings, out var load);
        if (load is not null && _batch.FeatureLevel < FeatureLevels.BulkTransactions)
        {
            return BulkCommit.NeedsLevel;
        }

        var known = _batch.FindKeyspace(name);
        if (known is not null && known.Settings == settings)
        {
            return CommitOutcome.Unchanged(_batch.Revision);
        }

        if (command.Kind == CommandKind.CreateKeyspace && known is not null)
        {
            return CommitOutcome.KeyspaceExists(known.CreatedAt);
        }

        if (command.Kind == CommandKind.UpdateKeyspace && known is null)
        {
            return CommitOutcome.KeyspaceNotFound;
        }

        if (known is null && _rollouts.JudgeCreation(name) is { } reserved)
        {
            return reserved;
        }

        if (known is null && _batch.NextKeyspace.Value == uint.MaxValue)
        {
            return CommitOutcome.Invalid("All keyspace ids have been used.");
        }

        return PutKeyspace(name, settings, command.OperationId, requestHash, principal, now, LoadMarkJudge.MayMark(name) ? load : null);
    }

    private CommitOutcome PutKeyspace(
        KeyspaceName name, KeyspaceSettings settings, OperationId operationId, ChainHash requestHash, ReadOnlySpan<byte> principal,
        LogTime now, LoadKind? load = null)
    {
        var known = _batch.FindKeyspace(name);
        var row = CatalogRow.Write(known?.Id ?? _batch.NextKeyspace, settings, known?.CreatedAt ?? _batch.Revision.Next);
        var mutations = new ByteWriter();
        mutations.WriteVarint(1);
        byte[] metadata = load is { } kind ? [(byte)kind] : [];
        MutationFormat.Write(mutations, MutationKind.Put, Encoding.ASCII.GetBytes(name.Value), metadata, row);
        return Append(KeyspaceId.Catalog, operationId, requestHash, principal, mutations.WrittenSpan, now);
    }

    private CommitOutcome DeleteKeyspace(in CommandView command, ChainHash requestHash, ReadOnlySpan<byte> principal, LogTime now)
    {
        command.ReadKeyspaceName(out var name);
        if (_batch.FindKeyspace(name) is not { } known)
        {
            return CommitOutcome.KeyspaceNotFound;
        }

        if (!_rollouts.IsBeingRemoved(name) && (_rollouts.JudgeDrop(name) ?? _guards.JudgeDrop(known)) is { } refused)
        {
            return refused;
        }

        var mutations = new ByteWriter();
        mutations.WriteVarint(2);
        MutationFormat.Write(mutations, MutationKind.Delete, Encoding.ASCII.GetBytes(name.Value), default, default);
        MutationFormat.WriteDropKeyspace(mutations, known.Id);
        return Append(KeyspaceId.Catalog, command.OperationId, requestHash, principal, mutations.WrittenSpan, now);
    }

    /// <summary>Deletes what is over and was not put again since. The rest of what the command names is only noted no more.</summary>
    private CommitOutcome Expire(in CommandView command, ChainHash requestHash, ReadOnlySpan<byte> principal, LogTime now)
    {
        var expiries = command.ReadExpiries(out var keyspace);
        var exists = _batch.FindKeyspace(keyspace) is not null;
        var deletes = new ByteWriter();
        var count = 0;
        foreach (var expiry in expiries)
        {
            // By the log and not by the clock of the one who asks.
            if (expiry.At > now)
            {
                continue;
            }

            _batch.DropExpiry(expiry);
            if (exists && _batch.RowRevision(keyspace, expiry.Key.Span) == expiry.Revision)
            {
                MutationFormat.Write(deletes, MutationKind.Delete, expiry.Key.Span, default, default);
                count++;
            }
        }

        if (count == 0)
        {
            return CommitOutcome.Unchanged(_batch.Revision);
        }

        var mutations = new ByteWriter(deletes.Length + 4);
        mutations.WriteVarint(count);
        mutations.WriteRaw(deletes.WrittenSpan);
        return Append(keyspace, command.OperationId, requestHash, principal, mutations.WrittenSpan, now);
    }

    private CommitOutcome Append(
        KeyspaceId keyspace, OperationId operationId, ChainHash requestHash, ReadOnlySpan<byte> principal, ReadOnlySpan<byte> mutations, LogTime now,
        GuardKind overridden = GuardKind.None, BulkManifest? manifest = null)
    {
        var (access, guards) = (_access.Policies.After(keyspace, mutations), _guards.Policies.After(keyspace, mutations));
        var rollouts = _rollouts.Policies.After(keyspace, mutations);
        var revision = _batch.Append(
            keyspace, now, operationId, requestHash, principal, mutations,
            overridden == GuardKind.None ? default : Encoding.ASCII.GetBytes(GuardRule.WordsOf(overridden)), manifest?.ToBytes());
        _access.Policies.Become(access);
        _guards.Policies.Become(guards);
        _rollouts.Policies.Become(rollouts);
        _recent.Remember(operationId, revision, requestHash, now);
        return CommitOutcome.Committed(revision);
    }
}
