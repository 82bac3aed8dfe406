using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Microsoft.Extensions.Hosting;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>The API over gRPC, as <c>quicksilver.proto</c> describes it. <see cref="GrpcErrors"/> turns exceptions into its errors.</summary>
internal sealed partial class GrpcService(IApiNode node, AnswerMemory memory, IHostApplicationLifetime host, TimeProvider time) : V1.Quicksilver.QuicksilverBase
{
    /// <param name="session">Of a read; null for a write.</param>
    private ValueTask<IQuicksilverClient> OpenAsync(ServerCallContext context, string? session = null) =>
        node.OpenAsync(context.GetHttpContext(), Parameters.ReadSession(session), writes: session is null ? 1 : 0);

    private static string SessionOf(IQuicksilverClient client) => client.Session?.ToString() ?? "";

    /// <summary>The time that the caller gives; null for none. What is left of it when the call arrives is too little where it is none.</summary>
    private TimeSpan? Deadline(ServerCallContext context)
    {
        if (context.Deadline == DateTime.MaxValue)
        {
            return null;
        }

        var left = context.Deadline - time.GetUtcNow().UtcDateTime;
        return left < TimeSpan.FromMilliseconds(1) ? TimeSpan.FromMilliseconds(1) : left > TimeSpan.FromDays(1) ? TimeSpan.FromDays(1) : left;
    }

    public override async Task<V1.GetResponse> Get(V1.GetRequest request, ServerCallContext context)
    {
        var client = await OpenAsync(context, request.Session).ConfigureAwait(false);
        var keys = request.Keys.Select(Messages.ToKey).ToList();
        if (request.HasAt && (keys.Count != 1 || request.Consistency != V1.Consistency.Session))
        {
            throw new BadRequestException("'at' reads a single key, without consistency.");
        }

        var keyspace = client.Keyspace(request.Keyspace);
        var found = request.HasAt
            ? [await keyspace.History.GetAsync(keys[0], new(request.At), withLargeValue: false, context.CancellationToken).ConfigureAwait(false)]
            : await keyspace.GetManyAsync(keys, Messages.Read(request.Consistency, Deadline(context)), context.CancellationToken).ConfigureAwait(false);
        memory.Take(context.GetHttpContext(), found);
        var response = new V1.GetResponse { Session = SessionOf(client) };
        for (var i = 0; i < keys.Count; i++)
        {
            if (found[i] is { } entry)
            {
                response.Entries.Add(Messages.ToEntry(keys[i], entry, request.WithoutLargeValues));
            }
        }

        return response;
    }

    public override async Task<V1.HistoryResponse> History(V1.HistoryRequest request, ServerCallContext context)
    {
        var client = await OpenAsync(context, request.Session).ConfigureAwait(false);
        var key = request.Key.ToKey();
        var page = await client.Keyspace(request.Keyspace).History.ReadPageAsync(
            key, request.Before == 0 ? null : new Revision(request.Before), request.Limit == 0 ? 100 : request.Limit, context.CancellationToken).ConfigureAwait(false);
        memory.Take(context.GetHttpContext(), page.Versions.Select(static version => version.Entry));
        return new()
        {
            Versions = { page.Versions.Select(version => Messages.ToVersion(key, version, request.WithoutLargeValues)) }, Before = page.Next?.Value ?? 0, RetainedFrom = page.RetainedFrom?.Value ?? 0, Session = SessionOf(client),
        };
    }

    public override async Task<V1.CommitResponse> Put(V1.PutRequest request, ServerCallContext context)
    {
        var client = await OpenAsync(context).ConfigureAwait(false);
        var result = await client.Keyspace(request.Keyspace).PutAsync(request.Key.ToKey(), request.Value.Memory, OptionsOf(request, context), context.CancellationToken).ConfigureAwait(false);
        return Messages.ToResponse(result, SessionOf(client));
    }

    private Client.WriteOptions OptionsOf(V1.PutRequest request, ServerCallContext context) => Messages.Write(request.Options, Deadline(context)) with
    {
        Metadata = request.Metadata.Memory, TimeToLive = Messages.ToTimeSpan(request.TimeToLive),
        IfAbsent = request is { ConditionCase: V1.PutRequest.ConditionOneofCase.IfAbsent, IfAbsent: true },
        IfRevision = request.ConditionCase == V1.PutRequest.ConditionOneofCase.IfRevision ? new Revision(request.IfRevision) : null,
    };

