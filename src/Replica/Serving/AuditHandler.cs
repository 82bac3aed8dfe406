using System.Text;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Tells from this node's change log who changed what, the newest first. Each answer looks at a bounded part of the log, and says where to go on, at any
/// node. What a region's log does not have, the hub answers.
/// </summary>
internal sealed class AuditHandler(NodeContext node, ReadHandler reads)
{
    /// <summary>Records that are looked at for one answer.</summary>
    private const int MaxRecords = 10_000;

    private readonly AccessGate _access = new(node);

    public async ValueTask<AuditAnswer> ReadAsync(AuditRequest request, CancellationToken cancellation)
    {
        if (ProblemOf(request) is { } problem)
        {
            return Refuse(ReadStatus.Invalid, node.Answer(node.Store.Progress), problem);
        }

        ValueTask<AuditAnswer> Forward(IGrainFactory hub, CancellationToken stop) => hub.GetGrain<ICatalogGrain>(0).Audit(request, stop);
        var answer = await reads.AnswerAsync(request.Requirement, view => Read(view, request), Forward, Refuse, cancellation).ConfigureAwait(false);
        return answer.Status != ReadStatus.TooOld || node.Role == NodeRole.Hub
            ? answer
            : await reads.ForwardAsync(Forward, cancellation).ConfigureAwait(false)
                ?? Refuse(ReadStatus.Unavailable, answer.Context, $"{answer.Problem} The hub, which may have more, did not answer.");
    }

    private static string? ProblemOf(AuditRequest request) =>
        request.Keyspace is { } keyspace && !KeyspaceName.TryParse(keyspace.Value, out _) ? "Invalid keyspace name."
        : request.Limit is < 1 or > Limits.MaxScanRows ? $"The limit is {request.Limit}; it must be 1 to {Limits.MaxScanRows}."
        : Math.Max(request.Prefix.Length, request.KeysAfter.Length) > Limits.MaxKeyBytes ? "The prefix or the key is too long."
        : null;

    /// <summary>Rejects a caller for whom the filter would leave nothing, so that no one takes that for an empty audit.</summary>
    /// <param name="who">Null for a caller who may see all of it.</param>
    private ReadRefusal? Judge(View view, AuditRequest request, out Principal? who)
    {
        who = null;
        if (request.Requirement.OnBehalf is not { } principal)
        {
            return null;
        }

        if (_access.Admit(view, principal, out var rights) is var refusal
            && (refusal is not null || AdminRights.Permits(rights, AdminOperation.ReadAudit)))
        {
            return refusal;
        }

        who = rights;
        var name = request.Keyspace?.Value;
        bool Changes(string? keyspace) => keyspace is not null && !rights.ForAuthors(_access.RightsOf(view, keyspace)).IsEmpty;
        if (name is null ? !rights.IsReadOnly : Changes(name) || Changes(node.Store.Rollouts.Of(view).Find(name)?.Next))
        {
            return null;
        }

        var problem = $"'{PrincipalSet.Shown(principal)}' may not read this audit: that takes --audit, or --write for the keys";
        return _access.FindStale(view, principal, member => !member.IsReadOnly || member.May(AccessRight.Audit))
            ?? (request.Keyspace is { } named ? _access.Judge(view, principal, named) : null) ?? new(ReadStatus.Denied, problem);
    }

