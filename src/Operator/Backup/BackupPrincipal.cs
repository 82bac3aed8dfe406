using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Operator;

internal enum GrantResult
{
    Granted,

    /// <summary>No node with data answers, so a certificate would not help either.</summary>
    NoNode,

    /// <summary>A node has data, and the hub takes no write.</summary>
    NoHub,

    /// <summary>The hub denies the change of rights.</summary>
    Refused,
}

/// <param name="Made">New credentials, owned by the caller; null if the earlier ones stay.</param>
internal sealed record Grant(GrantResult Result, string Why = "", Credentials? Made = null);

/// <summary>The calls to the nodes about the principal of the backup job. It can be used again after it was disposed.</summary>
/// <param name="certificate">Path of the operator's own.</param>
internal sealed class BackupPrincipal(string name, string certificate, TimeProvider time) : IAsyncDisposable
{
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(5);
    private static readonly AccessGrant Right = new(AccessRight.Backup, "", default);

    private QuicksilverClient? _client;
    private IReadOnlyList<string> _connected = [];

    /// <summary>Whether a node gives the credentials the right to back up, and no other; null if it does not say. Needs no hub.</summary>
    public async Task<bool?> IsAcceptedAsync(Credentials credentials, BackupNode node, CancellationToken cancellation)
    {
        var address = new Uri($"https://{node.Http}/access");
        using var token = new FixedToken(credentials.CreateToken(time.GetUtcNow()), address.Scheme, new(credentials.Authorities, time));
        using var http = new NodeHttp().Open(address, token, handler => handler.UseProxy = false);
        http.Timeout = NodeTimeout;
        try
        {
            using var response = await http.GetAsync(address, cancellation);
            if (!response.IsSuccessStatusCode)
            {
                return response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden ? false : null;
            }

            var rights = JsonElement.Parse(await response.Content.ReadAsStringAsync(cancellation)).GetProperty("rights");
            return rights.GetArrayLength() == 1 && rights[0].GetString() == Right.Line;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            return null;
        }
    }

    /// <summary>Leaves the principal with one key and one right. A key that the hub lacks is never added: it may be revoked.</summary>
    public async Task<Grant> GrantAsync(
        Credentials? held, IReadOnlyList<string> gateways, X509Certificate2Collection trusted, CancellationToken cancellation)
    {
        var client = await ConnectAsync(gateways);
        var (keyspace, key) = (AccessRows.Keyspace.Value, AccessRows.PrincipalPrefix + name);
        var failure = GrantResult.NoNode;
        Credentials? made = null;
        try
        {
            await client.Catalog.FindAsync(keyspace, new(), cancellation);
            failure = GrantResult.NoHub;
            var rows = await client.EnsureKeyspaceAsync(keyspace, cancellation);
            var row = await rows.GetAsync(key, ReadOptions.Linearizable, cancellation);
            var cluster = client.Session!.Value.Cluster;
            var keys = row is not null && AccessRule.TryParse(row.Value.Span, out var rule, out _) ? rule.Keys : [];
            var isKnown = held?.Principal == name && held.Cluster == cluster.ToString() && keys.Contains(held.PublicKey);
            made = isKnown ? null : Credentials.Create(name, cluster, trusted);
            var wanted = new AccessRule { Keys = [(made ?? held)!.PublicKey], Grants = [Right] };
            if (row?.Text != wanted.ToString())
            {
                // The condition stops a late write of an earlier round. If it stops this one, the next round sees the key refused.
                await PrincipalChange.CommitAsync(rows, name, (keys, row?.Revision ?? Revision.None), wanted, cancellation);
            }

            return new(GrantResult.Granted, Made: made);
        }
        catch (QuicksilverException e)
        {
            made?.Dispose();
            if (failure == GrantResult.NoHub && e.Code == QuicksilverErrorCode.AccessDenied)
            {
                return new(GrantResult.Refused, e.Message);
            }

            // A client stays with the cluster that it saw first, and the nodes may have another one by now.
            await DisposeAsync();
            return new(failure, e.Message);
        }
    }

    private async Task<QuicksilverClient> ConnectAsync(IReadOnlyList<string> gateways)
    {
        if (_client is null || !gateways.SequenceEqual(_connected))
        {
            await DisposeAsync();
            (_client, _connected) = (OperatorClient.Open(gateways, certificate, time, NodeTimeout), gateways);
        }

        return _client;
    }

    public async ValueTask DisposeAsync()
    {
        await (_client?.DisposeAsync().AsTask() ?? Task.CompletedTask);
        _client = null;
    }
}
