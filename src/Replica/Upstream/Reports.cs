using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Grains;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Reports over the link that a replica pulls by. On a secured cluster they are signed, and come from the region that they tell of.</summary>
/// <param name="upstream">The session with the upstream; null while there is none, and on a hub node.</param>
/// <param name="transport">Null without certificates.</param>
internal sealed partial class Reports(NodeContext node, Func<LinkSession?> upstream, PeerTransport? transport, TimeProvider time, ILogger<Reports> logger) : IReports
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(4);

    /// <summary>Checking a proof costs a hundred times what a report costs. One that was good is the same the next time, and expires some time.</summary>
    private static readonly TimeSpan CheckEvery = TimeSpan.FromMinutes(10);

    private const int MaxChecked = 10_000;

    private readonly OncePerMinute _told = new(time);
    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, (PeerProof Proof, NodeId To, RegionName Region, long At)> _checked = [];
    private (LinkSession Session, PeerProof? Proof, long At)? _own;

    /// <inheritdoc/>
    public async ValueTask<ReportAnswer?> SendAsync(RegionOverview[]? regions)
    {
        if (upstream() is not { } session || session.Hello.Region == node.Region || session.FindOverview() is not { } above)
        {
            return null;
        }

        try
        {
            var answer = regions is null
                ? above.Wanted()
                : above.Report(new(node.Node, session.Hello.Node, node.Store.Progress.Cluster, ProofFor(session), regions));
            return await answer.AsTask().WaitOrAbandonAsync(session, Patience, time, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The link says what is wrong with it, and the next report comes soon.
            return null;
        }
    }

    /// <summary>Made seldom: signing is dear, and whoever gets it knows it again. But the certificate is replaced some time.</summary>
    private PeerProof? ProofFor(LinkSession session)
    {
        lock (_gate)
        {
            if (_own is not { } own || !ReferenceEquals(own.Session, session) || time.GetElapsedTime(own.At) >= CheckEvery)
            {
                _own = own = (session, session.Prove(node.Node), time.GetTimestamp());
            }

            return own.Proof;
        }
    }

    /// <inheritdoc/>
    public bool IsAdmitted(RegionReport report)
    {
        var region = report.Regions[0].Region;

        // Nodes without a certificate still report while a cluster is being secured.
        if (transport is null or { AllowsPlain: true } || IsKnown(report, region))
        {
            return true;
        }

        if (PeerProof.ProblemOf(report.Proof, transport.Current, report.To, report.From, region, time.GetUtcNow()) is { } why)
        {
            if (_told.IsNew($"{report.From} {why}"))
            {
                LogRefused(report.From, region, why);
            }

            return false;
        }

        lock (_gate)
        {
            if (_checked.Count >= MaxChecked)
            {
                _checked.Clear();
            }

            _checked[report.From] = (report.Proof!, report.To, region, time.GetTimestamp());
        }

        return true;
    }

    private bool IsKnown(RegionReport report, RegionName region)
    {
        lock (_gate)
        {
            return report.Proof is { } proof && _checked.TryGetValue(report.From, out var known) && time.GetElapsedTime(known.At) < CheckEvery
                && (known.To, known.Region) == (report.To, region) && known.Proof.Signature.Span.SequenceEqual(proof.Signature.Span)
                && known.Proof.Certificates.Length == proof.Certificates.Length && known.Proof.Certificates[0].Span.SequenceEqual(proof.Certificates[0].Span);
        }
    }

    [LoggerMessage(1, LogLevel.Warning, "Refused a status report of '{Node}' for region '{Region}': {Why}. Check its Region and Security:Certificate")]
    private partial void LogRefused(NodeId node, RegionName region, string why);
}
