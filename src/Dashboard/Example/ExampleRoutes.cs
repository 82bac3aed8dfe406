using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <param name="Http">The URL of its HTTP port.</param>
internal sealed record DevelopmentNode(string Region, string Gateway, string Http);

/// <summary>The example of the development cluster: it is loaded on request, and the page follows one of its flags in every region.</summary>
internal sealed class ExampleRoutes(
    DashboardOptions options, ClusterClients clients, IClusterView view, IHostApplicationLifetime host, TimeProvider time) : IRoutes
{
    private const string Flags = "example-flags";
    private const string Staged = "example-routes";
    private const string Followed = "checkout";

    /// <summary>The page takes the example for loaded when the last row exists.</summary>
    private static readonly (string Keyspace, string Key, string Value)[] s_rows =
    [
        (Staged, "api.example.com", "pool-blue"), (Staged, "www.example.com", "pool-green"),
        ("example-settings", "Banner", "Welcome"), ("example-settings", "Basket", """{"MaxItems":20,"Currency":"EUR"}"""),
        (Flags, "dark-mode", """{"enabled":true,"description":"Dark theme"}"""),
        (Flags, "discount", """
            {"enabled":true,"description":"10 % off","conditions":{"client_filters":[
              {"name":"Microsoft.Targeting","parameters":{"Audience":{"DefaultRolloutPercentage":25}}}]}}
            """),
        (Flags, Followed, "off"),
    ];

    public IEnumerable<Route> Routes =>
    [
        Route.Change("/api/example/load", AdminOperation.SteerCluster, LoadAsync),
        Route.Events("/api/example/arrivals/{region}", AdminOperation.SeeCluster, FollowAsync),
    ];

    /// <summary>It overwrites nothing, so it can be repeated after a failure.</summary>
    private async Task LoadAsync(RouteCall call)
    {
        ThrowUnlessDevelopment();
        var (client, stop) = (await clients.OpenAsync(call.Context, null, s_rows.Length).ConfigureAwait(false), call.Cancellation);
        var rollouts = new RolloutClient(client);
        if (await rollouts.FindAsync(Staged, ReadOptions.Linearizable, stop).ConfigureAwait(false) is null)
        {
            await PutAsync(client, isStaged: true, stop).ConfigureAwait(false);
            await client.EnsureKeyspaceAsync(RolloutNames.Keyspace.Value, stop).ConfigureAwait(false);

            // Timed, because no application reports on the example.
            var plan = new RolloutPlan([.. options.DevelopmentNodes.Skip(1).Select(node => node.Region)], TimeSpan.FromSeconds(20), 5, true)
            {
                IsStrict = true,
            };
            if (await rollouts.OrderAsync(Staged, new(OrderKind.Set) { Plan = plan }, stop).ConfigureAwait(false) is { Refusal: { } refusal })
            {
                throw new Api.BadRequestException(refusal, StatusCodes.Status409Conflict);
            }
        }

        await PutAsync(client, isStaged: false, stop).ConfigureAwait(false);
        call.Context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static async Task PutAsync(IQuicksilverClient client, bool isStaged, CancellationToken stop)
    {
        foreach (var (keyspace, key, value) in s_rows.Where(row => (row.Keyspace == Staged) == isStaged))
        {
            await client.EnsureKeyspaceAsync(keyspace, stop).ConfigureAwait(false);
            await client.Keyspace(keyspace).PutAsync(key, Encoding.UTF8.GetBytes(value), new() { IfAbsent = true }, stop).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Sends what a watch in the region gets, with the time since the hub took the write. The two share a clock, as they are in one process.
    /// </summary>
    private async Task FollowAsync(RouteCall call)
    {
        ThrowUnlessDevelopment();
        using var end = CancellationTokenSource.CreateLinkedTokenSource(call.Cancellation, host.ApplicationStopping);
        await using var client = view.Connect(RegionName.Parse(call.First), options.Deadline);
        var (flags, stream, isFirst) = (client.Keyspace(Flags), new EventStream(call.Context), true);
        try
        {
            var watch = new WatchOptions { Prefix = Encoding.UTF8.GetBytes(Followed), WithAuthors = true };
            await foreach (var told in flags.WatchAsync(watch, end.Token).ConfigureAwait(false))
            {
                var delay = time.GetUtcNow() - (told as WatchEvent.Changed)?.CommittedAt;
                if (!isFirst && told is not WatchEvent.Changed)
                {
                    await stream.BeatAsync().ConfigureAwait(false);
                    continue;
                }

                isFirst = false;
                var entry = await flags.GetAsync(Followed, PageQuery.SmallValues, end.Token).ConfigureAwait(false);
                await stream.WriteAsync(json =>
                {
                    json.WriteFigure("revision", entry?.Revision.Value);
                    json.WriteBoolean("isOn", entry is not null && FlagOf(entry).IsOn == true);
                    json.WriteFigure("seconds", delay?.TotalSeconds);
                }).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The page comes back by itself.
        }
    }

    private FlagView FlagOf(Entry entry) => FlagView.Of(Quicksilver.FeatureManagement.Flag.Read(Followed, entry.Text), entry.Text, time.GetUtcNow(), TimeZoneInfo.Utc);

    private void ThrowUnlessDevelopment()
    {
        if (options.DevelopmentNodes is [])
        {
            throw RouteCall.NotFound("Only the development cluster has an example.");
        }
    }
}
