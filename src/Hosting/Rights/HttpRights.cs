using System.Collections.Concurrent;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>
/// The rights of a request at the HTTP port that has a certificate and no token. A limited certificate acts as its principal there.
/// If the mode lets it act without one, its calls pass the gateway's rules, so that their refusals are logged. Safe for concurrent use.
/// </summary>
internal sealed class HttpRights(NodeSettings settings, NodeEngines engines, NodeCalls calls, TimeProvider time) : IAsyncDisposable
{
    private readonly CertificateRights _rights = engines.Certificates;
    private readonly ReadRules _reads = new(engines.Node);
    private readonly CommandRights _commands = new(engines.Node);
    private readonly ConcurrentDictionary<PeerName, LocalLink> _links = new();

    /// <summary>
    /// Returns false for a caller that acts with all rights. Throws <see cref="QuicksilverException"/> for a refused one.
    /// </summary>
    public bool ActsAsPrincipal(PeerName? certificate)
    {
        switch (_rights.Identify(certificate))
        {
            case UnknownCaller unknown:
                throw unknown.Error;
            case LimitedCaller who:
                var verdict = who.HasPrincipal ? Verdict.Permitted : new Refusal("use the HTTP API");
                var decision = _rights.ApplyMode(who, verdict.For(true), sent: false);
                return decision is Deny<bool> denied
                    ? throw CertificateRights.Denied(denied.Reason.Explain(who))
                    : ((Allow<bool>)decision).Request;
            default:
                return false;
        }
    }

    /// <summary>Whether a caller may see the metrics and the status of this node.</summary>
    public bool MayOperate(PeerName? certificate)
    {
        var caller = certificate is null ? _rights.Identify(null) : _rights.IdentifyByKnownRights(certificate);
        if (caller is not LimitedCaller who)
        {
            return caller is UnrestrictedCaller;
        }

        var verdict = who.Rights.May(AccessRight.Operate) ? Verdict.Permitted : Refusal.Of(AdminOperation.SeeCluster);
        return _rights.ApplyMode(who, verdict) is not Refusal;
    }

    /// <summary>The node for a caller that does not act as a principal.</summary>
    public INodeCalls CallsOf(PeerName? certificate) =>
        FindLimited(certificate) is { } who ? new LoggedCalls(calls, who.Name, _rights, _reads, _commands) : calls;

    /// <summary>A link to <see cref="CallsOf"/>; null if nothing has to be logged for this caller.</summary>
    public ILink? FindLink(PeerName? certificate) => FindLimited(certificate) is { } who ? _links.GetOrAdd(who.Name, OpenLink) : null;

    /// <summary>Logs if a caller that does not act as a principal lacks the right to evaluate flags.</summary>
    public void OnFlags(PeerName? certificate, string keyspace)
    {
        if (FindLimited(certificate) is { } who)
        {
            _rights.ApplyMode(who, _reads.MayEvaluateFlags(who, keyspace));
        }
    }

    private LimitedCaller? FindLimited(PeerName? certificate) =>
        certificate is null ? null : _rights.IdentifyByKnownRights(certificate) as LimitedCaller;

    private LocalLink OpenLink(PeerName certificate)
    {
        var link = new LocalLink(time);
        link.Open(new LoggedCalls(calls, certificate, _rights, _reads, _commands), settings.ToRuntime());
        return link;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var link in _links.Values)
        {
            await link.DisposeAsync().ConfigureAwait(false);
        }
    }
}
