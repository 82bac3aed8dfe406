using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Tells a machine that repeats <c>init</c> or <c>join</c> what this member knows. It needs no leader, and changes
/// nothing.
/// </summary>
internal sealed class StandingRoute(NodeEngines engines, HttpApi http)
{
    public Task AnswerAsync(HttpContext context) => http.AnswerAsync(context, async () =>
    {
        if (engines.Joining.Engine is not { } hub || NodeSecurity.NameOf(context) is not { IsNode: true } caller)
        {
            throw CertificateRights.Denied("Only a hub member answers this, and only to the certificate of a node");
        }

        var (store, agreed) = (engines.Node.Store, hub.Agreed);
        var history = store.Progress.Position.History;
        var standing = new HubStanding(engines.Joining.Hub.Describe())
        {
            IsLeader = hub.Raft.Leadership.IsLeader,
            IsApproved = agreed.Members.Concat(agreed.Invited).Any(member => member.Node == caller.Name),
            ApprovedAt = agreed.Has(caller.Name) ? null : agreed.Invited.FirstOrDefault(member => member.Node == caller.Name)?.EndpointText,
            RestoredAt = history.IsRestored ? history.RestoreTime : null,
            Replacement = store.Fence.IsReplaced ? $"it was restored from a backup at {store.Fence.Newest.RestoreTime:u}" : null,
        };
        context.Response.ContentType = "application/json";
        await context.Response.Body.WriteAsync(JoinRows.Write(standing), context.RequestAborted);
    });
}
