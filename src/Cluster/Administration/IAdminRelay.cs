using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>The node that a tool needs, if it is given the HTTP port of any node.</summary>
internal enum AdminTarget
{
    /// <summary>The given node.</summary>
    Any = 0,

    /// <summary>The given node if it is a hub member, else a member.</summary>
    Hub = 1,

    /// <summary>The given node if it has all keyspaces and values, else a hub member. Without the hub, a sharded node too.</summary>
    AllData = 2,
}

/// <summary>How a tool without a certificate reaches gateways: through the HTTP port of a node, which judges each call.</summary>
internal interface IAdminRelay
{
    IGatewayDialer DialerFor(GatewayLinkOptions options, AdminTarget target);
}
