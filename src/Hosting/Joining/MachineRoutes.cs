using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>
/// The routes at which a machine joins with a token, and renews with its certificate. See docs/internals/design/joining.md.
/// </summary>
internal sealed partial class MachineRoutes(
    NodeSettings settings, NodeJoining joining, NodeContext own, Func<IGrainFactory> grains, HttpApi http, TimeProvider time,
    ILogger<MachineRoutes> logger)
{
    private const int MaxBodyBytes = 16 * 1024;

    private readonly AttemptLimit _attempts = new(time);

    /// <summary>Anybody may ask. A machine compares the answer with the hash in its token before it sends the secret.</summary>
    public Task AuthoritiesAsync(HttpContext context) => http.AnswerAsync(context, () =>
    {
        joining.Signer.RequireHub();
        context.Response.ContentType = "application/x-pem-file";
        return context.Response.WriteAsync(joining.Signer.ReadAuthorities(), context.RequestAborted);
    });

    public Task AdmitAsync(HttpContext context) => http.AnswerAsync(context, async () =>
    {
        joining.Signer.RequireHub();
        var request = await ReadAsync(context);
        joining.Signer.RequireMayAdmit();

        // An expired principal of the region is refused before anything is written.
        var region = RegionName.Parse(request.Region);
        joining.Signer.LifeOf($"{CertificateRow.Regions}.{region}", settings.CertificateLife);
        var node = NodeId.Parse(await joining.Machines.AdmitByTokenAsync(request, context.RequestAborted));
        var name = new PeerName(joining.Signer.Own.Name.Cluster, region, node);
        using var key = OwnKey.Import(request.Key.PublicKey);
        var files = FilesWith(joining.Signer.SignRenewing(name, key, request.Hosts));
        if (name.IsOfHub)
        {
            var member = request.Member! with { Name = node.Value };
            await ApproveAsync(new(node, member.Raft));
            await joining.Machines.HubTokens.RecordApprovalAsync(request.Secret, context.RequestAborted);
            files = files with
            {
                AuthorityKey = joining.Signer.With(authority => authority.ExportKey()),
                Hub = files.Hub with { Members = [.. files.Hub.Members.Where(other => other.Name != member.Name), member] },
            };
        }

        LogAdmitted(logger, name, context.Connection.RemoteIpAddress, KeyId.Of(request.Key.PublicKey), JoinToken.IdOf(request.Secret));
        await WriteAsync(context, files);
    });

    /// <summary>Returns only a well-formed request with a token that the hub has made.</summary>
    private async Task<AdmissionRequest> ReadAsync(HttpContext context)
    {
        var from = context.Connection.RemoteIpAddress ?? IPAddress.None;
        _attempts.Take(from);
        var request = JoinRows.Read<AdmissionRequest>((await RequestBody.ReadJsonAsync(context, MaxBodyBytes)).Span);
        if (request is null || !context.Request.IsHttps)
        {
            throw new BadRequestException("This route takes the request of 'quicksilver join', over HTTPS.");
        }

        Invitation invitation;
        try
        {
            invitation = (await joining.Machines.FindInvitationAsync(request.Secret, context.RequestAborted)).Invitation;
        }
        catch (QuicksilverException e) when (e.IsTransient)
        {
            _attempts.GiveBack(from);
            throw;
        }

        _attempts.GiveBack(from);
        if (request.Hosts.Count is 0 or > HubSigner.MaxHosts || !request.Hosts.All(host => HubSigner.IsHost(host) && !host.Contains('*')))
        {
            throw new BadRequestException("Each address must be a host name or an IP address, without a wildcard, scheme or port.");
        }

        if (!request.Key.IsProven(JoinToken.IdOf(request.Secret))
            || (request.Region == Invitation.HubRegion && !HubFile.IsValid(request.Member)))
        {
            throw new BadRequestException("The request lacks the proof of the machine's key, or the ports of a hub member.");
        }

        RequireIntended(request, invitation);
        return request;
    }

    /// <summary>
    /// Keeps a script with a fresh token from undoing a revocation, or from taking a node into an empty cluster of the same name.
    /// The machine reports these facts itself, so this guards against mistakes only.
    /// </summary>
    private void RequireIntended(AdmissionRequest request, Invitation invitation)
    {
        if (request is { WasRevoked: true, Region: not Invitation.HubRegion, Name: { } name } && invitation.Replaces is null)
        {
            var advice = CertificateAdvice.AfterRevocationOfMachine(Names.Shown(name)!, invitation.Region, hasToken: true);
            throw CertificateRights.Denied($"The former key of this machine is revoked. {advice}");
        }

        var key = KeyId.Of(request.Key.PublicKey);
        if (request is { HasOtherAuthority: true, WasRevoked: false } && !own.Store.Progress.Position.History.IsRestored
            && !new AccessGate(own).ForCertificates().Machines.Values.Any(known => known.Key == key))
        {
            throw CertificateRights.Denied("The token is of another cluster, which does not have this machine's data. If the hub was "
                + "lost, it needs 'qs restore' before init: see \"Reinstall the first machine\" in docs/deployment.md");
        }
    }

    /// <summary>As <c>qs hub add</c>. The machine gets its vote when it has copied the data.</summary>
    private async Task ApproveAsync(HubMemberInfo member)
    {
        var answer = await grains().GetGrain<IHubGrain>(0).Invite(member);
        if (answer.Status != HubAnswerStatus.Ok)
        {
            // Not a refusal, because the machine must keep the key to which its token is now bound.
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable, $"The hub has not approved the new member yet: {answer.Problem}");
        }
    }

    public Task RenewAsync(HttpContext context) => http.AnswerAsync(context, async () =>
    {
        joining.Signer.RequireHub();
        if (context.Connection.ClientCertificate is not { } certificate || !CertificateFields.RenewsItself(certificate)
            || PeerName.Of(certificate) is not { IsNode: true, IsOfHub: false })
        {
            throw CertificateRights.Denied("The hub renews only the certificate of a replica that has joined with a token");
        }

        // The handshake has checked the certificate, but a connection can outlast it.
        if (joining.Signer.Own.ProblemOf(certificate, joining.Signer.Own.Between, time.GetUtcNow()) is { } problem)
        {
            throw CertificateRights.Denied($"The certificate is not renewed: {problem}");
        }

        // The holder of an authority that is being replaced could make such a certificate for any key.
        if (!joining.Signer.HasSigned(certificate) && !joining.Machines.Knows(certificate))
        {
            throw CertificateRights.Denied("The hub does not know this machine, whose certificate is of an old authority. Join it again");
        }

        await joining.Machines.RecordAsync(certificate, http: null, context.RequestAborted);
        await WriteAsync(context, FilesWith(joining.Signer.Renew(certificate, context.Request.Query.ContainsKey(HubHttp.KeepStart))));
    });

    private MachineFiles FilesWith(string certificate) =>
        new(certificate, joining.Signer.ReadAuthorities(), joining.Hub.Describe()) { Life = settings.CertificateLife };

    private static async Task WriteAsync(HttpContext context, MachineFiles files)
    {
        context.Response.ContentType = "application/json";
        await context.Response.Body.WriteAsync(JoinRows.Write(files), context.RequestAborted);
    }

    [LoggerMessage(1, LogLevel.Information, "Admitted {Certificate} from {Address} with key {Key}, by token {Token}")]
    private static partial void LogAdmitted(ILogger logger, PeerName certificate, IPAddress? address, string key, string token);
}
