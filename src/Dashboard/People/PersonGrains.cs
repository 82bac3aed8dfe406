using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Calls grains on behalf of the sender of a request, so that a node judges and logs each change of the cluster.</summary>
internal sealed class PersonGrains(ClusterClients clients)
{
    /// <summary>For <see cref="HubAdministrator.GrainsOf"/>. A user with a key has the dashboard's own identity.</summary>
    public async Task<Func<LinkSession, IGrainFactory>> OfAsync(HttpContext context)
    {
        // It counts against the person's limit of writes.
        await clients.OpenAsync(context, null, writes: 1).ConfigureAwait(false);
        return context.Features.Get<CallerIdentity>() is { } person
            ? target => RelayedGrains.Over((call, cancellation) => SendAsync(person, target, call, cancellation)).Grains
            : static target => target.Grains;
    }

    private async Task<Payload> SendAsync(CallerIdentity person, LinkSession target, AdminCall call, CancellationToken cancellation)
    {
        // The dashboard itself looks whether a change has taken effect.
        var caller = AdminMethods.Find(call.Method)!.Operation == AdminOperation.SeeCluster ? null : person;

        // A replica that needs steering may lack a right that was just given. The dashboard's own link prefers the hub.
        if (target.Hello.Role != NodeRole.Hub && clients.Connection.Link.Current is { } own && own.Hello.Node != target.Hello.Node)
        {
            try
            {
                return await own.Grains.GetGrain<IAdminGrain>(0).Call(caller, call with { Gateway = target.Gateway }, cancellation)
                    .ConfigureAwait(false);
            }
            catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.Unavailable)
            {
                // That node may not reach the replica. A pause or a pin can be repeated, but a refusal then leaves the outcome unknown.
                var direct = target.Grains.GetGrain<IAdminGrain>(0).Call(caller, call, cancellation);
                await ((Task)direct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!direct.IsCompletedSuccessfully)
                {
                    throw;
                }

                return await direct.ConfigureAwait(false);
            }
        }

        return await target.Grains.GetGrain<IAdminGrain>(0).Call(caller, call, cancellation).ConfigureAwait(false);
    }
}
