using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// What a client has seen: the position no read may fall behind, and the log time from which new operation ids are made.
/// Thread-safe. Invariant: within one history the position only grows, and a history is only left for one that replaces it, or if
/// an operator has dismissed it. A cluster is only left if the application sets the token, or with <see cref="MayChangeCluster"/>.
/// </summary>
internal sealed class Session(TimeProvider time)
{
    /// <summary>Log time older than this is asked for again: an id made from it could already be too old to be remembered.</summary>
    private static readonly TimeSpan MaxLogTimeAge = TimeSpan.FromSeconds(30);

    /// <summary>The principal that this session is of, where it is in a node that answers for others.</summary>
    public string? OnBehalf { get; init; }

    /// <summary>The <see cref="CredentialId"/> with which <see cref="OnBehalf"/> was authenticated.</summary>
    public string? Credential { get; init; }

    /// <summary>Gives the <see cref="Author"/> of its writes, or null. Asked for each call: a certificate can be replaced. To be set before the first write.</summary>
    public Func<string?>? Writer { get; set; }

    /// <summary>Null for a client without a certificate.</summary>
    public WriteTokens? Tokens { get; set; }

    /// <summary>True if the caller can set the options of the client, so that an error may name one.</summary>
    public bool IsOfApplication { get; set; }

    /// <inheritdoc cref="QuicksilverClientOptions.AllowStaleWhenCutOff"/>
    public bool AllowsStale { get; set; }

    /// <summary>
    /// Only the session of readers has it. If it returns true, the session continues in the cluster of a node that has refused it.
    /// </summary>
    public Func<bool>? MayChangeCluster { get; set; }

    /// <summary>Also learns what this session sees, so that a get over the same link is not older than a table.</summary>
    public Session? Parent { get; init; }

    /// <summary>Grows when the session leaves a cluster. In the next one, the ids of keyspaces stand for other keyspaces.</summary>
    public int Generation => _generation;

    private readonly Lock _gate = new();
    private ClusterUuid _cluster;
    private LogPosition _position;
    private LogTime _logTime;
    private long _logTimeAt;
    private bool _hasLogTime;
    private bool _hasMetOtherCluster;
    private volatile int _generation;

    /// <summary>The cluster that this session is of; none before it has heard of one.</summary>
    public ClusterUuid Cluster
    {
        get
        {
            lock (_gate)
            {
                return _cluster;
            }
        }
    }

    /// <summary>The newest history that this session has seen; none before it has seen one.</summary>
    public HistoryId History
    {
        get
        {
            lock (_gate)
            {
                return _position.History;
            }
        }
    }

    public SessionToken? Token
    {
        get
        {
            lock (_gate)
            {
                return _cluster.IsNone ? null : new(_cluster, _position);
            }
        }

        set
        {
            lock (_gate)
            {
                if (_hasMetOtherCluster && value?.Cluster != _cluster)
                {
                    LeaveCluster();
                }

                (_cluster, _position) = value is { } token ? (token.Cluster, token.Position) : default;
            }
        }
    }

    /// <summary>What a read of this session must ask for.</summary>
    public ReadRequirement Require(ReadOptions options)
    {
        lock (_gate)
        {
            var least = _position;
            if (options.Position is { } position && (!least.Covers(position) || position.History.Replaces(least.History)))
            {
                least = position;
            }

            // A read that names a position has asked for more than the client's default.
            var allowsStale = options.AllowStaleWhenCutOff || (AllowsStale && options is { Position: null, IsContinuation: false });
            return new(options.Consistency, _cluster, least, allowsStale)
            {
                OnBehalf = OnBehalf, Credential = Credential, IsContinuation = options.IsContinuation, KnowsRings = true,
            };
        }
    }

    /// <summary>What a question about a revision must ask for: a region that is not there yet waits, or asks the hub.</summary>
    public ReadRequirement RequirePast(ReadOptions options, Revision revision)
    {
        var requirement = Require(options) with { AllowStaleWhenCutOff = options.AllowStaleWhenCutOff };

        // A session may know its cluster and no position yet, so no history either that the revision could be of.
        return requirement.AtLeast.Revision is var seen && seen != Revision.None && revision > seen
            ? requirement with { AtLeast = requirement.AtLeast with { Revision = revision } }
            : requirement;
    }

    /// <summary>Learns from an answer. <paramref name="seen"/> is what the caller has thereby seen.</summary>
    public void Learn(AnswerContext context, LogPosition seen)
    {
        Parent?.Learn(context, seen);
        lock (_gate)
        {
            // What another cluster says is not for this session, its clock included.
            if (!_cluster.IsNone && !context.Cluster.IsNone && _cluster != context.Cluster)
            {
                _hasMetOtherCluster = true;
                return;
            }

            if (context.LogTime != LogTime.None)
            {
                _logTime = context.LogTime;
                _logTimeAt = time.GetTimestamp();
                _hasLogTime = true;
            }

            if (context.Cluster.IsNone)
            {
                return;
            }

            _cluster = context.Cluster;
            if (seen.History == _position.History
                ? seen.Revision > _position.Revision
                : seen.History.Replaces(_position.History) || (_position.Revision == Revision.None && !_position.History.IsRestored))
            {
                _position = seen;
            }
        }
    }

    /// <summary>
    /// Learns from a refusal: if the node names a history that replaces the session's, the session continues at the start of that one. Returns true if
    /// the session is of the node's restored history now, so that another attempt can succeed. The same if the session's
    /// history was dismissed, or if it has changed to the node's cluster.
    /// </summary>
    public bool Follow(AnswerContext context)
    {
        var history = context.Position.History;
        var mayChangeCluster = MayChangeCluster?.Invoke() == true;
        lock (_gate)
        {
            if (!_cluster.IsNone && !context.Cluster.IsNone && context.Cluster != _cluster)
            {
                _hasMetOtherCluster = true;
                if (mayChangeCluster)
                {
                    LeaveCluster();
                    (_cluster, _position) = (context.Cluster, context.Position with { Revision = Revision.None });
                }

                return mayChangeCluster;
            }

            if (context.Dismissed is { } dismissed && context.Cluster == _cluster)
            {
                // Another call of this session may have moved it already.
                _position = dismissed == _position.History ? context.Position with { Revision = Revision.None } : _position;
                return true;
            }

            if (!history.IsRestored || context.Cluster.IsNone)
            {
                return false;
            }

            if (history.Replaces(_position.History))
            {
                (_cluster, _position) = (context.Cluster, context.Position with { Revision = Revision.None });
            }

            return history == _position.History;
        }
    }

    private void LeaveCluster() => (_generation, _hasMetOtherCluster, _hasLogTime) = (_generation + 1, false, false);

    /// <summary>True if an answer is of a history of the session's cluster that the session knows to be replaced.</summary>
    public bool HasLeft(AnswerContext context)
    {
        lock (_gate)
        {
            // A refusal that names a dismissed history is the one answer that may lead back.
            return context.Dismissed is null && context.Cluster == _cluster
                && _position.History.Replaces(context.Position.History) && !context.Position.History.IsNone;
        }
    }

    /// <summary>Log time for a new operation id, where it is fresh enough.</summary>
    public LogTime? FreshLogTime
    {
        get
        {
            lock (_gate)
            {
                return _hasLogTime && time.GetElapsedTime(_logTimeAt) < MaxLogTimeAge ? _logTime : null;
            }
        }
    }
}
