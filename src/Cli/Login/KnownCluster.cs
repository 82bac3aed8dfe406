using System.Collections.Concurrent;
using Quicksilver.Core;

namespace Quicksilver.Cli.Login;

/// <summary>The cluster of a sign-in. Invariant: only a server that passes <see cref="CheckAsync"/> gets the remembered token.</summary>
/// <param name="Uuid">Null if a stored sign-in lacks it. The cluster is then known by its addresses and its name.</param>
/// <param name="Name">In the certificates of its nodes; null behind a proxy.</param>
/// <param name="Authorities">As PEM; null for those of the system.</param>
internal sealed record KnownCluster(string? Uuid, string? Name, string[] Gateways, string? Authorities)
{
    /// <summary>The certificate of a proxy does not prove its cluster. The command says this, and sends no token.</summary>
    private const string NewProxy = "it is a proxy that you have not signed in at. Name all addresses in 'qs login'";

    /// <summary>A command opens several connections at its start, and one question serves them all.</summary>
    private static readonly TimeSpan s_checkLife = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan s_limit = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<(string Gateway, string Certificate), long> _checked = new();

    public bool IsSameAs(KnownCluster other) =>
        (Uuid, Name, Authorities) == (other.Uuid, other.Name, other.Authorities) && Gateways.Intersect(other.Gateways).Any();

    /// <summary>Whether one of the addresses is remembered, or is that of another node of this cluster.</summary>
    public async Task<bool> IsAtAsync(string[] gateways, CancellationToken cancellation)
    {
        if (gateways.Any(IsRemembered))
        {
            return true;
        }

        await foreach (var asked in Task.WhenEach(gateways.Select(gateway => ProblemOfAsync(gateway, cancellation))))
        {
            if (await asked is null or NewProxy)
            {
                return true;
            }
        }

        return false;
    }

    /// <inheritdoc cref="ServerCheck"/>
    public async Task CheckAsync(Uri node, string certificate, CancellationToken cancellation)
    {
        var gateway = $"{node.Host}:{node.Port}";
        if (!_checked.TryGetValue((gateway, certificate), out var at) || TimeProvider.System.GetElapsedTime(at) > s_checkLife)
        {
            _checked[(gateway, certificate)] = await ProblemOfAsync(gateway, cancellation) is { } problem
                ? throw new UntrustedNodeException(problem)
                : TimeProvider.System.GetTimestamp();
        }
    }

    private bool IsRemembered(string gateway) => Gateways.Contains(gateway, StringComparer.OrdinalIgnoreCase);

    private async Task<string?> ProblemOfAsync(string gateway, CancellationToken cancellation)
    {
        // With the remembered authorities, whatever the options say: the UUID is not secret, so any server can claim it.
        var node = new LoginNode(gateway, Authorities, s_limit);
        try
        {
            var uuid = (await node.AskAsync(cancellation)).Cluster;
            var isOwn = Uuid is null
                ? IsRemembered(gateway) && node.ClusterName == Name
                : uuid == Uuid && (node.ClusterName is null ? IsRemembered(gateway) : node.ClusterName == (Name ?? node.ClusterName));
            return isOwn ? null
                : Uuid is not null && uuid == Uuid && node.ClusterName is null ? NewProxy
                : "it is not of the cluster that you signed in to. Run 'qs login' to sign in to it";
        }
        catch (LoginException e)
        {
            return $"the check against the cluster of 'qs login' failed: {e.Message.TrimEnd('.')}";
        }
    }

    public string Describe(IEnumerable<string> gateways) => $"cluster{(Name is null ? "" : $" '{Name}'")} at {string.Join(", ", gateways)}";
}
