using Quicksilver.Api;
using Quicksilver.Api.AdminProtocol;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>
/// Judges each call of administration, and makes it at this node or another one. See docs/internals/design/administration.md.
/// </summary>
/// <remarks>Invariant: nothing is deserialized, and no connection is made, before the caller's right is judged.</remarks>
internal sealed class AdminHandler(NodeContext node, AdminTargets targets, RelayTable table, RelayedBackups backups, AdminLog log)
    : IAdminNode
{
    /// <summary>The <c>qs</c> of version 0.7 calls these grains only if the answer lists them.</summary>
    private static readonly Dictionary<string, bool> s_grainTypes = new[]
    {
        IAccessGrain.Type, IAdminGrain.Type, IIdentityGrain.Type, IOverviewGrain.Type, IReportGrain.Type, IRosterGrain.Type, ISummaryGrain.Type,
    }.ToDictionary(type => type, _ => true);

    private readonly AdminGate _gate = new(node);

    public async Task<Reached> ReachAsync(
        CallerIdentity? caller, AdminOperation operation, string gateway, AdminTarget target, CancellationToken cancellation)
    {
        Require(caller, operation, isElsewhere: gateway.Length > 0 || target != AdminTarget.Any);
        try
        {
            gateway = gateway.Length > 0 ? gateway : await targets.ChooseAsync(target, cancellation).ConfigureAwait(false);
            var session = await targets.ConnectAsync(gateway, cancellation).ConfigureAwait(false);
            return new()
            {
                Gateway = gateway, Node = session.Hello.Node.Value, Region = session.Hello.Region.Value, Role = (uint)session.Hello.Role,
                Grains = { s_grainTypes }, OwnGateway = targets.OwnGateway,
            };
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            return new() { Problem = e.Message };
        }
    }

    public async Task<Payload> CallAsync(CallerIdentity? caller, AdminCall call, CancellationToken cancellation)
    {
        var method = AdminMethods.Find(call.Method) ?? throw new TypeLoadException("This node does not know the method.");
        call = call.Gateway == targets.OwnGateway ? call with { Gateway = "" } : call;
        Require(caller, method.Operation, isElsewhere: call.Gateway.Length > 0);
        var row = table.Find(method) ?? throw NotRelayed();
        var values = method.Unpack(call);
        var by = Require(caller, row.OperationWith(values), isElsewhere: false);
        try
        {
            var session = await targets.ConnectAsync(call.Gateway, cancellation).ConfigureAwait(false);
            if (call.Gateway.Length > 0 && IsJudgedAgain(session, row))
            {
                // Another region could reuse the token.
                caller = caller is null || session.Hello.Role == NodeRole.Hub ? caller : caller with { Credential = CredentialId.WithoutToken(caller.Credential) };
                return await session.Grains.GetGrain<IAdminGrain>(0).Call(caller, call with { Gateway = "" }, cancellation)
                    .WaitOrAbandonAsync(session).ConfigureAwait(false);
            }

            if (method.Operation == AdminOperation.TakeBackup)
            {
                backups.RequireOwnNode(call.Key);
            }

            values = row.Bind(new(method, call.Key, caller, by), values);
            log.Write(by, method, call.Key, values);
            var result = await method.InvokeAsync(session.Grains, call.Key, values, cancellation).WaitOrAbandonAsync(session)
                .ConfigureAwait(false);
            row.Learn(values, result);
            targets.Learn(result);
            return method.Result.Write(result);
        }
        catch (Exception e) when (e is not (OutOfMemoryException or QuicksilverException or TypeLoadException))
        {
            cancellation.ThrowIfCancellationRequested();
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, Diagnosis.InShort(e.Message));
        }
    }

    /// <summary>
    /// The node that gives data judges who gets it. The hub judges changes too, because its rights are the newest. A replica does not:
    /// one that needs steering may lack the right that was given for that.
    /// </summary>
    private static bool IsJudgedAgain(LinkSession target, RelayRow row) =>
        row.IsJudgedByTarget || (target.Hello.Role == NodeRole.Hub && row.Method.Operation != AdminOperation.SeeCluster);

    /// <summary>Returns the name of the caller, if it is a principal.</summary>
    private string? Require(CallerIdentity? caller, AdminOperation operation, bool isElsewhere)
    {
        if (caller is null)
        {
            return operation != AdminOperation.Unspecified ? null : throw NotRelayed();
        }

        if (node.IsEmpty)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"{node.Node} has no data yet, so it cannot judge rights.");
        }

        // Every principal may connect, but that must not show it the other nodes.
        return _gate.Require(caller, isElsewhere && operation == AdminOperation.Connect ? AdminOperation.SeeCluster : operation);
    }

    private static QuicksilverException NotRelayed() =>
        new(QuicksilverErrorCode.AccessDenied, "This call is not relayed. Make it at a gateway port.");
}
