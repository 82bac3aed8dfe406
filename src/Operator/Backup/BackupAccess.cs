using System.Net;
using Quicksilver.Core;

namespace Quicksilver.Operator;

/// <summary>A node that the backup job reads.</summary>
internal sealed record BackupNode(string Name, IPEndPoint Gateway, IPEndPoint Http);

/// <param name="Wait">What must happen before a job is known to succeed; null for nothing.</param>
internal sealed record BackupPlan(BackupSecret Secret, string? Wait = null, string? Warning = null);

/// <summary>
/// Finds what the backup job is to connect with: credentials with only the right to back up, or a certificate while the hub cannot give
/// that right. Each round starts from the Secret and the nodes, so the next round repairs a plan that was never saved.
/// Invariant: credentials are replaced only if the hub lacks their key, and a certificate goes only when nodes accept the credentials.
/// </summary>
/// <param name="region">Of the nodes that the job reads.</param>
/// <param name="certificate">Path of the operator's own.</param>
/// <param name="upstreams">Of a release without a hub.</param>
internal sealed class BackupAccess(
    string principal, string region, string certificate, TimeProvider time, IReadOnlyList<string>? upstreams = null) : IAsyncDisposable
{
    /// <summary>An election must not give the job a certificate.</summary>
    private const int RoundsWithoutHub = 3;

    private readonly BackupPrincipal _principal = new(principal, certificate, time);
    private int _withoutHub;

    /// <param name="life">Of a certificate.</param>
    public async Task<BackupPlan> NextAsync(
        BackupSecret secret, IReadOnlyList<BackupNode> nodes, Authority authority, TimeSpan life, CancellationToken cancellation)
    {
        BackupSecret With(Credentials? credentials, bool needsCertificate = false) => needsCertificate || secret.HasCertificate
            ? secret.WithCertificate(credentials, authority, life, time.GetUtcNow(), region)
            : BackupSecret.Of(credentials);

        var trusted = Pem.ReadCertificates(authority.Trusted);
        using var held = secret.OpenCredentials();
        held?.Authorities.Clear();
        held?.Authorities.AddRange(trusted);
        var answers = held is null ? [] : await Task.WhenAll(nodes.Select(node => _principal.IsAcceptedAsync(held, node, cancellation)));
        var isAccepted = Array.Exists(answers, answer => answer == true);
        var refusing = nodes.Zip(answers).Where(one => one.Second == false).Select(one => one.First.Name).ToList();
        if (nodes.Count == 0 || (held is not null && refusing.Count == 0))
        {
            _withoutHub = 0;
            await _principal.DisposeAsync();
            return isAccepted ? new(BackupSecret.Of(held)) : new(With(held), "a node that answers");
        }

        var grant = await _principal.GrantAsync(held, [.. nodes.Select(node => $"{node.Gateway}")], trusted, cancellation);
        if (grant.Result == GrantResult.Refused && upstreams is [_, ..])
        {
            // With limited certificates, a region passes on no change of rights that is made with one.
            grant = await _principal.GrantAsync(held, upstreams, trusted, cancellation) is { Result: GrantResult.Granted } atHub ? atHub : grant;
        }

        using var made = grant.Made;
        _withoutHub = grant.Result == GrantResult.NoHub ? _withoutHub + 1 : 0;
        if (!isAccepted && (grant.Result == GrantResult.Refused || _withoutHub >= RoundsWithoutHub))
        {
            return new(
                With(held, needsCertificate: true),
                Warning: $"The backup job has the rights of a node of '{region}', until the hub can give it the right to back up. {grant.Why}");
        }

        return new(With(made ?? held), grant.Result == GrantResult.Granted
            ? $"its right to arrive at {(refusing.Count == 0 ? "the nodes" : string.Join(", ", refusing))}"
            : $"its right: {grant.Why}");
    }

    public ValueTask DisposeAsync() => _principal.DisposeAsync();
}
