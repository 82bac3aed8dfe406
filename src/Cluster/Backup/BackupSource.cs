using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>The node that a backup is taken from, and the name under which one run asks it.</summary>
/// <param name="Text">Which node it is, for people.</param>
internal sealed record BackupSource(ISnapshotSourceGrain State, ILogSourceGrain Changes, NodeId Name, string Text)
{
    /// <summary>In the refusal of a node that relays one backup at a time. Its error code is that of any other outage.</summary>
    public const string Busy = "is busy with another backup";

    public static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    public NodeId Node { get; init; }

    public string Gateway { get; init; } = "";

    /// <summary>Cancelled when the connection to the node is lost.</summary>
    public CancellationToken Lost { get; init; }

    public static BackupSource Of(LinkSession session, DateTimeOffset now)
    {
        // A node sends to each name once: two backups at the same time have two. A certificate allows some names only.
        var suffix = string.Create(CultureInfo.InvariantCulture, $"backup-{now.Ticks:x}");
        var name = session.Transport?.Current.Name is { } own ? own.IsNode ? own.Name : NodeId.Parse($"{own.Name}-{suffix}") : NodeId.Parse(suffix);
        return Of(session, name);
    }

    public static BackupSource Of(LinkSession session, NodeId name)
    {
        var node = session.Hello.Node;
        return new(
            session.Grains.GetGrain<ISnapshotSourceGrain>(node.Value), session.Grains.GetGrain<ILogSourceGrain>(node.Value), name,
            $"{node} ({session.Gateway})") { Node = node, Gateway = session.Gateway, Lost = session.Lost };
    }

    public Task<SourceDescription> DescribeAsync(TimeProvider time, CancellationToken cancellation) =>
        AskAsync(Changes.Describe(), time, cancellation);

    public async Task<T> AskAsync<T>(ValueTask<T> call, TimeProvider time, CancellationToken cancellation)
    {
        try
        {
            return await call.AsTask().WaitAsync(Lost).WaitAsync(CallTimeout, time, cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (Lost.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable, $"The connection to {Text} was lost. What was whole before is kept; run it again.",
                WriteOutcome.NotCommitted);
        }
        catch (TimeoutException)
        {
            throw Refused("did not answer in time. What was whole before is kept; run it again.");
        }
        catch (Exception e) when (e is not (QuicksilverException or OutOfMemoryException)
            && !(e is OperationCanceledException && cancellation.IsCancellationRequested))
        {
            // As Orleans says it of a node that stops.
            throw Refused($"did not answer: {e.Message.TrimEnd('.')}. What was whole before is kept; run it again.");
        }
    }

    public QuicksilverException Refused(string why) => new(QuicksilverErrorCode.Unavailable, $"{Text} {why}", WriteOutcome.NotCommitted);

    /// <summary>Where the backup has more than the node.</summary>
    public QuicksilverException Behind(Revision own, Revision backup) =>
        Refused($"is at revision {own}, and the backup at {backup}. Use a gateway of the hub, or try again later.");

    public QuicksilverException NoCertificate() => Refused("does not accept the certificate for a backup. Use one that was made with 'qs certificates application'.");
}
