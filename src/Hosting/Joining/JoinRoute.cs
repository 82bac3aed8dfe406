using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>
/// Signs certificates for the key of the caller's credentials, or for a machine's key that they have signed. A token that somebody has
/// intercepted is therefore of no use here.
/// Invariant: a certificate has the rights of the caller's principal, and for a node also those of all regions.
/// </summary>
internal sealed partial class JoinRoute(NodeEngines engines, IApiNode api, HttpApi http, TimeProvider time, ILogger<JoinRoute> logger)
{
    private const int MaxBodyBytes = 64 * 1024;
    private const int MaxNames = 500;
    private const int MaxHosts = HubSigner.MaxHosts;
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

        var (principal, signer) = (caller.Principal!, engines.Joining.Signer);
        signer.RequireMayAdmit();
        var request = Parse(await RequestBody.ReadJsonAsync(context, MaxBodyBytes).ConfigureAwait(false));
        var own = signer.Own;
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

        var life = signer.LifeOf(principal, TimeSpan.FromDays(request.Days));
        var chosen = await ChooseKeyAsync(request, names, publicKey, life, context.RequestAborted).ConfigureAwait(false);
        var mark = chosen == publicKey ? null : CertificateFields.SourceMark + KeyId.Of(publicKey);
        using var key = OwnKey.Import(chosen);

        // The caller may choose an earlier start, but never a later end.
        var now = time.GetUtcNow();
        CertificateTerm? replaced = request.ValidFrom is { } start ? new(start, now, now) : null;
        var answer = signer.With(authority => new JoinAnswer(
            names.ToDictionary(
                name => name.Name.Value,
                name => authority.Sign(name, key, request.Hosts, now, life, own, mark, CertificateOrigin.Credentials, replaced)),
            signer.ReadAuthorities(), authority.Thumbprint));
        if (names.Count > 0)
        {
            LogSigned(logger, string.Join(", ", names), principal, caller.Credential!);
        }

        await context.Response.WriteAsJsonAsync(answer, Json, context.RequestAborted).ConfigureAwait(false);
    });

    /// <summary>
    /// Returns the public key for the certificates: a node's own one, which is then recorded, or that of the credentials.
    /// </summary>
    private async Task<string> ChooseKeyAsync(
        JoinRequest request, List<PeerName> names, string credentials, TimeSpan life, CancellationToken cancellation)
    {
        var source = KeyId.Of(credentials);
        if (request.Key is { } key && names is [{ IsNode: true } node])
        {
            if (!key.IsProven(source) || !key.IsEndorsedBy(credentials))
            {
                throw Denied("The machine's key must be signed by itself and by the credentials");
            }

            var machine = new MachineKey(source, KeyId.Of(key.PublicKey), node.Name.Value);
            await engines.Joining.Machines.AdmitByCredentialsAsync(node, machine, request.Hosts, time.GetUtcNow() + life, cancellation)
                .ConfigureAwait(false);
            return key.PublicKey;
        }

        var admitted = _access.ForCertificates().Machines.Values.Where(machine => machine.Source == source);
        return names is [var first, ..]
            && admitted.FirstOrDefault(machine => engines.Joining.Signer.Own.IsRevoked(machine.Key)) is { } revoked
            ? throw MachineRegistry.EndedCredentials(first.Principal, revoked.Name)
            : credentials;
    }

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

        return request.Hosts.Where(host => !HubSigner.IsHost(host)).ToList() is [var wrong, ..]
            ? throw new BadRequestException($"'{Names.Shown(wrong ?? "")}' is not a host name or an IP address. Leave out scheme and port.")
            : request;
    }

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

    private static QuicksilverException Denied(string why) => CertificateRights.Denied(why);

    [LoggerMessage(1, LogLevel.Information, "Signed {Certificates} for {Principal}, with its key {Key}")]
    private static partial void LogSigned(ILogger logger, string certificates, string principal, string key);
}
