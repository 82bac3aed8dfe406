using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>How a client without a certificate proves who it is, and checks who answers. Safe for concurrent use.</summary>
internal abstract class TokenSource : IDisposable
{
    /// <summary>Null if the options name neither credentials nor a token. Throws <see cref="ArgumentException"/>.</summary>
    public static TokenSource? Open(QuicksilverClientOptions options, TimeProvider time, ILoggerFactory loggers)
    {
        if (options.Credentials is { } file)
        {
            return new CredentialFiles(file, options.Authorities, time, loggers);
        }

        return options.HasToken ? OutsideTokens.Of(options, time) : null;
    }

    /// <summary>Never waits, and is the same instance until it is renewed.</summary>
    public abstract string Token { get; }

    /// <summary><c>https</c>, or <c>http</c> for a cluster without TLS.</summary>
    public abstract string Scheme { get; }

    /// <summary>Adds the token. Throws <see cref="NoTokenException"/>.</summary>
    public abstract ValueTask AuthorizeAsync(HttpRequestMessage request, CancellationToken cancellation);

    /// <summary>Throws <see cref="UntrustedNodeException"/> with the reason, in place of false.</summary>
    public abstract bool Trusts(X509Certificate? shown, X509Chain? sent, SslPolicyErrors errors, string host);

    public abstract void Dispose();
}

/// <summary>The file or callback gave no token, so no request was sent.</summary>
internal sealed class NoTokenException(string message) : IOException(message);