    private AuditAnswer Read(View view, AuditRequest request)
    {
        if (Judge(view, request, out var who) is { } refusal)
        {
            return Refuse(refusal.Status, node.Answer(view.Progress), refusal.Problem);
        }

        var from = request.UpTo ?? view.Position.Revision;
        if (from > view.Position.Revision)
        {
            return Refuse(ReadStatus.NotYet, node.Answer(view.Progress), node.PauseProblem);
        }

        // Of the log of others this node may have nothing, or not enough.
        var (isHub, hasAll) = (node.Role == NodeRole.Hub, view.Progress.Subscription.IsAll);
        AuditAnswer AskHub(Revision oldest) =>
            Refuse(ReadStatus.TooOld, node.Answer(view.Progress), $"The change log of this node begins at revision {oldest}.");
        if (!isHub && ((!hasAll && request.Keyspace is null) || from < view.Progress.Oldest))
        {
            return AskHub(view.Progress.Oldest);
        }

        var search = new Search(view, request, from, who, _access);
        bool? isWhole;
        if (request.Keyspace is { } name)
        {
            if (node.Store.Rollouts.Resolve(view, name, RolloutPlan.NoRegions) is not { } keyspace)
            {
                return Refuse(ReadStatus.KeyspaceNotFound, node.Answer(view.Progress), null);
            }

            var next = node.Store.Rollouts.Of(view).Find(name.Value) is { } staged && staged.Name == name.Value
                ? view.FindKeyspace(KeyspaceName.Parse(staged.Next))
                : null;
            if (!isHub && (view.FindKeyspace(keyspace.Id) is null || (next is not null && view.FindKeyspace(next.Id) is null)))
            {
                return AskHub(view.Progress.Oldest);
            }

            isWhole = next is not null ? search.LookAtWrites(keyspace.Id, next) : search.LookAt(keyspace.Id, from);
        }
        else
        {
            isWhole = search.LookAtAll();
        }

        if (search is { TooLarge: { } large, Found: [] })
        {
            var problem = $"Revision {large} has too many keys for this version of the program. Upgrade qs or the dashboard.";
            return Refuse(ReadStatus.Invalid, node.Answer(view.Progress), problem);
        }

        // Without the parts of a bulk transaction, the log begins after it.
        var oldest = search.Lost?.Next ?? view.Progress.Oldest;
        isWhole = search.Lost is null ? isWhole : false;
        var isHubNext = isWhole == false && !isHub;
        var upTo = search.Lost ?? (isHubNext && hasAll ? new(oldest.Value - 1) : search.Next);
        return isHubNext && upTo >= from
            ? AskHub(oldest)
            : new(ReadStatus.Ok, node.Answer(view.Progress), [.. search.Found], upTo, isWhole is null || isHubNext, oldest, null);
    }

    private static AuditAnswer Refuse(ReadStatus status, AnswerContext context, string? problem) => new(status, context, [], default, false, default, problem);

    /// <summary>One look back at a View.</summary>
    /// <param name="who">Sees only what it may change; null for all.</param>
    private sealed class Search(View view, AuditRequest request, Revision from, Principal? who, AccessGate access)
    {
        private readonly Revision _from = from;
        private readonly byte[]? _principal = request.Principal is { } name ? Encoding.UTF8.GetBytes(name) : null;
        private readonly Dictionary<KeyspaceId, KeyspaceName?> _names = [];
        private readonly Dictionary<KeyspaceId, AccessScope> _scopes = [];
        private int _looked;
        private int _foundBytes;
        private long _read;

        public List<AuditedRevision> Found { get; } = [];

        /// <summary>Everything behind this was looked at.</summary>
        public Revision Next { get; private set; } = from;

        /// <summary>The bulk transaction at which it has stopped, because the node lacks its parts.</summary>
        public Revision? Lost { get; private set; }

        /// <summary>The bulk transaction at which it has stopped, because the caller wants all its keys in one answer.</summary>
        public Revision? TooLarge { get; private set; }

        /// <summary>Null where it has stopped on the way, else whether it has come to the first change that there ever was.</summary>
        public bool? LookAt(KeyspaceId keyspace, Revision upTo)
        {
            using var past = view.OpenPast(keyspace);
            for (var more = past.Seek(upTo); more; more = past.Previous())
            {
                if (!Take(past.Record))
                {
                    return null;
                }
            }

            return past.IsWhole;
        }

        /// <summary>As <see cref="LookAt"/> for a staged keyspace: its writers' keyspace, and itself before that was created.</summary>
        public bool? LookAtWrites(KeyspaceId stable, KeyspaceInfo next) =>
            _from < next.CreatedAt ? LookAt(stable, _from)
            : LookAt(next.Id, _from) is var isWhole && isWhole == true ? LookAt(stable, next.CreatedAt)
            : isWhole;

