using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>Turns the connection string or the URLs of a client's options into gateways and an identity.</summary>
internal static class ClientAddresses
{
    /// <summary>
    /// Returns options whose gateways are <c>host:port</c>, or URLs if they have a path. Throws <see cref="ArgumentException"/> for
    /// invalid ones.
    /// </summary>
    public static QuicksilverClientOptions Resolve(QuicksilverClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        try
        {
            var resolved = Convert(options);
            return !resolved.HasNoCluster && resolved.Problem() is { } problem ? throw Invalid(problem) : resolved;
        }
        catch (InvalidOperationException e)
        {
            throw new ArgumentException(e.Message, nameof(options));
        }
    }

    private static QuicksilverClientOptions Convert(QuicksilverClientOptions options)
    {
        if (options.ConnectionString is { } text)
        {
            return options.Gateways.Count == 0
                ? Apply(ConnectionSettings.ParseAny(text, options.Name ?? ConnectionSettings.Name), options)
                : throw Invalid("both a connection string and Gateways are set. Remove Gateways: the string can have Gateway=HOST:PORT");
        }

        var hasUrl = options.Gateways.Any(GatewayAddress.IsUrl);
        return hasUrl ? WithUrls(options, [.. options.Gateways.Select(ToUrl)]) : options;
    }

    private static QuicksilverClientOptions Apply(ConnectionSettings connection, QuicksilverClientOptions options)
    {
        var hasPrincipal = options.IsOfPrincipal || (connection.Credentials ?? connection.Secret ?? connection.Token) is not null;
        var hasCertificate = (options.Certificate ?? connection.Certificate) is not null;

        // Without Orleans, a client whose only identity is a certificate is refused at its start, and does not go on as nobody.
        var canUseGateways = connection.Gateways.Length > 0 && !options.UseHttp
            && (OrleansTransport.Current is null ? hasCertificate && !hasPrincipal : hasCertificate || !hasPrincipal);
        QuicksilverClientOptions resolved;
        if (canUseGateways || connection.Endpoints.Length == 0)
        {
            resolved = options.With(connection.Gateways);
            resolved.Certificate ??= connection.Certificate;
            resolved.CertificateKey ??= connection.CertificateKey;
            resolved.HasNoCluster = connection.IsNone;
        }
        else
        {
            resolved = WithUrls(options, connection.Endpoints);
            resolved.Credentials ??= connection.Credentials;
            resolved.TokenFile ??= connection.Token;
            resolved.Principal ??= resolved.HasToken ? connection.Principal : null;
            resolved.Secret = connection.Secret;
        }

        resolved.Authorities ??= connection.Authority;
        return resolved;
    }

    private static QuicksilverClientOptions WithUrls(QuicksilverClientOptions options, Uri[] urls)
    {
        if (urls.Any(url => url.Scheme != urls[0].Scheme))
        {
            throw Invalid("some URLs have http:// and others https://");
        }

        if (options.Certificate is not null)
        {
            throw Invalid("a Certificate needs a gateway as HOST:PORT, and not the URL of an HTTP port");
        }

        var resolved = options.With(urls.Select(url => url.AbsolutePath == "/" ? $"{url.Host}:{url.Port}" : $"{url.AbsoluteUri.TrimEnd('/')}/"));
        (resolved.UseHttp, resolved.Scheme) = (true, urls[0].Scheme);
        return resolved;
    }

    private static Uri ToUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Scheme: "http" or "https", UserInfo: "", Query: "" }
            ? url
            : throw Invalid("Gateways must all be HOST:PORT, or all be URLs such as http://127.0.0.1:8081");

    private static InvalidOperationException Invalid(string problem) => new($"Invalid client options: {problem}.");
}
