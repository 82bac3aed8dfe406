using System.Net;

namespace Quicksilver.Core;

/// <summary>What a probe of a gateway found.</summary>
internal enum ProbeResult
{
    Unspecified = 0,
    Quicksilver = 1,

    /// <summary>Nothing listens there, or the name does not resolve.</summary>
    Refused = 2,

    /// <summary>Something accepted the connection and did not answer in time.</summary>
    Silent = 3,

    /// <summary>Something answered that is not a Quicksilver gateway.</summary>
    SomethingElse = 4,

    /// <summary>It uses TLS, and one of the two sides refuses the certificate of the other, or its lack of one.</summary>
    Closed = 5,
}

/// <summary>Answer of a probe.</summary>
/// <param name="Hello">What the gateway says of itself; null unless the result is Quicksilver.</param>
/// <param name="Detail">For people.</param>
/// <param name="Endpoint">The address that answered, one of those the name stands for; null where none did.</param>
internal sealed record Probe(ProbeResult Result, GatewayHello? Hello, string Detail, IPEndPoint? Endpoint = null)
{
    /// <summary>Whether it was asked over TLS.</summary>
    internal bool IsSecured { get; init; }

    /// <summary>True if the other side did not complete the TLS handshake, and showed no certificate.</summary>
    internal bool LacksTls { get; init; }

    /// <summary>True if the node has said that the address is its own, so that no other node answers there.</summary>
    internal bool IsDirect { get; init; }

    /// <summary>True if the node has answered a POST request, and not gRPC.</summary>
    internal bool IsPlain { get; init; }

    /// <summary>True if something has answered at the address, but not a node. It may be a proxy that lacks the protocol.</summary>
    internal bool MayNeedOtherCarrier { get; init; }

    /// <summary>True if the node has said that the caller's certificate is revoked.</summary>
    internal bool IsRevoked { get; init; }

    /// <summary>What the node does or waits for, if it runs and has not finished its start; else null.</summary>
    internal string? Starting { get; init; }

    /// <summary>Only nodes answer at gateways.</summary>
    internal static string? JudgeGateway(PeerName peer) => peer.IsNode ? null : $"{peer} is not a node";

    /// <summary>
    /// Index of the answer to go by, or null where no gateway answers. Once one has answered, those before it have the grace to do so, too.
    /// Throws what an answer threw.
    /// </summary>
    internal static async Task<int?> FirstAsync(IReadOnlyList<Task<Probe>> answers, TimeSpan grace, TimeProvider time, CancellationToken stop)
    {
        Task? over = null;
        while (true)
        {
            // Taken before the answers are read: one that comes in between ends the wait at once.
            var pending = answers.Where(answer => !answer.IsCompleted).ToList<Task>();
            var mayWait = over is not { IsCompleted: true };
            for (var i = 0; i < answers.Count && (answers[i].IsCompleted || !mayWait); i++)
            {
                if (answers[i].IsCompleted && IsGateway(await answers[i].ConfigureAwait(false)))
                {
                    return i;
                }
            }

            if (pending.Count == 0)
            {
                return null;
            }

            var hasAnswer = answers.Any(answer => answer.IsCompletedSuccessfully && IsGateway(answer.Result));
            over ??= hasAnswer ? Task.Delay(grace, time, stop) : null;
            await Task.WhenAny(over is null ? pending : [.. pending, over]).ConfigureAwait(false);
        }
    }

    private static bool IsGateway(Probe probe) => probe is { Result: ProbeResult.Quicksilver, Hello: not null, Endpoint: not null };
}