        /// <inheritdoc cref="LookAt"/>
        public bool? LookAtAll()
        {
            using var log = view.OpenLog();
            for (var more = log.SeekForPrevious(_from); more; more = log.Previous())
            {
                // The chain is not followed: nothing is built on this, and the scrub looks for damage.
                RecordView record;
                try
                {
                    record = RecordView.Parse(log.Record);
                }
                catch (MalformedDataException e)
                {
                    throw new StorageException(StorageFault.Corrupt, $"The change-log record of revision {log.Revision} is corrupted. {e.Message}", e);
                }

                if (!Take(record))
                {
                    return null;
                }
            }

            return view.Progress.Oldest <= Revision.None.Next;
        }

        /// <summary>False where it is enough.</summary>
        private bool Take(in RecordView record)
        {
            var keyspace = record.Header.Keyspace;
            var (kind, name) = keyspace == KeyspaceId.Catalog ? ReadCatalog(record) : (default, NameOf(keyspace));
            var batch = BatchId.Of(record.Header.OperationId)?.ToString();
            var keys = new ShownKeys(request);
            if ((_principal is null || Author.Matches(record.Principal, _principal)) && (request.Batch is null || request.Batch == batch))
            {
                if (keyspace == KeyspaceId.Catalog)
                {
                    if (request.Prefix.Length == 0
                        && (who is null || (name is { } changed && who.MayManage(access.RightsOf(view, changed.Value)))))
                    {
                        keys.Add(kind, default);
                    }
                }
                else if (record.IsBulk && !ScopeOf(keyspace).IsEmpty && !view.HasChangesOf(record))
                {
                    Lost = record.Header.Revision;
                    return false;
                }
                else if (!keys.TryRead(view, record, ScopeOf(keyspace)))
                {
                    TooLarge = record.Header.Revision;
                    return false;
                }
            }

            // Parts of a large value or of a bulk transaction are no change that anybody knows of.
            if (keys.Count > 0)
            {
                Found.Add(new(
                    record.Header.Revision, view.ToWall(record.Header.LogTime),
                    record.Principal.IsEmpty ? null : Encoding.UTF8.GetString(record.Principal), name, [.. keys.Named], keys.Count)
                {
                    OverriddenGuards = record.OverriddenGuards.IsEmpty ? null : Encoding.ASCII.GetString(record.OverriddenGuards),
                    PutCount = keys.Puts, DeleteCount = keys.Deletes, Batch = batch,
                });
                _foundBytes += (2 * ShownKeys.FrameBytes) + record.Principal.Length + keys.NamedBytes;
            }

            Next = new(record.Header.Revision.Value - 1);
            _read += record.Bytes.Length + keys.ReadBytes;
            return Found.Count < request.Limit && _foundBytes < Limits.MaxBatchBytes && _read < Limits.MaxReadBytes
                && ++_looked < MaxRecords && request.KeysAfter.Length == 0;
        }

        private KeyspaceName? NameOf(KeyspaceId keyspace) =>
            _names.TryGetValue(keyspace, out var known) ? known : _names[keyspace] = view.FindKeyspace(keyspace)?.Name;

        /// <summary>No writer can change a deleted keyspace, and its name may belong to another team now.</summary>
        private AccessScope ScopeOf(KeyspaceId keyspace) => _scopes.TryGetValue(keyspace, out var known) ? known
            : _scopes[keyspace] = Narrow(who is null ? AccessScope.All : access.AuthorsShown(view, request.Requirement.OnBehalf, keyspace));

        private AccessScope Narrow(AccessScope scope) => scope.Include(request.Prefix.Span)
            ? new([request.Prefix.Memory])
            : new([.. scope.Disjoint().Where(prefix => prefix.Span.StartsWith(request.Prefix.Span))]);

        /// <summary>What was done to a keyspace. From its end on, records before it have a name again.</summary>
        private (ChangeKind Kind, KeyspaceName? Name) ReadCatalog(in RecordView record)
        {
            var (kind, name, dropped) = RecordChanges.OfCatalog(record);
            if (dropped is { } id)
            {
                _names[id] = name;
            }

            return (kind, name);
        }
    }
}
