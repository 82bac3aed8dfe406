using Microsoft.Extensions.Logging;
using Quicksilver.Contracts;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Hosting;

/// <summary>The owner of a certificate whose rights are limited, or are logged as if they were.</summary>
/// <param name="Exists">False if there is no principal of its name.</param>
internal sealed record Holder(PeerName Name, Principal Rights, bool Exists, CertificateMode Mode);

/// <summary>Why a <see cref="Holder"/> may not make a call.</summary>
/// <param name="What">Completes "may not".</param>
/// <param name="Right">The option of <c>qs access grant</c> that would permit it; null if none does.</param>
internal sealed record Refusal(string What, string? Right)
{
    public ReadStatus Status { get; init; } = ReadStatus.Denied;

    public static Refusal Of(AdminOperation operation) => new(
        operation switch
        {
            AdminOperation.SeeCluster => "see the state of the cluster",
            AdminOperation.TakeBackup => "copy all data",
            AdminOperation.ReadAudit => "read the audit",
            AdminOperation.Unspecified => "make this call",
            _ => "change the cluster",
        },
        AdminRights.For(operation) is [var right, ..] ? $"--{AccessRule.WordOf(right)}" : null);
}

/// <summary>Finds the rights of a certificate, and words and logs its refusals. Safe for concurrent use.</summary>
/// <param name="transport">Null on a node without certificates.</param>
internal sealed partial class CertificateRights(NodeContext node, PeerTransport? transport, TimeProvider time, ILogger<CertificateRights> logger)
{
    private readonly AccessGate _access = new(node);
    private readonly OncePerMinute _told = new(time);

    public PeerTransport? Transport => transport;

    public CertificateMode Mode => transport is null ? CertificateMode.All : _access.ForCertificates().Certificates;

    /// <summary>The nodes of one region trust each other. What they can do elsewhere is limited there.</summary>
    public bool IsTrusted(PeerName certificate) => certificate.HasAllRights || certificate.Region == node.Region;

    /// <summary>False while a new node does not know the mode. It must not pass calls on with its own certificate then.</summary>
    public bool CanJudge(PeerName certificate) => IsTrusted(certificate) || (node.KnowsRights?.Invoke() ?? !node.IsEmpty);

    /// <summary>Whether a certificate may see the metrics of this node.</summary>
    public bool MayOperate(PeerName? certificate) => certificate is null
        ? Mode != CertificateMode.Limited
        : Find(certificate) is not { } who
            || Enforce(who, who.Rights.May(AccessRight.Operate) ? null : Refusal.Of(AdminOperation.SeeCluster)) is null;

    /// <summary>Null for a caller that has all rights at this node.</summary>
    public Holder? Find(PeerName? certificate) =>
        certificate is not null && !IsTrusted(certificate) && _access.ForCertificates() is { Certificates: not CertificateMode.All } policy
            ? new(certificate, policy.Of(certificate, _access.Now), policy.FindRule(certificate.Principal) is not null, policy.Certificates)
            : null;

    /// <summary>Logs a refusal. Returns the text for the caller, or null if the mode permits the call all the same.</summary>
    public string? Enforce(Holder who, Refusal? refusal)
    {
        if (refusal is null)
        {
            return null;
        }

        var owner = who.Name.Region is { } region ? $"region '{region}'" : $"'{who.Name.Name}'";
        var add = who.Exists ? "" : $". Its principal does not exist yet: qs access add {who.Name.Principal}";
        var text = $"The certificate of {owner} may not {refusal.What}" + (who.Name.IsNode, refusal.Right) switch
        {
            (true, null) => "",
            (_, null) => add,
            (true, "--access" or "--maintain" or "--backup") => ". Do that with another identity, and name a hub node in --gateway",
            _ => $"{add}. To give it that right, run: qs access grant {who.Name.Principal} {refusal.Right}",
        };
        if (_told.IsNew(text))
        {
            LogRefused(who.Mode == CertificateMode.Limited ? "Refused a call" : "With limited certificates, a call would be refused", text);
        }

        return who.Mode == CertificateMode.Limited ? text : null;
    }

    /// <summary>
    /// The principal of a request at the HTTP port that has no token; null if it has all rights, or if it has no certificate and is
    /// refused anyway. Throws <see cref="QuicksilverException"/>.
    /// </summary>
    public string? PrincipalOf(PeerName? certificate)
    {
        if (certificate is null ? transport is { AllowsPlain: true } && Mode == CertificateMode.Limited : !CanJudge(certificate))
        {
            throw certificate is null ? NeedsCertificate() : CannotJudge();
        }

        if (Find(certificate) is not { } who)
        {
            return null;
        }

        return Enforce(who, who.Exists ? null : new("use the HTTP API", null)) is { } refusal ? throw Denied(refusal)
            : who.Mode == CertificateMode.Limited ? who.Name.Principal
            : null;
    }

    public void OnForeignReport(PeerName certificate)
    {
        if (_told.IsNew(certificate.ToString()))
        {
            LogForeignReport(certificate);
        }
    }

    public static QuicksilverException Denied(string refusal) => new(QuicksilverErrorCode.AccessDenied, $"{refusal}.", WriteOutcome.NotCommitted);

    public static QuicksilverException NeedsCertificate() => Denied("This cluster limits certificates, so a caller needs one, or credentials");

    public QuicksilverException CannotJudge() =>
        new(QuicksilverErrorCode.Unavailable,
            $"{ReadHandler.NoData}. It cannot judge the rights of a certificate before.", WriteOutcome.NotCommitted);

    [LoggerMessage(1, LogLevel.Warning, "{Verdict}: {Why}. If that caller is not yours, revoke its certificate")]
    private partial void LogRefused(string verdict, string why);

    [LoggerMessage(2, LogLevel.Warning, "Refused a status report that {Certificate} made for another node or region. Check its Region and Security:Certificate")]
    private partial void LogForeignReport(PeerName certificate);
}
