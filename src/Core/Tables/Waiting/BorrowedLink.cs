using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Lets a client with a session of its own use a connection that something else owns. Such a client needs no disposal.</summary>
internal sealed class BorrowedLink(Func<LinkSession?> find) : ILink
{
    public LinkSession? Current => find() is { Lost.IsCancellationRequested: false } session ? session : null;

    public static QuicksilverClient ClientOver(Func<LinkSession?> find, TimeProvider time) =>
        new(new BorrowedLink(find), new() { MergeReads = false }, time);

    public ValueTask<LinkSession> ConnectAsync(TimeSpan timeout, CancellationToken cancellation) => new(
        Current ?? throw new QuicksilverException(QuicksilverErrorCode.Unavailable, "No node is connected.", WriteOutcome.NotCommitted));

    public ValueTask DisposeAsync() => default;
}