    public override async Task<V1.CommitResponse> Delete(V1.DeleteRequest request, ServerCallContext context)
    {
        var client = await OpenAsync(context).ConfigureAwait(false);
        var options = Messages.Write(request.Options, Deadline(context)) with { IfRevision = request.ConditionCase == V1.DeleteRequest.ConditionOneofCase.IfRevision ? new Revision(request.IfRevision) : null };
        var result = await client.Keyspace(request.Keyspace).DeleteAsync(request.Key.ToKey(), options, context.CancellationToken).ConfigureAwait(false);
        return Messages.ToResponse(result, SessionOf(client));
    }

    public override async Task<V1.CommitResponse> Commit(V1.CommitRequest request, ServerCallContext context)
    {
        var client = await OpenAsync(context).ConfigureAwait(false);
        var result = await client.Keyspace(request.Keyspace).CommitAsync(
            [.. request.Conditions.Select(Messages.ToCondition)], [.. request.Mutations.Select(Messages.ToMutation)], Messages.Write(request.Options, Deadline(context)),
            context.CancellationToken).ConfigureAwait(false);
        return Messages.ToResponse(result, SessionOf(client));
    }

    public override async Task<V1.ScanResponse> Scan(V1.ScanRequest request, ServerCallContext context)
    {
        var client = await OpenAsync(context, request.Session).ConfigureAwait(false);
        var options = new ScanOptions
        {
            Prefix = request.Prefix.Memory, Start = request.Start.Memory, End = request.End.Memory, Reverse = request.Reverse, WithMetadata = true,
            PageSize = request.Limit == 0 ? 1_000 : request.Limit, Read = Messages.Read(request.Consistency, Deadline(context)),
        };
        var keyspace = client.Keyspace(request.Keyspace);
        var response = new V1.ScanResponse();
        if (request.KeysOnly)
        {
            var page = await keyspace.ScanKeysPageAsync(options, request.Cursor.Memory, context.CancellationToken).ConfigureAwait(false);
            response.Entries.AddRange(page.Rows.Select(Messages.ToEntry));
            response.Cursor = Google.Protobuf.UnsafeByteOperations.UnsafeWrap(page.Cursor);
        }
        else
        {
            var page = await keyspace.ScanPageAsync(options, request.Cursor.Memory, context.CancellationToken).ConfigureAwait(false);
            memory.Take(context.GetHttpContext(), page.Rows.Select(static row => row.Entry));
            response.Entries.AddRange(page.Rows.Select(row => Messages.ToEntry(row.Key, row.Entry, request.WithoutLargeValues)));
            response.Cursor = Google.Protobuf.UnsafeByteOperations.UnsafeWrap(page.Cursor);
        }

        response.Session = SessionOf(client);
        return response;
    }

