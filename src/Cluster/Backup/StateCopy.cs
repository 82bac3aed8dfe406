using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// Copies the blocks of one snapshot session into the file of a backup. Resumes after a restart of the node, if the session is durable.
/// </summary>
/// <param name="opened">The answer that has opened the session.</param>
internal sealed class StateCopy(BackupSource source, OpenSnapshotAnswer opened, TimeProvider time)
{
    public const string LacksValues =
        "is in a sharded region and has only some of the values. Use a gateway of the hub or of a region that is not sharded.";

    public static readonly RegionName Region = RegionName.Parse("backup");

    /// <summary>The node is asked at least this often. By that it keeps the state, and another run sees that this one is alive.</summary>
    public static readonly TimeSpan HoldPeriod = TimeSpan.FromSeconds(5);

    /// <summary>How long a node that has gone is awaited.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan RetryPeriod = TimeSpan.FromSeconds(1);

    /// <summary>The node, over the newest connection.</summary>
    public BackupSource Source { get; private set; } = source;

    /// <summary>True while the node is awaited, and after it has not returned.</summary>
    public bool IsSourceAway { get; private set; }

    public required BackupGateways Gateways { get; init; }

    /// <summary>Hears why the node is awaited.</summary>
    public Action<string>? OnWait { get; init; }

    /// <param name="resumes">A session of before; 0 for a new one.</param>
    public static Task<OpenSnapshotAnswer> OpenAsync(BackupSource node, long resumes, TimeProvider time, CancellationToken cancellation) =>
        node.AskAsync(node.State.Open(new(node.Name, Region, default) { Resumes = resumes }), time, cancellation);

    /// <param name="flush">
    /// Is awaited after each block. It gets the part of the state that is written, and where the next block starts.
    /// </param>
    public async Task RunAsync(Stream file, BlockStart from, Func<double, BlockStart, Task> flush, CancellationToken cancellation)
    {
        var blocks = Fetcher(from, cancellation);
        long? lostAt = null;
        while (blocks.Start.Section != SnapshotSection.End)
        {
            cancellation.ThrowIfCancellationRequested();
            NextBlockAnswer answer;
            try
            {
                (answer, _) = await blocks.NextAsync().ConfigureAwait(false);
            }
            catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.Unavailable && opened.IsDurable)
            {
                await ResumeAsync(e, lostAt ??= time.GetTimestamp(), cancellation).ConfigureAwait(false);
                blocks = Fetcher(blocks.Start, cancellation);
                continue;
            }

            if (answer.Status == SnapshotStatus.SessionLost && opened.IsDurable && lostAt is null)
            {
                // A relay for callers with a token has forgotten the session by its restart, and learns it again when it is opened.
                await ResumeAsync(Refusal(answer.Status), (lostAt = time.GetTimestamp()).Value, cancellation).ConfigureAwait(false);
                blocks = Fetcher(blocks.Start, cancellation);
                continue;
            }

            lostAt = null;
            if (answer.Status != SnapshotStatus.Ok)
            {
                throw Refusal(answer.Status);
            }

            BackupStream.Add(file, answer.Block.Span);
            await HoldDuringAsync(flush(answer.Share, blocks.Start)).ConfigureAwait(false);
        }
    }

    private BlockFetcher Fetcher(BlockStart from, CancellationToken cancellation)
    {
        var node = Source;
        return new(
            request => node.AskAsync(node.State.Next(request, CancellationToken.None), time, cancellation), opened.Session, from,
            static section => section == SnapshotSection.Rows ? SnapshotSection.KeyspaceStates : SnapshotSection.End, time)
        {
            Last = SnapshotSection.KeyspaceStates,
        };
    }

    private QuicksilverException Refusal(SnapshotStatus status) => Source.Refused(status switch
    {
        SnapshotStatus.SessionLost =>
            "does not hold the state any more that it was sending: it was restarted, or another backup with the same certificate has begun. Run it again.",
        SnapshotStatus.NotHeld => LacksValues,
        _ => $"stopped sending its state ({status}). Use another gateway.",
    });

    /// <summary>Returns when <see cref="Source"/> has the session again. Throws <paramref name="loss"/> if that takes too long.</summary>
    private async Task ResumeAsync(QuicksilverException loss, long lostAt, CancellationToken cancellation)
    {
        IsSourceAway = true;
        OnWait?.Invoke($"{Source.Text} does not answer. Waiting up to {Patience.TotalMinutes:0} minutes to resume the backup.");
        while (time.GetElapsedTime(lostAt) < Patience)
        {
            await Task.Delay(RetryPeriod, time, cancellation).ConfigureAwait(false);
            var status = SnapshotStatus.Unavailable;
            try
            {
                if (await Gateways.Connect(Source.Gateway, Source.Name, cancellation).ConfigureAwait(false) is var again && again.Node == Source.Node)
                {
                    Source = again;
                    var answer = await OpenAsync(again, opened.Session, time, cancellation).ConfigureAwait(false);
                    status = answer.IsFenced || (answer.Status == SnapshotStatus.Ok && answer.Session != opened.Session)
                        ? SnapshotStatus.SessionLost
                        : answer.Status;
                }
            }
            catch (QuicksilverException e) when (e.IsTransient)
            {
                // It is not back yet.
            }

            IsSourceAway = status == SnapshotStatus.Unavailable;
            if (status == SnapshotStatus.Ok)
            {
                return;
            }

            if (!IsSourceAway)
            {
                throw Refusal(status);
            }
        }

        throw loss;
    }

    /// <summary>Blob storage can take longer for a part than the node holds a state that nobody asks for.</summary>
    public async Task HoldDuringAsync(Task flushed)
    {
        while (!flushed.IsCompleted)
        {
            await flushed.WaitAsync(HoldPeriod, time, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!flushed.IsCompleted)
            {
                // The next block tells whether the node still holds it.
                Task held = Source.State.Next(new(opened.Session, SnapshotSection.Rows, default, MaxBytes: 1), CancellationToken.None).AsTask();
                await held.WaitAsync(BackupSource.CallTimeout, time, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        await flushed.ConfigureAwait(false);
    }
}
