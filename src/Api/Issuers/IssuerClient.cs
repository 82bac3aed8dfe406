using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>The keys of an issuer were not obtained.</summary>
/// <param name="isWrongIssuer">True if its discovery document is that of another issuer, which no retry corrects.</param>
internal sealed class IssuerException(string why, bool isWrongIssuer = false) : Exception(why)
{
    public bool IsWrongIssuer => isWrongIssuer;
}

/// <summary>Asks an issuer for its keys. Invariant: URLs come from its row and its discovery document, never from a token.</summary>
internal sealed class IssuerClient(Issuer issuer, DiscoveryAccess? access = null)
{
    private const int MaxBytes = 1 << 20;

    private static readonly TimeSpan s_limit = TimeSpan.FromSeconds(10);

    /// <summary>It follows no redirect, and bounds the time and the size of each answer. Owned by the caller.</summary>
    /// <param name="trusted">Null for the authorities of the issuer.</param>
    /// <param name="outer">Gets each request first; null for none.</param>
    public HttpClient Open(Uri address, X509Certificate2Collection? trusted = null, DelegatingHandler? outer = null)
    {
        var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false, UseCookies = false, UseProxy = !address.IsLoopback && trusted is null, MaxResponseDrainSize = 0,
        };
        trusted ??= [.. issuer.Authorities.Select(der => X509CertificateLoader.LoadCertificate(Convert.FromBase64String(der)))];
        if (trusted.Count > 0)
        {
            var policy = handler.SslOptions.CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck,
                DisableCertificateDownloads = true,
            };
            policy.CustomTrustStore.AddRange(trusted);
        }

        var inner = new ProxyErrors(handler);
        outer?.InnerHandler = inner;
        return new(outer ?? inner) { Timeout = s_limit, MaxResponseContentBufferSize = MaxBytes };
    }

    /// <summary>Throws <see cref="IssuerException"/>.</summary>
    public async Task<SigningKeys> FetchKeysAsync(CancellationToken cancellation)
    {
        var url = issuer.KeysUrl ?? await DiscoverAsync(cancellation).ConfigureAwait(false);
        return SigningKeys.Read(await GetAsync(url, cancellation).ConfigureAwait(false))
            ?? throw new IssuerException($"{Shown(url)} has no key set with RSA or EC keys.");
    }

    private async Task<string> DiscoverAsync(CancellationToken cancellation)
    {
        var url = $"{issuer.Url.TrimEnd('/')}/.well-known/openid-configuration";
        var text = await GetAsync(url, cancellation).ConfigureAwait(false);
        try
        {
            var document = JsonElement.Parse(text);
            var (named, keys) = (document.GetProperty("issuer").GetString() ?? "", document.GetProperty("jwks_uri").GetString() ?? "");
            return named == issuer.Url
                ? keys
                : throw new IssuerException($"{Shown(url)} names the issuer '{Shown(named)}'. Use exactly that URL.", isWrongIssuer: true);
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw new IssuerException($"{Shown(url)} is not a discovery document with 'issuer' and 'jwks_uri'.");
        }
    }

    private async Task<string> GetAsync(string url, CancellationToken cancellation)
    {
        if (!Uri.TryCreate(url, UriKind.Absolute, out var address) || address.Scheme != Uri.UriSchemeHttps)
        {
            throw new IssuerException($"'{Shown(url)}' is not a URL with https://.");
        }

        try
        {
            var own = access?.Server.GetLeftPart(UriPartial.Authority) == address.GetLeftPart(UriPartial.Authority) ? access : null;
            using var http = Open(address, own?.AuthoritiesFile is { } file ? PeerCertificate.ReadAll(file) : null);
            http.DefaultRequestHeaders.Authorization =
                own is null ? null : new("Bearer", TextFile.Read(own.TokenFile, isStrict: false).Trim());
            using var response = await http.GetAsync(address, cancellation).ConfigureAwait(false);
            var body = await response.Content.ReadAsByteArrayAsync(cancellation).ConfigureAwait(false);
            return (int)response.StatusCode switch
            {
                200 => TextFile.Decode(body, isStrict: false),
                >= 300 and < 400 => throw new IssuerException($"{Shown(url)} redirects, which is not followed. Set --keys-url."),
                401 or 403 => throw new IssuerException($"{Shown(url)} needs a token that it accepts. See the node's settings Discovery."),
                var status => throw new IssuerException($"{Shown(url)} answers with status {status}."),
            };
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new IssuerException($"{Shown(url)} has not answered within {s_limit.TotalSeconds} s.");
        }
        catch (Exception e) when (e is HttpRequestException or IOException or UnauthorizedAccessException or FormatException
            or CryptographicException or CertificateException)
        {
            // That of a header that is not valid would quote the token.
            var cause = e is FormatException
                ? "a certificate, the token file or the answer has the wrong form."
                : e.GetBaseException().Message;
            var advice = e.GetBaseException() is AuthenticationException
                ? ". Add its authority to those of the system, or name it with --ca of 'qs access issuer add'."
                : "";
            throw new IssuerException($"{Shown(url)}: {cause}{advice}");
        }
    }

    private static string Shown(string url) => RowWords.Escape(url.Length > 300 ? url[..300] : url);
}
