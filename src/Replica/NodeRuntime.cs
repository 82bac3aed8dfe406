using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Replication;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// What every node is made of below its silo: the store, what keeps it healthy, and what answers from it. The role fills the store.
/// An embedded replica is the same without a silo and without downstreams. Made in the order in which it can be used, and closed in reverse.
/// </summary>
internal sealed class NodeRuntime : IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly DataDirectory _directory;
    private readonly Downstreams? _downstreams;
    private readonly LogCompactor _retainer;
    private readonly Scrubber _scrubber;
    private readonly NodeInstruments _instruments;
    private readonly RevocationWatch? _revocations;

    /// <param name="directory">Closed with this, as the role, its store and the downstreams.</param>
    /// <param name="downstreams">Null for an embedded replica.</param>
    public NodeRuntime(
        RuntimeSettings settings, DataDirectory directory, INodeRole role, Downstreams? downstreams, TimeProvider time,
        ILoggerFactory loggers)
    {
        (_directory, _downstreams, Role) = (directory, downstreams, role);
        (Node, Store) = (role.Node, role.Node.Store);
        Store.Loops.Logger = loggers.CreateLogger<BackgroundLoop>();
        _retainer = new(Store, () => downstreams?.FindHolds() ?? [], settings.Retention, time, loggers.CreateLogger<LogCompactor>())
        {
            Clock = new(Store, Node.Clock, time),
        };
        _scrubber = new(Store, settings.Scrub, (e, again) => role.OnCorrupted(e.Message, again), time, loggers.CreateLogger<Scrubber>());
        _revocations = settings.Link.Transport is { } secured
            ? new(Store, secured, new(secured, directory.Path, () => Node.Clock.Age), loggers.CreateLogger<RevocationWatch>())
            : null;
        Monitor = new(role, downstreams, _scrubber, new(Store, () => _retainer.KeptBecause, time), time)
        {
            Transport = settings.Link.Transport, Revocations = _revocations, Setup = settings.Setup,
        };
        Node.FindStaleness = () => Monitor.Staleness;
        _instruments = new(Node, Monitor, _scrubber, time);
        role.AddTo(Meter);
        downstreams?.AddTo(Meter);

        var options = new ReadHandlerOptions { Withheld = () => role.Withheld };
        options = settings.Patience is { } patience ? options with { ForwardTimeout = patience } : options;
        Answers = new(Node, role.Commits, role.Hub, options, time, _stopping.Token);
        Answers.Calls.Times = _instruments.Requests;
        Answers.Calls.Outcomes.AddTo(Meter);

        // Not in Start: the gateway opens before that.
        if (settings.Link.Transport is { } transport)
        {
            _revocations!.Start();
            CertificateWatch.Start(Store, transport);
        }
    }

    public INodeRole Role { get; }

    public NodeContext Node { get; }

    public NodeStore Store { get; }

    public NodeMonitor Monitor { get; }

    /// <summary>For the instruments that only some nodes have.</summary>
    public System.Diagnostics.Metrics.Meter Meter => _instruments.Meter;

    /// <summary>What answers the SDK.</summary>
    public NodeAnswers Answers { get; }

    /// <summary>Opens the store of a node.</summary>
    public static NodeStore OpenStore(RuntimeSettings settings, DataDirectory directory) => NodeStore.Open(directory, new()
    {
        Node = settings.NodeId, BlockCacheBytes = settings.BlockCacheBytes, HotRows = settings.HotRows, MaxWaiters = settings.MaxWaiters,
        MinFreeDiskBytes = settings.MinFreeDiskBytes, FreeBytes = settings.FreeBytes, HasRaftLog = settings.Role == NodeRole.Hub,
        Region = settings is { Role: NodeRole.Replica, Gateway.Length: > 0 } ? settings.Region : null, CacheBytes = settings.CacheBytes,
    });

    /// <summary>Starts the role, the truncation of the log and the scrub.</summary>
    public void Start()
    {
        // The role first: the scrub must not take what a replica is about to drop for corruption.
        Role.Start();
        _retainer.Start();
        _scrubber.Start();
    }

    /// <summary>Ends what waits for a change, and then stops the role. Reads continue.</summary>
    public async Task StopAsync(CancellationToken cancellation)
    {
        _downstreams?.Log.Stop();
        await _stopping.CancelAsync().ConfigureAwait(false);
        await Role.StopAsync(cancellation).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        _instruments.Dispose();
        Store.EndWaits();
        await _stopping.CancelAsync().ConfigureAwait(false);
        _stopping.Dispose();
        if (_revocations is not null)
        {
            await _revocations.DisposeAsync().ConfigureAwait(false);
        }

        await _scrubber.DisposeAsync().ConfigureAwait(false);
        await _retainer.DisposeAsync().ConfigureAwait(false);
        try
        {
            await Role.DisposeAsync().ConfigureAwait(false);
        }
        finally
        {
            Store.Loops.StopAll();

            // Whoever still has a View of the store may read it to the end.
            _downstreams?.Dispose();
            Store.Dispose();
            _directory.Dispose();
        }
    }
}
