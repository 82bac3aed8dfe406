using System.Net;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Lets a replica read from itself, over its gateway and its HTTP port, before it reports ready. The first connection and the first
/// reads load and compile code for hundreds of milliseconds, and applications would otherwise wait for that.
/// </summary>
internal static partial class WarmUp
{
    private const int Keyspaces = 8;
    private const int KeysOfEach = 32;

    /// <summary>The longest time by which the warm-up delays the readiness of a node.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(3);

    private static readonly ReadOptions Read = ReadOptions.Eventual with { WithLargeValues = false };

    /// <summary>False for the only node of a region: no other node could serve meanwhile.</summary>
    public static bool IsDue(NodeSettings settings, NodeEngines engines) =>
        settings is { WarmsUp: true, Role: NodeRole.Replica } && !engines.Node.IsEmpty
        && engines.Peers.Roster.Entries.Any(entry => !entry.IsRetired && entry.Region == settings.Region && entry.Node != settings.NodeId);

    /// <summary>Never throws: a node that could not warm up is only slower at first.</summary>
    public static async Task RunAsync(NodeSettings settings, TimeSpan limit, TimeProvider time, ILogger logger, CancellationToken stop)
    {
        var began = time.GetTimestamp();
        using var late = new CancellationTokenSource(limit, time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(late.Token, stop);
        try
        {
            // The limit ends a slow warm-up before the deadline of a call does.
            var deadline = 2 * limit;
            await Task.WhenAll(
                ReadAsync(settings, isOverHttp: false, deadline, time, ended.Token),
                ReadOverHttpAsync(settings, deadline, time, ended.Token));
            LogWarm(logger, time.GetElapsedTime(began).TotalSeconds);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            LogCutShort(logger, late.IsCancellationRequested ? $"it took more than {limit.TotalSeconds:0} s" : e.Message);
        }
    }

    private static async Task ReadOverHttpAsync(NodeSettings settings, TimeSpan deadline, TimeProvider time, CancellationToken stop)
    {
        try
        {
            await ReadAsync(settings, isOverHttp: true, deadline, time, stop);
        }
        catch (QuicksilverException e) when (settings.Transport is not null && e.Code == QuicksilverErrorCode.NotAGateway)
        {
            // The certificate of a node has no right to read at this port. TLS, HTTP/2 and gRPC have run up to that refusal.
        }
    }

    private static async Task ReadAsync(
        NodeSettings settings, bool isOverHttp, TimeSpan deadline, TimeProvider time, CancellationToken stop)
    {
        var address = settings.LocalAddress;
        var options = new GatewayLinkOptions
        {
            Gateways = [new IPEndPoint(address, isOverHttp ? settings.Ports.Http : settings.Ports.Gateway).ToString()],
            Transport = settings.Transport, RequiresFrames = isOverHttp,
        };
        var loggers = NullLoggerFactory.Instance;
        IGatewayDialer dialer = isOverHttp ? new ApiDialer(options, FixedToken.None, time, loggers) : new GatewayDialer(options, time, loggers);
        var link = new GatewayLink(options, new(() => options.Gateways, time), dialer, time, loggers);
        link.Start();
        await using var client = new QuicksilverClient(link, new() { Deadline = deadline }, time);
        await foreach (var found in client.Catalog.ListAsync(Read, stop).Take(Keyspaces))
        {
            try
            {
                var keyspace = client.Keyspace(found.Name.Value);
                var page = await keyspace.ScanKeysPageAsync(new() { PageSize = KeysOfEach, Read = Read }, default, stop);
                foreach (var row in page.Rows)
                {
                    await keyspace.GetAsync(row.Key, Read, stop);
                }
            }
            catch (QuicksilverException e) when (!e.IsTransient)
            {
                // The region does not replicate this keyspace.
            }
        }
    }

    [LoggerMessage(10, LogLevel.Information, "Warmed up in {Seconds:0.0} s")]
    private static partial void LogWarm(ILogger logger, double seconds);

    [LoggerMessage(11, LogLevel.Information, "The warm-up ended early: {Why}")]
    private static partial void LogCutShort(ILogger logger, string why);
}
