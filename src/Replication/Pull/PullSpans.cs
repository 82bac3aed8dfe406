using System.Diagnostics;
using System.Runtime.CompilerServices;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <summary>The spans of a replica's pages: the one that applies a page is a child of the one that pulled it. Safe for concurrent use.</summary>
internal sealed class PullSpans(ReplicaIdentity self)
{
    // Beside the events: what a page came with must not be a part of what is decided about it.
    private readonly ConditionalWeakTable<LogPage, Activity> _pulls = new();

    public Activity? Start(string name, ActivityKind kind, ActivityContext parent) =>
        Traces.Source.StartActivity(name, kind, parent)?.SetTag(Traces.NodeTag, self.Node.Value).SetTag(Traces.RegionTag, self.Region.Value);

    public void OnPulled(LogPage page, Activity? span)
    {
        if (span is not null && page.Records.Length > 0)
        {
            span.SetTag(Traces.FromTag, page.From.Value).SetTag(Traces.ToTag, page.To.Value).SetTag(Traces.BytesTag, page.Records.Length);
            _pulls.AddOrUpdate(page, span);
        }
        else if (span is not null)
        {
            // A poll that found nothing is of no interest to anybody, and there is one every few seconds.
            span.ActivityTraceFlags &= ~ActivityTraceFlags.Recorded;
        }
    }

    /// <summary>The span that pulled a page; null for none.</summary>
    public Activity? PullOf(LogPage page) => _pulls.TryGetValue(page, out var pull) ? pull : null;
}
