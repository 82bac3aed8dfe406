using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Where calls get their session from: a port, so that a test can own how sessions come and go.</summary>
internal interface ILink : IAsyncDisposable
{
    /// <summary>The session, or null while there is none.</summary>
    LinkSession? Current { get; }

    /// <summary>Why there is no session, for people; null while there is one, or if the link cannot tell.</summary>
    string? Outage => null;

    /// <inheritdoc cref="IGatewayDialer.SinceFirstTurn"/>
    TimeSpan? SinceFirstTurn => null;

    /// <summary>Completes when a search finds no node at any address. Null if the link does not search.</summary>
    Task? Unreachable => null;

    /// <summary>
    /// Waits for a session. Throws <see cref="QuicksilverException"/> with the outcome NotCommitted when
    /// <paramref name="timeout"/> passes first: nothing was sent then.
    /// </summary>
    ValueTask<LinkSession> ConnectAsync(TimeSpan timeout, CancellationToken cancellation);
}
