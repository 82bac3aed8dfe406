namespace Quicksilver.Core;

/// <summary>
/// How a gateway tells a caller that its certificate is revoked. Both texts travel inside TLS, so the caller knows who answers.
/// </summary>
internal static class RevocationNotice
{
    private const int MaxRequestBytes = 64;

    /// <summary>Ends the request of a probe. A caller that does not send it gets no such answer.</summary>
    public static ReadOnlySpan<byte> Question => "WHY"u8;

    public static ReadOnlySpan<byte> Answer => "QSREVOKED"u8;

    /// <summary>All that a revoked caller gets. The connection must be closed afterwards.</summary>
    public static async Task TellAsync(Stream caller, CancellationToken limit)
    {
        try
        {
            // A probe sends its request as one TLS record.
            var request = new byte[MaxRequestBytes];
            var length = await caller.ReadAsync(request, limit).ConfigureAwait(false);
            if (request.AsSpan(0, length).EndsWith(Question))
            {
                await caller.WriteAsync(Answer.ToArray(), limit).ConfigureAwait(false);

                // The caller closes first, because the listener would discard an answer that is still in flight.
                _ = await caller.ReadAsync(request, limit).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The caller asks again with its next probe.
        }
    }
}
