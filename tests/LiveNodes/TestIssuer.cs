using System.Buffers.Text;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace Quicksilver.Testing;

/// <summary>An issuer on a free port of this machine, which signs any claims and can answer wrongly.</summary>
public sealed class TestIssuer : IAsyncDisposable
{
    public const string Audience = "quicksilver";

    private static readonly RSA s_rsa = RSA.Create(2048);

    private readonly TempDirectory _directory = new();
    private readonly X509Certificate2 _certificate = NewCertificate();
    private WebApplication? _server;
    private volatile ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private int _generation;
    private int _fetches;

    public string Url { get; } = $"https://127.0.0.1:{Ports.Free()}";

    public string AuthorityFile => _directory.Sub("issuer.pem");

    /// <summary>Of its keys.</summary>
    public int Fetches => _fetches;

    /// <summary>Answers in its place, unless it returns null.</summary>
    public Func<HttpContext, Task?>? Fault { get; set; }

    /// <summary>Its row in the policies.</summary>
    public string Row => $"url {Url}\naudience {Audience}\nname name\nca {Convert.ToBase64String(_certificate.RawData)}\n";

    public static X509Certificate2 NewCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

        // A store of authorities finds them by their names.
        var request = new CertificateRequest($"CN=issuer {RandomNumberGenerator.GetHexString(8)}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        names.AddDnsName("localhost");
        request.CertificateExtensions.Add(names.Build());
        var now = TimeProvider.System.GetUtcNow();
        return request.CreateSelfSigned(now.AddDays(-1), now.AddDays(7));
    }

    public async Task StartAsync()
    {
        await File.WriteAllTextAsync(AuthorityFile, _certificate.ExportCertificatePem());
        var tls = new TlsHandshakeCallbackOptions
        {
            OnConnection = _ => new(new SslServerAuthenticationOptions { ServerCertificate = _certificate }),
        };
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(
            IPAddress.Loopback, new Uri(Url).Port, listener => listener.UseHttps(tls)));
        _server = builder.Build();
        _server.Run(context => Fault?.Invoke(context) ?? context.Response.WriteAsync(AnswerTo(context.Request.Path).ToJsonString()));
        await _server.StartAsync();
    }

    private JsonObject AnswerTo(string path)
    {
        if (path != "/keys")
        {
            return new() { ["issuer"] = Url, ["jwks_uri"] = $"{Url}/keys" };
        }

        Interlocked.Increment(ref _fetches);
        var (rsa, point) = (s_rsa.ExportParameters(false), _key.ExportParameters(false).Q);
        return new()
        {
            ["keys"] = new JsonArray(
                new JsonObject { ["kty"] = "RSA", ["kid"] = "rsa", ["n"] = Encode(rsa.Modulus), ["e"] = Encode(rsa.Exponent) },
                new JsonObject
                {
                    ["kty"] = "EC", ["kid"] = $"ec{_generation}", ["crv"] = "P-256", ["x"] = Encode(point.X), ["y"] = Encode(point.Y),
                }),
        };
    }

    /// <summary>Retires its key for ES256.</summary>
    public void Rotate(bool keepsId = false) =>
        (_key, _generation) = (ECDsa.Create(ECCurve.NamedCurves.nistP256), keepsId ? _generation : _generation + 1);

    /// <param name="more">Members of JSON with single quotes, which replace the usual claims. <c>null</c> removes one.</param>
    public string Sign(string subject, string more = "", string algorithm = "ES256", string? keyId = null, int seconds = 3_600)
    {
        var claims = new JsonObject
        {
            ["iss"] = Url, ["sub"] = subject, ["aud"] = Audience, ["exp"] = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() + seconds,
        };
        foreach (var (name, value) in JsonNode.Parse($"{{{more.Replace('\'', '"')}}}")!.AsObject())
        {
            claims.Remove(name);
            _ = value is not null && claims.TryAdd(name, value.DeepClone());
        }

        var header = new JsonObject { ["alg"] = algorithm, ["kid"] = keyId ?? (algorithm == "ES256" ? $"ec{_generation}" : "rsa") };
        var text = $"{Encode(Encoding.UTF8.GetBytes(header.ToJsonString()))}.{Encode(Encoding.UTF8.GetBytes(claims.ToJsonString()))}";
        var bytes = Encoding.ASCII.GetBytes(text);
        return $"{text}." + Encode(algorithm switch
        {
            "ES256" => _key.SignData(bytes, HashAlgorithmName.SHA256),
            "RS256" => s_rsa.SignData(bytes, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1),
            "PS256" => s_rsa.SignData(bytes, HashAlgorithmName.SHA256, RSASignaturePadding.Pss),
            "HS256" => HMACSHA256.HashData(s_rsa.ExportSubjectPublicKeyInfo(), bytes),
            _ => [],
        });
    }

    private static string Encode(byte[]? bytes) => Base64Url.EncodeToString(bytes);

    public async Task StopAsync()
    {
        if (Interlocked.Exchange(ref _server, null) is { } server)
        {
            await server.StopAsync(new CancellationToken(canceled: true));
            await server.DisposeAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _certificate.Dispose();
        _key.Dispose();
        _directory.Dispose();
    }
}
