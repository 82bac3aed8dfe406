using Grpc.Core;
using Quicksilver.Api.AdminProtocol;
using Quicksilver.Cluster;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>Authenticates and counts the administration that arrives at the HTTP port.</summary>
/// <param name="admin">A function, because a node can replace its silo.</param>
internal sealed class AdminService(IApiNode node, Func<IAdminNode> admin) : Admin.AdminBase
{
    public override async Task<Reached> Reach(ReachRequest request, ServerCallContext context)
    {
        // Not counted, because it is also the heartbeat.
        var caller = await FindCallerAsync(context, writes: null).ConfigureAwait(false);
        var (operation, target) = ((AdminOperation)request.Operation, (AdminTarget)request.Target);
        try
        {
            return await admin().ReachAsync(caller, operation, request.Gateway, target, context.CancellationToken).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (request.IsOptional && e.Code == QuicksilverErrorCode.AccessDenied)
        {
            return new() { Problem = e.Message };
        }
    }

    public override async Task<CallResponse> Call(CallRequest request, ServerCallContext context)
    {
        var caller = await FindCallerAsync(context, writes: 0).ConfigureAwait(false);
        var call = new AdminCall(request.Gateway, request.Method, request.Key, [.. request.Arguments.Select(one => one.ToPayload())]);
        try
        {
            return new() { Result = (await admin().CallAsync(caller, call, context.CancellationToken).ConfigureAwait(false)).ToBytes() };
        }
        catch (TypeLoadException)
        {
            return new() { IsUnknown = true };
        }
    }

    /// <summary>Without TLS this port takes anybody, and a firewall may rely on it having no administration.</summary>
    private async Task<CallerIdentity> FindCallerAsync(ServerCallContext context, int? writes) =>
        await node.CallAsync(context.GetHttpContext(), writes).ConfigureAwait(false) is { Principal: { } principal } caller
            ? new(principal, caller.CredentialForHub ?? caller.Credential!, caller.Writer)
            : throw new QuicksilverException(
                QuicksilverErrorCode.CredentialsNeeded, "Administration at the HTTP port takes a token. Without one, use a gateway port.");
}