    public override async Task Watch(V1.WatchRequest request, IServerStreamWriter<V1.WatchResponse> responseStream, ServerCallContext context)
    {
        var options = new WatchOptions
        {
            Prefix = request.Prefix.Memory, Prefixes = Parameters.ReadPrefixes([.. request.Prefixes.Select(static prefix => prefix.Memory)]),
            From = Parameters.ReadCursor(request.Cursor), WithInitialState = request.WithInitialState, WithAuthors = request.WithAuthors, WithLargeValues = false,
            Trouble = request.WithInitialState ? WatchStreams.RefuseUntilStarted(context.GetHttpContext()) : null,
        };
        var client = await OpenAsync(context, request.Session).ConfigureAwait(false);
        node.OnWatch(context.GetHttpContext());
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, host.ApplicationStopping);
        var cursor = request.Cursor;
        try
        {
            var watch = client.Keyspace(request.Keyspace).WatchAsync(options, stop.Token);
            var period = Pulse.PeriodFor(context.GetHttpContext().Request);
            var unready = new UnreadyWatch(node as IWatchedNode, context.GetHttpContext(), time);
            await foreach (var told in Pulse.OfAsync(watch, period, time, stop.Token).ConfigureAwait(false))
            {
                await node.CheckAsync(context.GetHttpContext()).ConfigureAwait(false);
                var response = told is null ? Messages.ToSignOfLife(cursor) : Messages.ToResponse(told, request.WithoutLargeValues);
                response.Selected = request.WithInitialState || request.Prefixes.Count > 0;
                cursor = response.Cursor;
                if (response.Progress is { } progress)
                {
                    progress.Stale = (node as IWatchedNode)?.FindStaleness(context.GetHttpContext()) ?? "";
                }

                // Before its first event, a new watch has no position to tell.
                if (told is not null || cursor.Length > 0)
                {
                    using var share = memory.Take(told);
                    await responseStream.WriteAsync(response, stop.Token).ConfigureAwait(false);
                }

                if (unready.MustEndAfter(told))
                {
                    throw new QuicksilverException(
                        QuicksilverErrorCode.Unavailable, "The node is not ready. Continue the watch at another one, after the last cursor.");
                }
            }
        }
        catch (OperationCanceledException) when (host.ApplicationStopping.IsCancellationRequested)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, "The node is shutting down. Continue the watch at another one, after the last cursor.");
        }
    }

    public override async Task<V1.ListKeyspacesResponse> ListKeyspaces(V1.ListKeyspacesRequest request, ServerCallContext context)
    {
        var client = await OpenAsync(context, request.Session).ConfigureAwait(false);
        var response = new V1.ListKeyspacesResponse { Cursor = request.Cursor };
        do
        {
            var page = await client.Catalog.ListPageAsync(
                request.Prefix, response.Cursor.Length == 0 ? null : response.Cursor, request.Limit == 0 ? HttpApi.PageOfAll : request.Limit, Messages.Read(request.Consistency, Deadline(context)),
                context.CancellationToken).ConfigureAwait(false);
            response.Keyspaces.AddRange(page.Keyspaces.Select(keyspace => new V1.Keyspace
            {
                Name = keyspace.Name.Value, SkipUnchanged = keyspace.Settings.SkipUnchanged, CreatedAt = keyspace.CreatedAt.Value,
            }));
            response.Cursor = page.Next ?? "";
        }
        while (request.Limit == 0 && response.Cursor.Length > 0);

        response.Session = SessionOf(client);
        return response;
    }

    public override async Task<V1.AuditResponse> Audit(V1.AuditRequest request, ServerCallContext context)
    {
        var client = await OpenAsync(context, request.Session).ConfigureAwait(false);
        var filter = new AuditFilter
        {
            Keyspace = request.Keyspace.Length == 0 ? null : request.Keyspace, Principal = request.Principal.Length == 0 ? null : request.Principal,
            Before = request.Before == 0 ? null : new Revision(request.Before), Limit = request.Limit == 0 ? 100 : request.Limit,
        };
        var page = await client.Catalog.ReadAuditPageAsync(filter, context.CancellationToken).ConfigureAwait(false);
        return new()
        {
            Revisions = { page.Entries.Select(Messages.ToRevision) }, Before = page.Next?.Value ?? 0, RetainedFrom = page.RetainedFrom?.Value ?? 0, Session = SessionOf(client),
        };
    }

    public override async Task<V1.CommitResponse> CreateKeyspace(V1.CreateKeyspaceRequest request, ServerCallContext context)
    {
        var client = await OpenAsync(context).ConfigureAwait(false);
        var result = await client.Catalog.CreateAsync(request.Name, new() { SkipUnchanged = request.SkipUnchanged }, context.CancellationToken).ConfigureAwait(false);
        return Messages.ToResponse(result, SessionOf(client));
    }

    public override async Task<V1.CommitResponse> DeleteKeyspace(V1.DeleteKeyspaceRequest request, ServerCallContext context)
    {
        var client = await OpenAsync(context).ConfigureAwait(false);
        return Messages.ToResponse(await client.Catalog.DeleteAsync(request.Name, context.CancellationToken).ConfigureAwait(false), SessionOf(client));
    }

    public override async Task<V1.StatusResponse> Status(V1.StatusRequest request, ServerCallContext context)
    {
        var status = await node.StatusAsync(context.GetHttpContext()).ConfigureAwait(false);
        return new()
        {
            Node = status.Node.Value, Region = status.Region.Value, Cluster = status.Cluster.ToString(), Revision = status.Position.Revision.Value, State = status.State,
            Version = status.Version, Lag = status.Lag is { } lag ? Duration.FromTimeSpan(lag) : null,
        };
    }

    public override async Task<V1.AccessResponse> Access(V1.AccessRequest request, ServerCallContext context)
    {
        var caller = await node.FindCallerAsync(context.GetHttpContext()).ConfigureAwait(false);
        return new() { Principal = PrincipalSet.Shown(caller?.Principal ?? ""), Rights = { caller?.Rights ?? ["everything"] } };
    }
}
