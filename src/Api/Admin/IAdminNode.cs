using Quicksilver.Api.AdminProtocol;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>The node behind <see cref="AdminService"/>.</summary>
internal interface IAdminNode : IAdminCalls
{
    /// <summary>As <c>Reach</c> in <c>admin.proto</c>. Throws <see cref="QuicksilverException"/> if the caller is refused.</summary>
    Task<Reached> ReachAsync(
        CallerIdentity? caller, AdminOperation operation, string gateway, AdminTarget target, CancellationToken cancellation);
}
