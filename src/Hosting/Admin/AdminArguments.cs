using Quicksilver.Api;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Grains believe their arguments, because their callers have a certificate. This limits the arguments of a principal to what its
/// operation means. Safe for concurrent use.
/// </summary>
internal sealed class AdminArguments(NodeSettings settings)
{
    /// <summary>A backup whose session is no longer among the latest fails, and is run again.</summary>
    private const int MaxSessions = 1_000;

    private readonly Lock _gate = new();

    /// <summary>Those of backups. The same grains have the sessions of replicas, whose numbers can be guessed.</summary>
    private readonly Queue<(Type Grain, long Id)> _sessions = [];

    /// <summary>True for an argument by which a grain judges the caller itself.</summary>
    public static bool NamesCaller(object? value) => value is ReadRequirement or ScanRequest or CallerIdentity;

    /// <summary>Throws <see cref="QuicksilverException"/> for arguments that the operation does not permit.</summary>
    /// <param name="by">The name of a caller that is a principal.</param>
    public object?[] Bind(AdminMethod method, string key, object?[] values, CallerIdentity? caller, string? by)
    {
        if (method.Operation == AdminOperation.TakeBackup)
        {
            return key == settings.NodeId.Value
                ? Array.ConvertAll(values, value => (object?)BindBackup(method, value))
                : throw new QuicksilverException(
                    QuicksilverErrorCode.Unavailable, $"Another node, {settings.NodeId}, now answers here. Run the backup again.");
        }

        return Array.ConvertAll(method.Parameters, parameter => values[parameter.Position] switch
        {
            _ when parameter.Name == "by" && by is not null => by,
            _ when parameter.ParameterType == typeof(CallerIdentity) => caller ?? throw method.Invalid("caller"),
            ReadRequirement requirement => Bind(requirement, caller),
            ScanRequest scan => scan with { Requirement = Bind(scan.Requirement, caller) },
            var value => IsPermitted(value) ? value : throw method.Invalid("arguments"),
        });
    }

    private static ReadRequirement Bind(ReadRequirement requirement, CallerIdentity? caller) =>
        requirement with { OnBehalf = caller?.Principal, Credential = caller?.Credential, Region = null };

    private static bool IsPermitted(object? value) => value switch
    {
        NodeId node => NodeId.TryParse(node.Value, out _),
        HubMemberInfo member => IsPermitted(member.Node),
        RosterEntry[] entries => entries is [{ IsRetired: true, Role: NodeRole.Replica } entry] && IsPermitted(entry.Node),
        _ => true,
    };

    /// <summary>Requests are made anew, because a gateway or a newer history in them would let the caller fence the hub.</summary>
    private object BindBackup(AdminMethod method, object? value) => value switch
    {
        OpenPullRequest pull when PeerProof.IsOfBackup(pull.Child) =>
            new OpenPullRequest(pull.Child, pull.Region, "", pull.Cluster, pull.Position, pull.Chain)
            {
                IsBackedUp = pull.IsBackedUp, Proof = Prove(pull.Child),
            },
        OpenSnapshotRequest snapshot when PeerProof.IsOfBackup(snapshot.Child) =>
            new OpenSnapshotRequest(snapshot.Child, snapshot.Region, default) { Proof = Prove(snapshot.Child) },
        NextPageRequest page => page with { Session = OwnOrNone(method, page.Session) },
        NextBlockRequest block => block with { Session = OwnOrNone(method, block.Session) },
        long session => OwnOrNone(method, session),
        _ => throw method.Invalid("arguments"),
    };

    private PeerProof? Prove(NodeId name) =>
        settings.Transport is { } transport ? PeerProof.Of(transport.Current, settings.NodeId, name) : null;

    /// <summary>No session has the number 0, so the grain answers that it is lost.</summary>
    private long OwnOrNone(AdminMethod method, long session)
    {
        lock (_gate)
        {
            return _sessions.Contains((method.Info.DeclaringType!, session)) ? session : 0;
        }
    }

    /// <summary>Remembers the session that a grain call has opened.</summary>
    public void Learn(object? result)
    {
        (Type Grain, long Id) session = result switch
        {
            OpenPullAnswer pull => (typeof(ILogSourceGrain), pull.Session),
            OpenSnapshotAnswer snapshot => (typeof(ISnapshotSourceGrain), snapshot.Session),
            _ => default,
        };
        if (session.Id == 0)
        {
            return;
        }

        lock (_gate)
        {
            _sessions.Enqueue(session);
            _ = _sessions.Count > MaxSessions && _sessions.TryDequeue(out _);
        }
    }
}
