namespace Quicksilver.Core;

/// <summary>A static secret, or a token that outlasts the connection.</summary>
/// <param name="token">Empty to send none.</param>
internal sealed class FixedToken(string token, string scheme, NodeTrust trust) : TokenSource
{
    /// <summary>For a cluster without TLS and credentials.</summary>
    public static FixedToken None { get; } = new("", Uri.UriSchemeHttp, new([], TimeProvider.System));

    /// <inheritdoc/>
    public override string Token => token;

    /// <inheritdoc/>
    public override string Scheme => scheme;

    /// <inheritdoc/>
    public override NodeTrust Trust => trust;

    public override void Dispose()
    {
        // It holds no key.
    }
}
