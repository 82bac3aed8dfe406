using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <summary>
/// The change log of some node, as those who pull it see it: the local one (<see cref="LogSource"/>), or one behind a link.
/// Any thread may call. Exceptions mean that the call's fate is not known, which does no harm: open again.
/// </summary>
internal interface ILogSource
{
    /// <summary>Opens a session after the child's position. An older session of the same child ends.</summary>
    ValueTask<OpenPullAnswer> OpenAsync(OpenPullRequest request, CancellationToken cancellation);

    /// <summary>How the source is. Cheap: also tells how long the way to it is.</summary>
    ValueTask<SourceDescription> DescribeAsync(CancellationToken cancellation);

    /// <summary>
    /// The next page. Several calls of a session may be open; they are answered in the order of their numbers, each with the
    /// records after those of the one before.
    /// </summary>
    ValueTask<LogPage> NextAsync(NextPageRequest request, CancellationToken cancellation);
}

/// <summary>A link to an upstream that is up.</summary>
/// <param name="Node">The node it leads to.</param>
/// <param name="Gateway">For people: whom it leads to.</param>
/// <param name="Lost">Cancelled when the link is known to be lost; calls in flight will not be answered then.</param>
internal sealed record UpstreamConnection(ILogSource Source, ISnapshotSource Snapshots, NodeId Node, string Gateway, CancellationToken Lost)
{
    /// <summary>Known for a connection that was a standby, so that a failover does not wait for a measurement.</summary>
    internal TimeSpan? RoundTrip { get; init; }
}

/// <summary>Where a replica finds its source.</summary>
internal interface IUpstream
{
    /// <summary>How many sources there are beside the one that is linked.</summary>
    int Others { get; }

    /// <inheritdoc cref="PullEvent.LinkUp.Standing"/>
    internal SourceStanding? StandingOf(UpstreamConnection connection) => null;

    /// <summary>Waits for a link, as long as it takes.</summary>
    ValueTask<UpstreamConnection> ConnectAsync(CancellationToken cancellation);

    /// <summary>Gives up a link, where it is not lost already: its source is avoided for a while.</summary>
    void Leave(UpstreamConnection connection, SourceFault fault, string why);

    /// <summary>What the source of a link says of itself.</summary>
    /// <param name="age">How long ago it was level with the hub; null where it does not know.</param>
    void Heard(UpstreamConnection connection, TimeSpan? age, LogPosition position) => Heard(connection, age, position.Revision);

    /// <summary>The same, and whether an operator has paused that source.</summary>
    internal void Heard(UpstreamConnection connection, TimeSpan? age, LogPosition position, bool isPaused) =>
        Heard(connection, age, position);

    /// <summary>The same for those that need no history.</summary>
    void Heard(UpstreamConnection connection, TimeSpan? age, Revision revision)
    {
    }
}
