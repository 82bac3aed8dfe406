using System.Text;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Policies;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>
/// Tells from this node's change log who changed what, the newest first. Each answer looks at a bounded part of the log, and says where to go on, at any
/// node. What a region's log does not have, the hub answers.
/// </summary>
internal sealed class AuditHandler(NodeContext node, ReadHandler reads)
{
    /// <summary>Records that are looked at for one answer.</summary>
    private const int MaxRecords = 10_000;

    /// <summary>Keys that are named of one revision: a transaction can have 10,000.</summary>
    private const int MaxKeys = 20;

    /// <summary>What a revision or a key takes in an answer beside names and keys, bytes, at most.</summary>
    private const int FrameBytes = 50;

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
        if (node.Role != NodeRole.Hub && (!view.Progress.Subscription.IsAll || from < view.Progress.Oldest))
        {
            return Refuse(ReadStatus.TooOld, node.Answer(view.Progress), $"The change log of this node begins at revision {view.Progress.Oldest}.");
        }

        var search = new Search(view, request, from, who, _access);
        bool? isWhole;
        if (request.Keyspace is { } name)
        {
            if (node.Store.Rollouts.Resolve(view, name, RolloutPlan.NoRegions) is not { } keyspace)
            {
                return Refuse(ReadStatus.KeyspaceNotFound, node.Answer(view.Progress), null);
            }

            isWhole = node.Store.Rollouts.Of(view).Find(name.Value) is { } staged && staged.Name == name.Value
                && view.FindKeyspace(KeyspaceName.Parse(staged.Next)) is { } next
                ? search.LookAtWrites(keyspace.Id, next)
                : search.LookAt(keyspace.Id, from);
        }
        else
        {
            isWhole = search.LookAtAll();
        }

        var isHubNext = isWhole == false && node.Role != NodeRole.Hub;
        return new(
            ReadStatus.Ok, node.Answer(view.Progress), [.. search.Found], isHubNext ? new(view.Progress.Oldest.Value - 1) : search.Next, isWhole is null || isHubNext, view.Progress.Oldest,
            null);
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
            var (keys, count, name) = keyspace == KeyspaceId.Catalog ? ReadCatalog(record) : default;
            if (_principal is null || Author.Matches(record.Principal, _principal))
            {
                if (keyspace != KeyspaceId.Catalog)
                {
                    ((keys, count), name) = (ReadKeys(record, ScopeOf(keyspace)), NameOf(keyspace));
                }
                else if (who is not null && !(name is { } changed && who.MayManage(access.RightsOf(view, changed.Value))))
                {
                    count = 0;
                }

                // Parts of a large value are no change that anybody knows of.
                if (count > 0)
                {
                    Found.Add(new(
                        record.Header.Revision, view.ToWall(record.Header.LogTime),
                        record.Principal.IsEmpty ? null : Encoding.UTF8.GetString(record.Principal), name, keys!, count)
                    {
                        OverriddenGuards = record.OverriddenGuards.IsEmpty ? null : Encoding.ASCII.GetString(record.OverriddenGuards),
                    });
                    _foundBytes += FrameBytes + record.Principal.Length + keys!.Sum(key => FrameBytes + key.Key.Length);
                }
            }

            Next = new(record.Header.Revision.Value - 1);
            _read += record.Bytes.Length;
            return Found.Count < request.Limit && _foundBytes < Limits.MaxBatchBytes && _read < Limits.MaxReadBytes && ++_looked < MaxRecords;
        }

        private KeyspaceName? NameOf(KeyspaceId keyspace) =>
            _names.TryGetValue(keyspace, out var known) ? known : _names[keyspace] = view.FindKeyspace(keyspace)?.Name;

        /// <summary>No writer can change a deleted keyspace, and its name may belong to another team now.</summary>
        private AccessScope ScopeOf(KeyspaceId keyspace) =>
            who is null ? AccessScope.All
            : _scopes.TryGetValue(keyspace, out var known) ? known
            : _scopes[keyspace] = access.AuthorsShown(view, request.Requirement.OnBehalf, keyspace);

        private (AuditedKey[] Keys, int Count) ReadKeys(in RecordView record, AccessScope shown)
        {
            var keys = new List<AuditedKey>();
            var count = 0;
            RecordChanges.Visit(record, (kind, change) =>
            {
                var isShown = kind == ChangeKind.PrefixDeleted ? shown.Overlaps(change.Key) : shown.Include(change.Key);
                if (isShown && (++count <= MaxKeys || request.WithAllKeys))
                {
                    keys.Add(new(kind, new(change.Key.ToArray())));
                }
            });
            return ([.. keys], count);
        }

        /// <summary>What was done to a keyspace. From its end on, records before it have a name again.</summary>
        private (AuditedKey[] Keys, int Count, KeyspaceName? Name) ReadCatalog(in RecordView record)
        {
            var (kind, name, dropped) = RecordChanges.OfCatalog(record);
            if (dropped is { } id)
            {
                _names[id] = name;
            }

            return ([new(kind, default)], 1, name);
        }
    }
}
