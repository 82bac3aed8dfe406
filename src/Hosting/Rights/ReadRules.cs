using Quicksilver.Api;
using Quicksilver.Contracts;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Policies;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// The reads of a limited certificate. An application reads as its principal, which the View that answers judges. A node, and an
/// application that reads for somebody else, must be permitted the whole keyspace.
/// </summary>
internal sealed class ReadRules(NodeContext node)
{
    private readonly AccessGate _access = new(node);

    public static bool IsRead(AdminMethod method) => method.Info.DeclaringType!.Name
        is nameof(IShardGrain) or nameof(IKeyspaceGrain) or nameof(ICatalogGrain) or nameof(ISummaryGrain);

    /// <summary>What each node needs in order to serve any keyspace.</summary>
    public static bool IsOfNodes(string keyspace) =>
        keyspace == AccessRows.Keyspace.Value || keyspace == RolloutNames.Keyspace.Value || keyspace == ShardTable.Keyspace.Value;

    /// <summary>Makes a read that of the principal of an application's certificate.</summary>
    public static ReadRequirement AsPrincipal(ReadRequirement read, PeerName certificate) =>
        read with { OnBehalf = certificate.Principal, Credential = null };

    /// <summary>Null if the read is permitted with the values as they are on return.</summary>
    /// <param name="key">Of the grain.</param>
    public Refusal? Judge(Holder who, AdminMethod method, long key, object?[] values)
    {
        var at = Array.FindIndex(values, value => RequirementOf(value) is not null);
        if (at < 0)
        {
            return Refusal.Of(AdminOperation.Unspecified);
        }

        if (who.Name.IsNode || RequirementOf(values[at]) is { OnBehalf: not null } || values[at] is GetManyRequest { Stubs.Length: > 0 })
        {
            return JudgeForAnother(who, method, key, values);
        }

        values[at] = With(values[at], AsPrincipal(RequirementOf(values[at])!.Value, who.Name));
        return who is { Exists: true, Mode: CertificateMode.Limited } ? null : Predict(who, method, key, values[0]);
    }

    /// <summary>What the View would refuse, with the right that is missing: for the log, and for a certificate without a principal.</summary>
    private Refusal? Predict(Holder who, AdminMethod method, long key, object? request)
    {
        using var view = node.Store.AcquireView();
        var id = KeyspaceOf(method, key);
        if ((id is { } known ? view.FindKeyspace(known)?.Name : request as KeyspaceName?) is not { Value: { } name })
        {
            return who.Exists ? null : new("read", null);
        }

        var target = _access.RightsOf(view, name);
        var may = who.Exists && request switch
        {
            GetManyRequest get => AccessGate.MayReadAll(who.Rights, target, (view, id!.Value, get.Keys)),
            ScanRequest scan => AccessGate.MayScan(who.Rights, target, scan),
            KeyspaceName => who.Rights.Sees(target),
            _ => !who.Rights.For(AccessRight.Read, target).IsEmpty,
        };
        return may ? null : ToRead(target.Name);
    }

    public Refusal? JudgeForAnother(Holder who, AdminMethod method, long key, object?[] values)
    {
        using var view = node.Store.AcquireView();
        var isNode = who.Name.IsNode && who.Rights.May(AccessRight.Operate);
        if (KeyspaceOf(method, key) is not { } id || id == KeyspaceId.Catalog)
        {
            return values[0] switch
            {
                AuditRequest => AdminRights.Permits(who.Rights, AdminOperation.ReadAudit) || (isNode && who.Rights.MayReadAll("*"))
                    ? null
                    : Refusal.Of(AdminOperation.ReadAudit),

                // It has samples of values.
                SummaryRequest when !who.Rights.MayReadAll("*") => ToRead("*"),
                KeyspaceName { Value: { } name } when who.Rights.Sees(_access.RightsOf(view, name)) => null,
                _ => who.Rights.May(AccessRight.Operate) ? null : new("see the names of all keyspaces", "--operate"),
            };
        }

        // This node would ask its upstream for a keyspace that it does not know.
        if (view.FindKeyspace(id)?.Name.Value is not { } keyspace)
        {
            return isNode && who.Rights.MayReadAll("*")
                ? null
                : new("read a keyspace that this node does not know", null) { Status = ReadStatus.KeyspaceNotFound };
        }

        var target = _access.RightsOf(view, keyspace);
        return (isNode && IsOfNodes(keyspace)) || who.Rights.May(AccessRight.Read, target, []) ? null : ToRead(target.Name);
    }

    public static Refusal ToRead(string keyspace) => new(
        $"read keyspace '{Names.Shown(keyspace)}'",
        keyspace == AccessRows.Keyspace.Value ? "--access"
            : $"--read {(keyspace.Contains('*') ? $"'{Names.Shown(keyspace)}'" : Names.Shown(keyspace))}");

    /// <summary>The answer that refuses a read; null for other calls. A client would repeat a read that ends in an exception.</summary>
    public object? Refuse(AdminMethod method, ReadStatus status, string why)
    {
        var context = node.Answer(node.Store.Progress);
        return method.Info.ReturnType.GenericTypeArguments.FirstOrDefault()?.Name switch
        {
            nameof(GetManyAnswer) => new GetManyAnswer(status, context, default, why),
            nameof(ScanAnswer) => new ScanAnswer(status, context, default, default, why),
            nameof(WatchAnswer) => new WatchAnswer(status, context, default, default, default, why),
            nameof(HistoryAnswer) => new HistoryAnswer(status, context, default, default, default, default, HistoryEnd.Unspecified, default, why),
            nameof(ResolveAnswer) => new ResolveAnswer(status, context, null, why),
            nameof(ListKeyspacesAnswer) => new ListKeyspacesAnswer(status, context, [], false, why),
            nameof(AuditAnswer) => new AuditAnswer(status, context, [], default, false, default, why),
            nameof(SummaryAnswer) => new SummaryAnswer(status, [], null, false, why),
            _ => null,
        };
    }

    /// <summary>Null for a call about all keyspaces. A key that names none is refused by its grain.</summary>
    private static KeyspaceId? KeyspaceOf(AdminMethod method, long key) => method.Info.DeclaringType!.Name switch
    {
        nameof(IShardGrain) when ShardId.TryFromGrainKey(key, out var shard) => shard.Keyspace,
        nameof(IKeyspaceGrain) when key is >= 0 and <= uint.MaxValue => new KeyspaceId((uint)key),
        _ => null,
    };

    private static ReadRequirement? RequirementOf(object? value) => value switch
    {
        ReadRequirement requirement => requirement,
        GetManyRequest get => get.Requirement,
        ScanRequest scan => scan.Requirement,
        WatchRequest watch => watch.Requirement,
        HistoryRequest history => history.Requirement,
        AuditRequest audit => audit.Requirement,
        ListKeyspacesRequest list => list.Requirement,
        _ => null,
    };

    private static object With(object? value, ReadRequirement requirement) => value switch
    {
        GetManyRequest get => get with { Requirement = requirement },
        ScanRequest scan => scan with { Requirement = requirement },
        WatchRequest watch => watch with { Requirement = requirement },
        HistoryRequest history => history with { Requirement = requirement },
        AuditRequest audit => audit with { Requirement = requirement },
        ListKeyspacesRequest list => list with { Requirement = requirement },
        _ => requirement,
    };
}
