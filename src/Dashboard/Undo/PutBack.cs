using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// Writes an earlier version of one key again, with its expiry and its metadata: <c>POST /api/back/KEYSPACE/put</c>. The value need
/// not pass the browser, so it may have any size. The write has a condition, so a repeated request cannot write twice.
/// </summary>
internal sealed class PutBack(ClusterClients clients, DashboardOptions options, TimeProvider time) : IRoutes
{
    /// <param name="Version">The revision that wrote the earlier version.</param>
    /// <param name="Seen">The key's revision that the user saw; 0 for no key.</param>
    /// <param name="Value">Replaces the value of the version, if the user has edited it.</param>
    /// <param name="DropsExpiry">True if the user saw that the version has expired, and wants it without an expiry.</param>
    private sealed record Request(byte[] Key, long Version, long Seen, byte[]? Value = null, bool DropsExpiry = false, bool OverridesGuard = false);

    public IEnumerable<Route> Routes =>
    [
        Route.Change(
            "/api/back/{keyspace}/{change}", AdminOperation.Connect,
            call => PageQuery.RunAsync(call.Context, clients, call.Target, RunAsync, writes: 1)),
    ];

    private async Task<object?> RunAsync(PageQuery query)
    {
        if (query.Route != "put")
        {
            return null;
        }

        clients.ThrowIfReserved(query.Context, query.Keyspace.Name, options);
        if (query.Read<Request>() is not { Key.Length: > 0 and <= Limits.MaxKeyBytes, Version: > 0, Seen: >= 0 } request)
        {
            throw new BadRequestException("Name a key, the revision of its earlier version, and the revision that you have read.");
        }

        var (key, stop) = (Key.From(request.Key), query.Cancellation);
        var earlier = await query.Keyspace.History.GetAsync(key, new(request.Version), withLargeValue: false, stop).ConfigureAwait(false);
        if (earlier?.Revision.Value != request.Version)
        {
            throw RouteCall.NotFound($"Revision {request.Version} did not write this key. Load the page again.");
        }

        var expiresAt = request.DropsExpiry ? null : earlier.ExpiresAt;
        var write = new WriteOptions
        {
            IfAbsent = request.Seen == 0, IfRevision = request.Seen == 0 ? null : new Revision(request.Seen),
            OverrideGuard = request.OverridesGuard, TimeToLive = expiresAt - time.GetUtcNow(),
            Metadata = ApplyMark.Restored(earlier.Metadata),
        };
        if (write.TimeToLive < TimeSpan.FromMilliseconds(1))
        {
            throw new BadRequestException(
                "This version has expired, so nothing was written. In the history, you can put it back without its expiry.",
                StatusCodes.Status409Conflict);
        }

        var result = await WriteAsync(query.Keyspace, key, earlier, request.Value, write, stop).ConfigureAwait(false);
        return result.Status == CommitStatus.ConditionFailed
            ? throw new BadRequestException("The key has changed since you read it.", StatusCodes.Status412PreconditionFailed)
            : new { Revision = result.Revision.Value, MetadataBase64 = write.Metadata.IsEmpty ? null : write.Metadata.ToArray() };
    }

    private static async Task<CommitResult> WriteAsync(
        IKeyspace keyspace, Key key, Entry earlier, byte[]? edited, WriteOptions write, CancellationToken stop)
    {
        if (edited is not null || !earlier.IsLeftOut)
        {
            return await keyspace.PutAsync(key, edited is null ? earlier.Value : edited, write, stop).ConfigureAwait(false);
        }

        var large = earlier.OpenRead();
        await using var closing = large.ConfigureAwait(false);
        return await keyspace.PutAsync(key, large, write, stop).ConfigureAwait(false);
    }
}
