using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Dashboard;

/// <summary>Options of the dashboard.</summary>
public sealed class DashboardOptions
{
    /// <summary>
    /// Gateways of the cluster as <c>host:port</c>, in order of preference: those of the hub first. When they are gone, others are used that the cluster has
    /// named. Default <c>127.0.0.1:30000</c>, the hub of the development cluster.
    /// </summary>
    public IList<string> Gateways { get; } = [];

    /// <summary>
    /// PEM file with the certificate of an application, for a cluster with TLS, with its key and <c>ca.pem</c> beside it. Default none.
    /// </summary>
    public string? Certificate { get; set; }

    /// <summary>What every page calls the cluster. Default: its name in <see cref="Certificate"/>, else the first gateway.</summary>
    public string? ClusterName { get; set; }

    /// <summary>Whether keys, keyspaces and members of the hub can be changed, except guards and access rights. Default false.</summary>
    public bool MayWrite { get; set; }

    /// <summary>Whether <see cref="MayWrite"/> includes the keyspace <c>quicksilver.guards</c>. Default false.</summary>
    public bool MayWriteGuards { get; set; }

    /// <summary>Whether <see cref="MayWrite"/> includes the keyspace <c>quicksilver.access</c>, so that users can give themselves any right. Default false.</summary>
    public bool MayWriteAccess { get; set; }

    /// <summary>Who signs in with a key, and has all rights of the certificate. At least one, without <see cref="SignIn"/>.</summary>
    public IList<DashboardUser> Users { get; } = [];

    /// <summary>Lets people sign in at their company's provider, with their own rights. Default none.</summary>
    public DashboardSignIn? SignIn { get; set; }

    internal IEnumerable<string> AllHosts => SignIn?.Address is { } address ? Hosts.Append(address.Host) : Hosts;

    /// <summary>
    /// Names by which browsers reach the dashboard, beside <c>localhost</c> and every IP address. Requests to others are refused, because a page of somebody
    /// else can give its own name the address of this machine.
    /// </summary>
    public IList<string> Hosts { get; } = [];

    /// <summary>Of each operation on keys. For tests: whoever shares a machine with others may get no processor for seconds.</summary>
    internal TimeSpan Deadline { get; init; } = QuicksilverClientOptions.DefaultDeadline;

    /// <summary>In place of <see cref="Certificate"/>, for a dashboard with the rights of one principal. Not owned.</summary>
    internal AdminRelay? Relay { get; set; }

    /// <summary>Whether its own server uses plain HTTP on every address. Only for a cluster without certificates.</summary>
    internal bool UsesPlainHttp { get; set; }

    /// <summary>The options of <c>qs</c> that its only user has connected with; null for a dashboard of several people.</summary>
    internal Dictionary<string, string>? Connection { get; set; }

    /// <summary>The nodes of a development cluster, the hub first. Empty for any other cluster, which gets no example.</summary>
    internal IReadOnlyList<DevelopmentNode> DevelopmentNodes { get; init; } = [];

    internal IReadOnlyList<string> GivenGateways => Gateways.Count > 0 ? [.. Gateways] : [QuicksilverClientOptions.DefaultGateway];

    /// <inheritdoc cref="AdminConnection.Remembered"/>
    internal RememberedGateways? Remembered { get; set; }

    /// <summary>The file that <see cref="Users"/> were read from, whose changes the dashboard follows. Null for none.</summary>
    internal string? UsersFile { get; set; }

    /// <summary>Throws <see cref="ArgumentException"/> where they are not usable.</summary>
    internal void ThrowIfUnusable()
    {
        SignIn?.ThrowIfUnusable();
        if (Users.Count == 0 && SignIn is null)
        {
            throw new ArgumentException("Nobody can sign in to the dashboard: add a user.");
        }

        if (Users.GroupBy(user => user.Name).FirstOrDefault(users => users.Count() > 1) is { } twice)
        {
            throw new ArgumentException($"The user '{twice.Key}' of the dashboard is there twice.");
        }

        if (GivenGateways.FirstOrDefault(gateway => !GatewayAddress.TryParse(gateway, out _)) is { } wrong)
        {
            throw new ArgumentException($"The gateway '{wrong}' is not HOST:PORT.");
        }
    }
}
