using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>
/// Finds the rights of a certificate, and applies the <see cref="CertificateMode"/> for all ports. Safe for concurrent use.
/// </summary>
/// <param name="transport">Null on a node without certificates.</param>
internal sealed partial class CertificateRights(NodeContext node, PeerTransport? transport, TimeProvider time, ILogger<CertificateRights> logger)
{
    private const string NeedsCertificate = "This cluster limits certificates, so a caller needs one, or credentials";
    private const string WouldRefuse = "With limited certificates, a call would be refused";

    private readonly AccessGate _access = new(node);
    private readonly OncePerMinute _told = new(time);

    public PeerTransport? Transport => transport;

    public CertificateMode Mode => transport is null ? CertificateMode.All : _access.ForCertificates().Certificates;

    /// <param name="certificate">Null for a connection without TLS, whose callers <see cref="NodeSecurity"/> logs.</param>
    public Caller Identify(PeerName? certificate)
    {
        if (certificate is null)
        {
            return Mode == CertificateMode.Limited ? new UnknownCaller(Denied(NeedsCertificate)) : Caller.Unrestricted;
        }

        // A new node does not know the mode. It must not pass calls on with its own certificate then.
        if (!IsTrusted(certificate) && !(node.KnowsRights?.Invoke() ?? !node.IsEmpty))
        {
            var problem = $"{ReadHandler.NoData}. Until it has data, it cannot check the rights of a certificate.";
            return new UnknownCaller(new(QuicksilverErrorCode.Unavailable, problem, WriteOutcome.NotCommitted));
        }

        return IdentifyByKnownRights(certificate);
    }

    /// <summary>Never an <see cref="UnknownCaller"/>: a node that has heard no rights yet is in the mode <c>all</c>.</summary>
    public Caller IdentifyByKnownRights(PeerName certificate)
    {
        if (IsTrusted(certificate) || _access.ForCertificates() is not { Certificates: not CertificateMode.All } policy)
        {
            return Caller.Unrestricted;
        }

        var hasPrincipal = policy.FindRule(certificate.Principal) is not null;
        return new LimitedCaller(certificate, policy.Of(certificate, _access.Now), hasPrincipal, policy.Certificates);
    }

    /// <summary>The nodes of one region trust each other. What they can do elsewhere is limited there.</summary>
    private bool IsTrusted(PeerName certificate) => certificate.HasAllRights || certificate.Region == node.Region;

    /// <summary>
    /// The one place that knows the mode <c>log</c>. It logs what a rule has refused, and returns the decision to carry out: that of
    /// the rule in the mode <c>limited</c>, and the request as it was sent in the mode <c>log</c>.
    /// </summary>
    public Decision<T> ApplyMode<T>(LimitedCaller who, Decision<T> decision, T sent)
    {
        var refusal = (decision as Deny<T>)?.Reason ?? (decision as Allow<T>)?.LeftOut;
        if (who.Mode != CertificateMode.Log)
        {
            Log("Refused a call", who, refusal);
            return decision;
        }

        Log(WouldRefuse, who, refusal ?? decision.Forecast?.Invoke() as Refusal);
        return new Allow<T>(sent) { Recheck = (decision as Allow<T>)?.Recheck };
    }

    /// <summary>The same, where there is no request that a rule could change.</summary>
    public Verdict ApplyMode(LimitedCaller who, Verdict verdict) =>
        ApplyMode(who, verdict.For(default(ValueTuple)), default) is Allow<ValueTuple> ? Verdict.Permitted : verdict;

    private void Log(string result, LimitedCaller who, Refusal? refusal)
    {
        if (refusal?.Explain(who) is { } text && _told.IsNew(text))
        {
            LogRefused(result, text);
        }
    }

    public void OnForeignReport(PeerName certificate)
    {
        if (_told.IsNew(certificate.ToString()))
        {
            LogForeignReport(certificate);
        }
    }

    public static QuicksilverException Denied(string refusal, ErrorReasons reasons = ErrorReasons.None) =>
        new(QuicksilverErrorCode.AccessDenied, $"{refusal}.", WriteOutcome.NotCommitted) { Reasons = reasons };

    /// <summary>Ends a request that began with all rights. Its repetition is judged.</summary>
    public static QuicksilverException LimitedMeanwhile() =>
        new(QuicksilverErrorCode.Unavailable, "Certificates were limited during this request. Send it again.", WriteOutcome.NotCommitted);

    [LoggerMessage(1, LogLevel.Warning, "{Verdict}: {Why}. If that caller is not yours, revoke its certificate")]
    private partial void LogRefused(string verdict, string why);

    [LoggerMessage(2, LogLevel.Warning, "Refused a status report that {Certificate} made for another node or region. Check its Region and Security:Certificate")]
    private partial void LogForeignReport(PeerName certificate);
}
