namespace Quicksilver.Core;

/// <summary>An identity at an <c>https</c> URL. It trusts the servers that settings and flags trust with the same connection string.</summary>
/// <param name="identity">Is disposed with this.</param>
internal sealed class HttpsTokens(TokenSource identity, Func<NodeTrust> trust, bool alsoTrustsSystem) : TokenSource
{
    public override string Token => identity.Token;

    public override string Scheme => Uri.UriSchemeHttps;

    public override NodeTrust Trust => trust() with
    {
        AlsoTrustsSystem = alsoTrustsSystem, ChecksOnlyHostName = true, Setting = "Authority in the connection string, or Authorities",
    };

    public override ValueTask AuthorizeAsync(HttpRequestMessage request, CancellationToken cancellation) =>
        identity.AuthorizeAsync(request, cancellation);

    public override void Dispose() => identity.Dispose();
}
