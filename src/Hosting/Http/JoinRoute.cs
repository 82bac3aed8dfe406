using System.Security.Cryptography;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Contracts;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Hosting;

/// <summary>
/// Signs certificates for the key of the caller's credentials. A token that somebody has intercepted is therefore of no use here.
/// Invariant: a certificate has the rights of the caller's principal, and for a node also those of all regions.
/// </summary>
internal sealed partial class JoinRoute(
    NodeSettings settings, NodeEngines engines, IApiNode api, HttpApi http, TimeProvider time, ILogger<JoinRoute> logger)
{
    private const int MaxBodyBytes = 64 * 1024;
    private const int MaxNames = 500;
    private const int MaxHosts = 50;
    private const int MaxDays = 3_650;

    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web)
    {
        RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true,
    };

    private readonly AccessGate _access = new(engines.Node);

    public Task AnswerAsync(HttpContext context) => http.AnswerAsync(context, async () =>
    {
        var caller = await api.CallAsync(context, writes: 0).ConfigureAwait(false);
        var policy = _access.ForCertificates();
        var rule = caller.Principal is { } named ? policy.FindRule(named) : null;
        if (rule?.Keys.FirstOrDefault(one => StaticSecret.IdOf(one) is null && CredentialId.Of(one) == caller.Credential) is not { } publicKey)
        {
            throw Denied("A certificate is signed for the key of credentials. Use those that qs access add has printed");
        }

        var (principal, file) = (caller.Principal!, FindAuthority(policy));
        var request = Parse(await RequestBody.ReadJsonAsync(context, MaxBodyBytes).ConfigureAwait(false));
        var own = settings.Transport!.Current;
        if (own.IsRevoked(KeyId.Of(publicKey)))
        {
            throw Denied($"The key of these credentials is revoked. Make new ones with 'qs access key {principal} --only'");
        }

        if (rule is not { MaxCalls: null, MaxWrites: null })
        {
            throw Denied($"'{principal}' has --max-calls or --max-writes, which do not apply to a certificate. Use its credentials instead");
        }

        var names = request.Names.Distinct().Select(name => NameFor(principal, name, own.Name.Cluster)).ToList();
        if (request.Hosts.Count > 0 && JoinRequest.RegionOf(principal) is null && !policy.Of(principal, _access.Now).May(AccessRight.Operate))
        {
            // Browsers and curl would take its certificate for that of a node with this host.
            throw Denied($"'{principal}' may not have hosts in its certificate. Only a dashboard needs them, and has the right --operate");
        }

        using var key = ECDsa.Create();
        key.ImportSubjectPublicKeyInfo(Convert.FromBase64String(publicKey), out _);
        var life = LifeOf(principal, rule, request.Days);
        JoinAnswer answer;
        try
        {
            using var authority = SigningAuthority.Read(file);
            answer = new(
                names.ToDictionary(name => name.Name.Value, name => authority.Sign(name, key, request.Hosts, time.GetUtcNow(), life, own)),
                string.Concat(PeerCertificate.ReadAll(settings.Certificate!.Authorities).Select(one => one.ExportCertificatePem() + "\n")),
                authority.Thumbprint);
        }
        catch (CertificateException e)
        {
            LogCannotSign(logger, e.Message);
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"{settings.NodeId} cannot sign. Its log says why.");
        }

        if (names.Count > 0)
        {
            LogSigned(logger, string.Join(", ", names), principal, caller.Credential!);
        }

        await context.Response.WriteAsJsonAsync(answer, Json, context.RequestAborted).ConfigureAwait(false);
    });

    private string FindAuthority(AccessPolicy policy) =>
        settings is not { Role: NodeRole.Hub, Transport: not null } ? throw Denied("Only a hub member with a certificate signs certificates")
        : policy.Certificates != CertificateMode.Limited
            ? throw Denied("The hub signs nothing while every certificate has all rights. Run qs access certificates limited first")
        : settings.Authority ?? throw new QuicksilverException(
            QuicksilverErrorCode.Unavailable,
            $"{settings.NodeId} does not have the authority. Set its {KnownSettings.Authority.Name} to ca.pem, with ca.key beside it.");

    private static JoinRequest Parse(ReadOnlyMemory<byte> body)
    {
        JoinRequest? request;
        try
        {
            request = JsonSerializer.Deserialize<JoinRequest>(body.Span, Json);
        }
        catch (JsonException)
        {
            request = null;
        }

        if (request is not { Names.Count: <= MaxNames, Hosts.Count: <= MaxHosts, Days: >= 1 and <= MaxDays })
        {
            throw new BadRequestException(
                $"The body must be JSON with at most {MaxNames} 'names', at most {MaxHosts} 'hosts', and 'days' from 1 to {MaxDays}.");
        }

        return request.Hosts.Where(host => !IsHost(host)).ToList() is [var wrong, ..]
            ? throw new BadRequestException($"'{Names.Shown(wrong ?? "")}' is not a host name or an IP address. Leave out scheme and port.")
            : request;
    }

    private static bool IsHost(string? host) =>
        host is { Length: <= 253 }
        && Uri.CheckHostName(host.StartsWith("*.", StringComparison.Ordinal) ? host[2..] : host) != UriHostNameType.Unknown;

    private PeerName NameFor(string principal, string? asked, string cluster)
    {
        var region = JoinRequest.RegionOf(principal);
        if (!Names.IsValid(asked) || (region is not null && !Names.IsValid(region)))
        {
            throw new BadRequestException($"'{Names.Shown(asked ?? "")}' is not a name: a-z, 0-9, '.', '_', '-'; at most 63 characters.");
        }

        var name = new PeerName(cluster, region is null ? null : RegionName.Parse(region), NodeId.Parse(asked));
        var other = engines.Peers.Roster.Entries.FirstOrDefault(entry => entry.Node == name.Name && entry.Region != name.Region && !entry.IsRetired);
        return region is null && asked != principal
                ? throw Denied($"These credentials are for the application '{principal}'. For a node, use those of region.NAME")
            : name.HasAllRights || principal == CertificateRow.Regions
                ? throw Denied($"The hub signs nothing for '{principal}'. Make that certificate with qs certificates, where ca.key is")
            : region is not null && other is not null ? throw Denied($"'{asked}' is a node of region {other.Region}. Choose another name")
            : asked == cluster ? throw new BadRequestException($"'{asked}' is the name of the cluster. Choose another name.")
            : name;
    }

    /// <summary>A node keeps the rights of all regions when its own principal expires, so its certificate must end by then.</summary>
    private TimeSpan LifeOf(string principal, AccessRule rule, int days)
    {
        var left = rule.Expires == LogTime.None ? TimeSpan.MaxValue : TimeSpan.FromMilliseconds(rule.Expires.Value - _access.Now.Value);
        return left <= TimeSpan.Zero ? throw Denied($"'{principal}' has expired")
            : left < TimeSpan.FromDays(days) ? left
            : TimeSpan.FromDays(days);
    }

    private static QuicksilverException Denied(string why) => CertificateRights.Denied(why);

    [LoggerMessage(1, LogLevel.Information, "Signed {Certificates} for {Principal}, with its key {Key}")]
    private static partial void LogSigned(ILogger logger, string certificates, string principal, string key);

    [LoggerMessage(2, LogLevel.Error, "Could not sign a certificate: {Why} Correct the files of Security:Authority")]
    private static partial void LogCannotSign(ILogger logger, string why);
}
