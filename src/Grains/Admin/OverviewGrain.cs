using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Placement;
using Orleans.Runtime;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>
/// Asks the nodes of its hub or region and reports to the one above, when <see cref="OverviewBook"/> says so. Every node has one, but only that of the first
/// node by name does this work: the others pass their calls on to it. What it knows is lost with its node; the next one has it again after a few seconds,
/// because it asks all below to report.
/// </summary>
[PreferLocalPlacement, Reentrant, GrainType(IOverviewGrain.Type)]
internal sealed class OverviewGrain(
    NodeContext node, INodeMonitor monitor, NodeSurvey survey, NodeDirectory nodes, INodeServiceClient services, TimeProvider time)
    : Grain, IOverviewGrain, IDisposable
{
    /// <summary>How long another node may take to send a report.</summary>
    private static readonly TimeSpan SendTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long the first node may take to answer before this one answers by itself.</summary>
    private static readonly TimeSpan PassTimeout = TimeSpan.FromSeconds(4);

    private readonly BackgroundLoop _loop = new(LoopKind.Overview, OverviewBook.Soon, time);
    private OverviewBook? _book;
    private Task? _surveying;

    /// <summary>Which peers were expected and connected at the last survey.</summary>
    private (NodeId Node, bool IsUp)[] _surveyed = [];

    /// <summary>Begun when this node starts to do the work.</summary>
    private OverviewBook Book => _book ??= new(node.Region, node.Role == NodeRole.Hub, time)
    {
        Roster = () => ServiceProvider.GetService<JoinedMachines>()?.Describe() ?? [],
    };

    /// <inheritdoc/>
    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        // On the grain's scheduler, where the steps interleave with its calls.
        var turns = TaskScheduler.Current;
        _loop.Start(
            node.Store.Loops, TimeSpan.Zero,
            stop => new(Task.Factory.StartNew(() => StepAsync(stop), stop, TaskCreationOptions.None, turns).Unwrap()));
        return Task.CompletedTask;
    }

    /// <summary>Orleans calls it when the activation ends.</summary>
    void IDisposable.Dispose() => _loop.Dispose();

    /// <inheritdoc/>
    public async ValueTask<Overview> Look()
    {
        if (await PassOnAsync(first => first.Look()) is { } passed)
        {
            return passed;
        }

        var book = Book;
        await BeginLookAsync(book, book.OnLooked);
        return book.Look(node.Answer(node.Store.Progress));
    }

    /// <inheritdoc/>
    public async ValueTask<Overview> LookAtNodes(RegionName[] except)
    {
        if (await PassOnAsync(first => first.LookAtNodes(except)) is { } passed)
        {
            return passed;
        }

        var book = Book;
        await BeginLookAsync(book, book.OnNodesWanted);
        var known = except.ToHashSet();
        return book.Look(node.Answer(node.Store.Progress), region => !known.Contains(region));
    }

    private async Task BeginLookAsync(OverviewBook book, Action say)
    {
        var wasWatched = book.IsWatched;
        say();
        if (!wasWatched)
        {
            // It may have been put off for a minute.
            _loop.Wake();
        }

        // More than once if the survey that was under way was for an earlier book.
        while (book.IsStale)
        {
            await AskNodesAsync(book);
        }
    }

    /// <inheritdoc/>
    public async ValueTask<ReportAnswer> Report(RegionReport report)
    {
        if (await PassOnAsync(first => first.Report(report)) is { } passed)
        {
            return passed;
        }

        var own = node.Store.Progress.Cluster;
        if (report.Regions is [not null, ..] && nodes.Expected().Contains(report.To) && (report.Cluster.IsNone || own.IsNone || report.Cluster == own))
        {
            Book.OnReport(report);
        }

        return Book.Answer();
    }

    /// <inheritdoc/>
    public async ValueTask<ReportAnswer> Wanted() => await PassOnAsync(first => first.Wanted()) ?? Book.Answer();

    /// <summary>The answer of the first node; null if this one has to answer. Calls only go to earlier names, so they cannot go in a circle.</summary>
    private async Task<TAnswer?> PassOnAsync<TAnswer>(Func<IOverviewGrain, ValueTask<TAnswer>> call)
        where TAnswer : class
    {
        try
        {
            return FindEarlier(out _) is { } first
                ? await call(first.Grains.GetGrain<IOverviewGrain>(0)).AsTask().WaitAsync(PassTimeout, time, first.Lost)
                : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    /// <summary>The first node by name that comes before this one and can be reached, or null. Opens links only as far as it has to.</summary>
    /// <param name="isCertain">False while it is not known yet whether an earlier node can be reached.</param>
    private Peer? FindEarlier(out bool isCertain)
    {
        isCertain = true;
        foreach (var other in nodes.Links.Expected.Where(other => string.CompareOrdinal(other.Value, node.Node.Value) < 0))
        {
            if (nodes.Links.Current(other) is { } peer)
            {
                return peer;
            }

            if (nodes.Links.IsConnecting(other))
            {
                isCertain = false;
                break;
            }
        }

        return null;
    }

    /// <summary>Returns the time until the next step.</summary>
    private async Task<TimeSpan> StepAsync(CancellationToken stop)
    {
        if (FindEarlier(out var isCertain) is not null || !isCertain)
        {
            _book = null;
            return OverviewBook.Soon;
        }

        var book = Book;
        do
        {
            // A node that comes or goes is reported at once, so that the first look from above is right.
            if (book.IsSurveyDue || !_surveyed.SequenceEqual(Peers()))
            {
                await AskNodesAsync(book);
            }
        }
        while (await ReportAsync(book) && !stop.IsCancellationRequested);

        return book.Pause;
    }

    private (NodeId Node, bool IsUp)[] Peers() => [.. nodes.Expected().Select(other => (other, nodes.Current(other, services) is not null))];

    /// <summary>Tells the cluster above, or asks whether it wants to be told; true where it does, and was not.</summary>
    private async Task<bool> ReportAsync(OverviewBook book)
    {
        if (node.Role == NodeRole.Hub)
        {
            return false;
        }

        var (isReport, wasWatched) = (book.IsReportDue, book.IsWatched);
        if (await SendAsync(isReport ? book.ToReport() : null) is { } answer)
        {
            book.OnAnswer(answer, isReport);
        }

        return !isReport && !wasWatched && book.IsWatched;
    }

    /// <summary>Over the first node that has a link out of the region. Relays come first by name.</summary>
    private async Task<ReportAnswer?> SendAsync(RegionOverview[]? regions)
    {
        foreach (var other in nodes.Expected())
        {
            if (nodes.Current(other, services) is not { } peer)
            {
                continue;
            }

            try
            {
                if (await peer.Service.SendReport(regions).WaitAsync(SendTimeout, time, peer.Lost) is { } answer)
                {
                    return answer;
                }
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // It may be about to stop. Another relay may have a link.
            }
        }

        return null;
    }

    /// <summary>One question at a time, for all who wait for it.</summary>
    private Task AskNodesAsync(OverviewBook book)
    {
        if (_surveying is not { IsCompleted: false })
        {
            _surveying = AskAsync();
        }

        return _surveying;

        async Task AskAsync()
        {
            _surveyed = Peers();
            var (found, silent) = await survey.AskAsync();
            var readers = await survey.CountReadersAsync(found, silent);

            // A silo that has just started may not be a member yet.
            book.OnSurvey(found.Length > 0 ? found : [monitor.Status], silent, survey.StartingOf(silent), readers);
        }
    }
}
