using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Asks a node which keyspaces the sender of a request has, and what they may do with them.</summary>
internal sealed class KeyspaceSummaries(ClusterClients clients, DashboardOptions options, TimeProvider time)
{
    private static readonly TimeSpan CountingTime = TimeSpan.FromSeconds(1);

    /// <summary>Null if it is not staged, or the caller may not see its rollout.</summary>
    public static RolloutState? StateOf(KeyspaceSummary keyspace) =>
        keyspace.State.Length == 0 ? null : RolloutState.Read(keyspace.State.Span);

    /// <summary>For a copy, its staged keyspace. Throws <see cref="QuicksilverException"/> (KeyspaceNotFound).</summary>
    public async Task<KeyspaceSummary> GetAsync(HttpContext context, IQuicksilverClient client, KeyspaceName name) =>
        (await ListAsync(context, client, new(SummaryKind.One, name.Value, null)).ConfigureAwait(false)).Keyspaces.FirstOrDefault()
        ?? throw new QuicksilverException(
            QuicksilverErrorCode.KeyspaceNotFound, $"Keyspace '{name}' does not exist, or you have no right to it.");

    /// <summary>Asks again for a short time while the node counts large keyspaces.</summary>
    public async Task<SummaryAnswer> ListCountedAsync(HttpContext context, IQuicksilverClient client, SummaryRequest request)
    {
        for (var began = time.GetTimestamp(); ;)
        {
            var page = await ListAsync(context, client, request).ConfigureAwait(false);
            if (!page.Keyspaces.Any(keyspace => keyspace.Contents?.IsCounting == true) || time.GetElapsedTime(began) > CountingTime)
            {
                return page;
            }
        }
    }

    /// <param name="client">Of the same request.</param>
    public async Task<SummaryAnswer> ListAsync(HttpContext context, IQuicksilverClient client, SummaryRequest request)
    {
        var answer = await AskAsync(context, client, request).ConfigureAwait(false);
        if (answer is { Status: not (ReadStatus.Ok or ReadStatus.Invalid) })
        {
            // The SDK waits for another gateway, follows a restore, and throws the error that any other read would get.
            await client.Catalog.ListPageAsync("", null, 1, ReadOptions.Session, context.RequestAborted).ConfigureAwait(false);
            answer = await AskAsync(context, client, request).ConfigureAwait(false);
        }

        return answer.Status == ReadStatus.Ok ? answer : throw new QuicksilverException(
            answer.Status == ReadStatus.Invalid ? QuicksilverErrorCode.InvalidRequest : QuicksilverErrorCode.Unavailable,
            $"The node has not listed the keyspaces: {answer.Problem ?? $"{answer.Status}."}");
    }

    private async Task<SummaryAnswer> AskAsync(HttpContext context, IQuicksilverClient client, SummaryRequest request)
    {
        var link = await clients.Connection.Link.ConnectAsync(options.Deadline, context.RequestAborted).ConfigureAwait(false);
        var caller = context.Features.Get<CallerIdentity>();
        var session = new Session(time) { OnBehalf = caller?.Principal, Credential = caller?.Credential, Token = client.Session };
        try
        {
            return await link.Grains.GetGrain<ISummaryGrain>(0).List(request, session.Require(ReadOptions.Session), CancellationToken.None)
                .AsTask().WaitOrAbandonAsync(options.Deadline, time, link.Lost).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return new(ReadStatus.Unavailable, [], null, false, e.Message);
        }
    }
}
