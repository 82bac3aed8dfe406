using Microsoft.Extensions.Logging;

namespace Quicksilver.Core;

/// <content>What it says in the log.</content>
internal sealed partial class GatewayLink
{
    [LoggerMessage(1, LogLevel.Information, "Connected to gateway {Gateway} (node {Node}, region {Region})")]
    private partial void LogUp(string gateway, string node, string region);

    [LoggerMessage(2, LogLevel.Warning, "Connection to gateway {Gateway} lost. Reconnecting")]
    private partial void LogLost(string gateway);

    [LoggerMessage(3, LogLevel.Warning, "Connecting to gateway {Gateway} failed: {Why}. Retrying")]
    private partial void LogFailed(string gateway, string why);

    [LoggerMessage(5, LogLevel.Warning, "No gateway reachable, retrying: {Trouble}. Check the addresses, the network, and that the nodes run")]
    private partial void LogNobody(string trouble);

    [LoggerMessage(6, LogLevel.Information, "Switching to preferred gateway {Better} from {Current}")]
    private partial void LogBetter(string better, string current);

    [LoggerMessage(7, LogLevel.Debug, "Skipping gateway {Gateway}: {Why}")]
    private partial void LogNotBetter(string gateway, string why);

    [LoggerMessage(8, LogLevel.Error, "Gateway selection failed, restarting it. Report this as a bug")]
    private partial void LogUnexpected(Exception e);
}
