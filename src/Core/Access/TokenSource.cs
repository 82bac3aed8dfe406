namespace Quicksilver.Core;

/// <summary>How a client without a certificate proves who it is, and checks who answers. Safe for concurrent use.</summary>
internal abstract class TokenSource : IDisposable
{
    /// <summary>Never waits, and is the same instance until it is renewed.</summary>
    public abstract string Token { get; }

    /// <summary><c>https</c>, or <c>http</c> for a cluster without TLS.</summary>
    public abstract string Scheme { get; }

    /// <summary>Is asked for each handshake, so that replaced authorities count.</summary>
    public abstract NodeTrust Trust { get; }

    /// <summary>Null if every server that <see cref="Trust"/> accepts may get the token.</summary>
    public ServerCheck? CheckServer { get; init; }

    /// <summary>Adds the token, unless it is empty. Throws <see cref="NoTokenException"/>.</summary>
    public virtual ValueTask AuthorizeAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        request.Headers.Authorization = Token is { Length: > 0 } token ? new("Bearer", token) : null;
        return default;
    }

    public abstract void Dispose();
}

/// <summary>Runs for each connection, between its handshake and its first request. Throws to close it.</summary>
/// <param name="certificate">The hash of the server's.</param>
internal delegate Task ServerCheck(Uri node, string certificate, CancellationToken cancellation);

/// <summary>The file or callback gave no token, so no request was sent.</summary>
internal sealed class NoTokenException(string message) : IOException(message);
