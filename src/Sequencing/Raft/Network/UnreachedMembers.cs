using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>
/// Remembers to which Raft ports this member fails to connect, so that a wait can name them. It sends nothing itself: leaders and
/// candidates retry anyway. Safe for concurrent use.
/// </summary>
internal sealed partial class UnreachedMembers(TimeProvider time, ILogger logger)
{
    /// <summary>Longer than an election, in which a failed attempt is normal.</summary>
    private static readonly TimeSpan s_reportAfter = TimeSpan.FromSeconds(3);

    /// <summary>Longer than a restart takes.</summary>
    private static readonly TimeSpan s_logAfter = TimeSpan.FromSeconds(30);

    /// <summary>Without a further attempt in this time, nothing waits for the port any more.</summary>
    private static readonly TimeSpan s_forgetAfter = TimeSpan.FromSeconds(15);

    private readonly ConcurrentDictionary<NodeId, Failure> _failures = new();

    private sealed record Failure(string Text, long First, long Last);

    /// <summary>Each text has the form "the Raft port of NODE at HOST:PORT (CAUSE)".</summary>
    public IEnumerable<(NodeId Node, string Text)> Lasting =>
        from pair in _failures
        where IsRecent(pair.Value) && Duration(pair.Value) >= s_reportAfter
        orderby pair.Key.Value
        select (pair.Key, pair.Value.Text);

    public void OnConnected(NodeId node) => _failures.TryRemove(node, out _);

    public void OnFailed(HubMember member, Exception e)
    {
        var now = time.GetTimestamp();
        var cause = e is OperationCanceledException ? "no response" : e.Message.TrimEnd('.');
        var before = _failures.TryGetValue(member.Node, out var known) && IsRecent(known) ? known : new("", now, now);
        var failure = _failures[member.Node] = new($"the Raft port of {member.Node} at {member.EndpointText} ({cause})", before.First, now);
        if (Duration(before) < s_logAfter && Duration(failure) >= s_logAfter)
        {
            LogUnreachable(member.Node, member.EndpointText, cause);
        }
    }

    private bool IsRecent(Failure failure) => time.GetElapsedTime(failure.Last) < s_forgetAfter;

    private TimeSpan Duration(Failure failure) => time.GetElapsedTime(failure.First, failure.Last);

    [LoggerMessage(4, LogLevel.Warning, "Cannot reach the Raft port of {Node} at {Endpoint}, retrying: {Why}. Start that node, or open the port between the hub members")]
    private partial void LogUnreachable(NodeId node, string endpoint, string why);
}
