using System.Buffers;
using System.Globalization;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Quicksilver.Cli.Blobs;

/// <summary>
/// Gives each request to a blob storage a time limit, and retries it. The libraries do neither for the content of an answer, nor for the requests that get
/// credentials.
/// </summary>
/// <param name="timeout">Of the first attempt of a request without content. The second attempt has twice that, and so on.</param>
internal sealed class BlobCalls(TimeSpan timeout, TimeProvider time)
{
    public const int MaxAttempts = 5;

    /// <summary>A transfer that is slower counts as stalled.</summary>
    private const double MinBytesPerSecond = 64 << 10;

    /// <summary>Before the second attempt; it doubles with each further one.</summary>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromSeconds(Math.Min(1, timeout.TotalSeconds / 10));

    /// <summary>Time that a request gets in addition, for its content.</summary>
    public static TimeSpan TimeFor(long bytes) => TimeSpan.FromSeconds(bytes / MinBytesPerSecond);

    public static bool IsTransient(int status) => status is 408 or 429 or (>= 500 and not 501);

    /// <summary>True if the connection failed, stalled or was cut.</summary>
    public static bool IsBroken(Exception? e) => e is not (null or FileNotFoundException or DirectoryNotFoundException)
        && (e is TimeoutException or HttpRequestException or IOException or SocketException or OperationCanceledException || IsBroken(e.InnerException));

    /// <summary>
    /// Why the certificate of the storage was rejected, and what helps; null for any other error. Another attempt is of no use
    /// then.
    /// </summary>
    public static string? FindUntrusted(Exception? e) => e switch
    {
        null => null,
        AuthenticationException { InnerException: null } rejected =>
            $"the certificate of the storage is not trusted ({rejected.Message.TrimEnd('.')}). Check the name in its URL, "
            + "and add its authority to those of the system; on Linux, SSL_CERT_FILE can name it.",
        _ => FindUntrusted(e.InnerException),
    };

    /// <summary>For a forward proxy that has refused, whose own error quotes its password; null for any other error.</summary>
    public static string? FindProxyRefusal(Exception? e) => e switch
    {
        null => null,
        HttpRequestException { HttpRequestError: HttpRequestError.ProxyTunnelError } refused =>
            $"the proxy answers with status {(int?)refused.StatusCode}. Correct HTTPS_PROXY, or add the storage to NO_PROXY.",
        _ => FindProxyRefusal(e.InnerException),
    };

    /// <summary>Throws the error of the last attempt, which is a <see cref="TimeoutException"/> if it timed out.</summary>
    /// <param name="call">One attempt. It may still run after its token was cancelled, so it must change nothing that a later one uses.</param>
    public async Task<T> RunAsync<T>(Func<CancellationToken, Task<T>> call, TimeSpan extra, Func<Exception, bool> isTransient, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await AttemptAsync(call, (timeout * attempt) + extra, cancellation);
            }
            catch (Exception e)
                when (attempt < MaxAttempts && !cancellation.IsCancellationRequested && isTransient(e) && FindUntrusted(e) is null)
            {
                await Task.Delay(FirstPause * (1 << (attempt - 1)), time, cancellation);
            }
        }
    }

    private async Task<T> AttemptAsync<T>(Func<CancellationToken, Task<T>> call, TimeSpan limit, CancellationToken cancellation)
    {
        using var expiry = new CancellationTokenSource(limit, time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, expiry.Token);
        var token = bound.Token;
        try
        {
            // On another thread: the libraries block while they get credentials, and ignore the token then.
            return await Task.Run(() => call(token), token).WaitAsync(token);
        }
        catch (Exception e) when (token.IsCancellationRequested)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new TimeoutException(string.Create(CultureInfo.InvariantCulture, $"no complete answer within {limit.TotalSeconds:0.#} s (--timeout)"), e);
        }
    }

    /// <summary>Reads the content of an answer into a buffer of the shared pool. Each attempt has its own; only that of a successful one is returned.</summary>
    public static async Task<byte[]> ReceiveAsync(Stream answer, int count, CancellationToken cancellation)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(count);
        await answer.ReadExactlyAsync(buffer.AsMemory(0, count), cancellation);
        return buffer;
    }

    /// <summary>Moves what <see cref="ReceiveAsync"/> has read to its destination.</summary>
    public static void Deliver(byte[] received, Memory<byte> content)
    {
        received.AsSpan(0, content.Length).CopyTo(content.Span);
        ArrayPool<byte>.Shared.Return(received);
    }
}
