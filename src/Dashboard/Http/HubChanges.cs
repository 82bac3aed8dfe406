using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Changes the members of the hub as <c>qs hub</c>: who asks for it has typed the name of the node again.</summary>
internal sealed class HubChanges(
    DashboardOptions options, KnownGateways known, PersonGrains grains, AuditLog log, TimeProvider time, ILoggerFactory loggers) : IRoutes
{
    /// <summary>A leader that is to be removed hands over first, which takes an election.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(20);

    public IEnumerable<Route> Routes =>
        [Route.Change("/api/hub/{change}", AdminOperation.SteerCluster, call => RunAsync(call.Context, call.First, call.By))];

    /// <param name="what">transfer, remove or repair.</param>
    public async Task RunAsync(HttpContext context, string what, string by)
    {
        var (node, cancellation) = (await ReadAsync(context).ConfigureAwait(false), context.RequestAborted);
        await using var hub = new HubAdministrator(known.Hub.Count > 0 ? known.Hub : options.GivenGateways, time, loggers)
        {
            Certificate = options.Certificate, Relay = options.Relay, GrainsOf = await grains.OfAsync(context).ConfigureAwait(false),
        };
        var change = new UserChange(by, $"hub {what}", null, [node.Value], null);
        string? refusal;
        try
        {
            refusal = what switch
            {
                "transfer" => (await hub.TransferAsync(node, Limit, cancellation).ConfigureAwait(false)).Problem,
                "remove" => await hub.RemoveAsync(node, force: false, Limit, cancellation).ConfigureAwait(false),
                "repair" => await hub.RepairAsync(node, force: false, Limit, cancellation).ConfigureAwait(false),
                _ => throw new BadRequestException($"There is no change '{what}'.", StatusCodes.Status404NotFound),
            };
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            log.Write(change, nameof(WriteOutcome.Unknown));
            throw;
        }

        log.Write(change, refusal is null ? nameof(WriteOutcome.Committed) : nameof(WriteOutcome.NotCommitted));
        if (refusal is not null)
        {
            throw new BadRequestException(refusal, StatusCodes.Status409Conflict);
        }

        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static async Task<NodeId> ReadAsync(HttpContext context)
    {
        var (name, again) = await JsonBody.ReadAsync(context, fields => (fields.Text("node"), fields.Text("confirm"))).ConfigureAwait(false);
        return !NodeId.TryParse(name, out var node)
            ? throw new BadRequestException("'node' must be the name of a node.")
            : name == again ? node : throw new BadRequestException($"'confirm' is not '{name}'. Type the name of the node again to do this.");
    }
}

/// <summary>Small objects that the page sends.</summary>
internal static class JsonBody
{
    private const int MaxBytes = 4 * 1024;

    /// <summary>Throws <see cref="BadRequestException"/> for anything but an object with the fields that are read.</summary>
    public static async Task<T> ReadAsync<T>(HttpContext context, Func<JsonFields, T> read)
    {
        var body = await RequestBody.ReadJsonAsync(context, MaxBytes).ConfigureAwait(false);
        try
        {
            using var json = JsonDocument.Parse(body);
            var fields = new JsonFields(json.RootElement, "The body");
            var value = read(fields);
            fields.ThrowIfUnknown();
            return value;
        }
        catch (JsonException)
        {
            throw new BadRequestException("The body is not JSON.");
        }
    }
}
