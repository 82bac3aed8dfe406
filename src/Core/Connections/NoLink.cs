using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The link of a client whose connection string is <c>none</c>, as in the tests of an application.</summary>
internal sealed class NoLink : ILink
{
    public const string Cause = "The connection string of Quicksilver is 'none'. In a test, use QuicksilverTestServer, or register a fake.";

    public LinkSession? Current => null;

    public ValueTask<LinkSession> ConnectAsync(TimeSpan timeout, CancellationToken cancellation) =>
        throw new QuicksilverException(QuicksilverErrorCode.NotAGateway, Cause, WriteOutcome.NotCommitted);

    public ValueTask DisposeAsync() => default;
}
