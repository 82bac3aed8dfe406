using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>One run of a backup: writes what a node has, and the backup has not.</summary>
/// <param name="onBytes">Hears how much of a file was written so far; null where nobody does.</param>
internal sealed class BackupTransfer(BackupSource first, IBackupPlace place, TimeProvider time, Action<long>? onBytes)
{
    private const int PageBytes = 1 << 20;
    private const int MaxPagesInFlight = 16;

    /// <summary>So often in a row the node may forget a session before it has sent anything in it.</summary>
    private const int MaxLostSessions = 3;

    private static readonly TimeSpan CallTimeout = BackupSource.CallTimeout;

    private static readonly TimeSpan BusyPause = TimeSpan.FromSeconds(5), BusyPatience = TimeSpan.FromMinutes(3);

    /// <summary>The node, over the newest connection.</summary>
    private BackupSource _source = first;

    /// <summary>The highest position that this run has written.</summary>
    private BackupPosition? _written;

    public TimeCorrections Corrections { get; init; } = TimeCorrections.None;

    /// <inheritdoc cref="StateCopy.Reconnect"/>
    public Func<CancellationToken, Task<BackupSource>>? Reconnect { get; init; }

    public BackupProgress? Progress { get; init; }

    /// <param name="ends">As <see cref="BackupEnds.Find"/> found them.</param>
    /// <param name="full">Write the state also where there is a backup.</param>
    public async Task<BackupRun> RunAsync(IReadOnlyList<BackupPosition> ends, bool full, CancellationToken cancellation)
    {
        var run = await WriteMissingAsync(ends, full, cancellation).ConfigureAwait(false);
        await ReportAsync(_written ?? ends[^1], cancellation).ConfigureAwait(false);
        return run with { Corrections = Corrections };
    }

    private async Task<BackupRun> WriteMissingAsync(IReadOnlyList<BackupPosition> ends, bool full, CancellationToken cancellation)
    {
        if (!full && await WriteChangesAsync(ends, cancellation).ConfigureAwait(false) is { } changes)
        {
            return changes;
        }

        // The changes first: they are saved also if the state fails, or the run is killed during it.
        var saved = full ? await TryWriteChangesAsync(ends, cancellation).ConfigureAwait(false) : null;
        ends = _written is { } reached ? [reached] : ends;
        BackupRun state;
        try
        {
            state = await WriteStateAsync(ends.Count > 0 ? ends[^1] : null, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (saved is not null && e is QuicksilverException or IOException)
        {
            await ReportAsync(ends[^1], cancellation).ConfigureAwait(false);
            var message = $"The changes up to revision {saved.Revision} are saved, but the full backup failed. {e.Message}";
            throw e is QuicksilverException failure ? new QuicksilverException(failure.Code, message, failure.Outcome, e) : new IOException(message, e);
        }

        // And after the state: so the changes reach over it, and no revision before it is missing.
        if (full)
        {
            await WriteChangesAsync(ends, cancellation).ConfigureAwait(false);
        }

        return state;
    }

    /// <summary>For the node's metric. The backup is complete without it, and a report that is lost shows as an alert.</summary>
    private async Task ReportAsync(BackupPosition end, CancellationToken cancellation)
    {
        Task reported = AskAsync(_source.Changes.Open(RequestAt(end) with { IsBackedUp = true }), cancellation);
        await reported.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Null also if the node does not send them: its state may still be of use.</summary>
    private async Task<BackupRun?> TryWriteChangesAsync(IReadOnlyList<BackupPosition> ends, CancellationToken cancellation)
    {
        try
        {
            return await WriteChangesAsync(ends, cancellation).ConfigureAwait(false);
        }
        catch (QuicksilverException)
        {
            return null;
        }
    }

    /// <summary>From the first end that the node's change log reaches back to. Null if there is none.</summary>
    private async Task<BackupRun?> WriteChangesAsync(IReadOnlyList<BackupPosition> ends, CancellationToken cancellation)
    {
        foreach (var from in ends)
        {
            if (await WriteChangesAsync(from, ends[^1], cancellation).ConfigureAwait(false) is { } changes)
            {
                return changes;
            }
        }

        return null;
    }

    private InvalidDataException OtherCluster() => new(
        $"'{place.Name}' has the backup of another cluster, or of another history of this one. Use another directory. "
        + "Only if this hub was restored without --copy, 'qs backup --follow-restore' continues in the same one.");

    private Task<T> AskAsync<T>(ValueTask<T> call, CancellationToken cancellation) => _source.AskAsync(call, time, cancellation);

    /// <param name="end">Of the backup; null where there is none.</param>
    private async Task<BackupRun> WriteStateAsync(BackupPosition? end, CancellationToken cancellation)
    {
        var opened = await OpenStateAsync(cancellation).ConfigureAwait(false);
        if (opened.Status != SnapshotStatus.Ok)
        {
            throw opened.Status switch
            {
                SnapshotStatus.NotHeld when opened.LacksValues => _source.Refused(StateCopy.LacksValues),
                SnapshotStatus.NotHeld => _source.Refused("has some keyspaces only. Use a gateway of a node that has all."),
                // With the certificate of the node that is asked, the backup has its name.
                SnapshotStatus.Refused or SnapshotStatus.Self => _source.NoCertificate(),
                SnapshotStatus.Unavailable when opened.IsFenced =>
                    _source.Refused("is fenced: its data is from before a restore of the hub. Use a gateway of the restored cluster."),
                SnapshotStatus.SourceDamaged => _source.Refused("has damaged data and sends none. Use another gateway."),
                _ => _source.Refused("has no data yet, or sends as many snapshots as it may. Try again later, or use another gateway."),
            };
        }

        try
        {
            // Before anything is written: a state that does not belong here would be restored later.
            var at = BackupPosition.OfSnapshot(opened.Header.Span);
            if (end?.MayShareLog(at) == false)
            {
                throw OtherCluster();
            }

            if (at.Position.Revision < end?.Position.Revision)
            {
                throw _source.Behind(at.Position.Revision, end.Position.Revision);
            }

            return await WriteAsync(BackupFile.StateName(at.Position.Revision), at, async file =>
            {
                BackupStream.Add(file, opened.Header.Span);
                var copy = new StateCopy(_source, opened, time) { Reconnect = Reconnect, OnWait = Progress?.OnWait };
                try
                {
                    await copy.RunAsync(file, share => FlushAsync(file, "state", share, cancellation), cancellation).ConfigureAwait(false);
                }
                finally
                {
                    _source = copy.Source;
                }

                return at;
            }, cancellation).ConfigureAwait(false);
        }
        finally
        {
            // The node sends few at a time, and holds this state until then. It forgets it by itself, too.
            await CloseAsync(opened.Session).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Waits while the node is busy with another backup: that may be an earlier run, which was killed.</summary>
    private async Task<OpenSnapshotAnswer> OpenStateAsync(CancellationToken cancellation)
    {
        for (var waited = TimeSpan.Zero; ; waited += BusyPause)
        {
            try
            {
                var request = new OpenSnapshotRequest(_source.Name, StateCopy.Region, default) { Proof = _source.Prove() };
                return await AskAsync(_source.State.Open(request), cancellation).ConfigureAwait(false);
            }
            catch (QuicksilverException e) when (e.Message.Contains(BackupSource.Busy, StringComparison.Ordinal) && waited < BusyPatience)
            {
                if (waited == TimeSpan.Zero)
                {
                    Progress?.OnWait?.Invoke($"{_source.Text} {BackupSource.Busy}. Waiting up to {BusyPatience.TotalMinutes:0} minutes.");
                }
            }

            await Task.Delay(BusyPause, time, cancellation).ConfigureAwait(false);
        }
    }

    private async Task CloseAsync(long session) =>
        await _source.State.Close(session).AsTask().WaitAsync(CallTimeout, time, _source.Lost).ConfigureAwait(false);

    /// <summary>Null where the node has not all the changes any more.</summary>
    /// <param name="end">Of the backup: after <paramref name="from"/>, or the same.</param>
    private async Task<BackupRun?> WriteChangesAsync(BackupPosition from, BackupPosition end, CancellationToken cancellation)
    {
        var opened = await OpenAsync(from, cancellation).ConfigureAwait(false);
        if (opened.Status == OpenPullStatus.TooOld)
        {
            return null;
        }

        // Its name has the end, and blobs cannot be renamed: so the end is known at the beginning.
        var until = RequireOpen(opened, end);
        return until == from.Position.Revision
            ? new(null, until, TimeOf(from), 0)
            : await WriteAsync(BackupFile.ChangesName(from.Position.Revision.Next, until), from, file => CopyChangesAsync(opened.Session, from, until, file, cancellation), cancellation)
                .ConfigureAwait(false);
    }

    private Task<OpenPullAnswer> OpenAsync(BackupPosition from, CancellationToken cancellation) =>
        AskAsync(_source.Changes.Open(RequestAt(from)), cancellation);

    private OpenPullRequest RequestAt(BackupPosition at) => new(_source.Name, StateCopy.Region, "", at.Cluster, at.Position, at.Chain) { Proof = _source.Prove() };

    /// <summary>Returns the revision of the node.</summary>
    private Revision RequireOpen(OpenPullAnswer opened, BackupPosition end) => opened.Status switch
    {
        OpenPullStatus.Open when opened.Source.Revision >= end.Position.Revision => opened.Source.Revision,
        OpenPullStatus.Open or OpenPullStatus.SourceBehind => throw _source.Behind(opened.Source.Revision, end.Position.Revision),
        OpenPullStatus.OtherCluster or OpenPullStatus.Diverged => throw OtherCluster(),
        OpenPullStatus.Refused or OpenPullStatus.Self => throw _source.NoCertificate(),
        OpenPullStatus.TooOld => throw _source.Refused("deleted changes that it had not sent yet. Run it again: it writes the whole state then."),
        _ => throw _source.Refused($"does not send its changes ({opened.Status}). Use another gateway."),
    };

    private async Task<BackupPosition> CopyChangesAsync(long session, BackupPosition from, Revision until, Stream file, CancellationToken cancellation)
    {
        var at = from;
        var lost = 0;
        var (asked, window) = (new Queue<Task<(LogPage, TimeSpan)>>(), new TransferWindow(MaxPagesInFlight));
        for (long number = 0; at.Position.Revision < until;)
        {
            while (asked.Count < window.Size)
            {
                asked.Enqueue(AskForPageAsync(new(session, number++, at.Position.Revision, PageBytes, TimeSpan.Zero), cancellation));
            }

            var (page, took) = await asked.Dequeue().ConfigureAwait(false);
            window.OnAnswer(took);
            if (page.Status == PageStatus.SessionLost && ++lost <= MaxLostSessions)
            {
                // Blob storage can take longer for a part than the node remembers who asks for nothing. The file goes on where it is.
                var again = await OpenAsync(at, cancellation).ConfigureAwait(false);
                RequireOpen(again, at);
                (session, number) = (again.Session, 0);
                asked.Clear();
                continue;
            }

            if (page.Status != PageStatus.Ok || page.Records.Length == 0)
            {
                throw _source.Refused($"stopped sending its changes ({page.Status}). Run it again.");
            }

            // A revision is one record.
            lost = 0;
            var before = at.Position.Revision;
            var records = page.Records.Span;
            at.TryFollow(records, until, until: null, out at);
            BackupStream.Add(file, records[..BackupPosition.SizeOf(records, at.Position.Revision.Value - before.Value)]);
            var share = (at.Position.Revision.Value - from.Position.Revision.Value) / (double)(until.Value - from.Position.Revision.Value);
            await FlushAsync(file, "changes", share, cancellation).ConfigureAwait(false);
        }

        return at;
    }

    private async Task<(LogPage, TimeSpan)> AskForPageAsync(NextPageRequest request, CancellationToken cancellation)
    {
        var began = time.GetTimestamp();
        var page = await AskAsync(_source.Changes.Next(request, CancellationToken.None), cancellation).ConfigureAwait(false);
        return (page, time.GetElapsedTime(began));
    }

    /// <summary>After each part: a blob is sent then.</summary>
    private async Task FlushAsync(Stream file, string step, double? share, CancellationToken cancellation)
    {
        await file.FlushAsync(cancellation).ConfigureAwait(false);
        onBytes?.Invoke(file.Position);
        Progress?.OnStep(step, share, file.Position);
    }

    /// <param name="write">Returns where the file ends.</param>
    private async Task<BackupRun> WriteAsync(string name, BackupPosition start, Func<Stream, Task<BackupPosition>> write, CancellationToken cancellation)
    {
        var (end, bytes) = (start, 0L);
        await place.WriteAsync(
            name,
            async file =>
            {
                BackupStream.Begin(file, start, Corrections);
                end = await write(file).ConfigureAwait(false);
                BackupStream.End(file, end);
                bytes = file.Position;
            },
            cancellation).ConfigureAwait(false);

        _written = _written?.Position.Revision > end.Position.Revision ? _written : end;

        // Who may write may not be allowed to read: that is to be known before the backup is needed.
        return BackupEnds.Read(place, BackupFile.List([name])[0], cancellation) == end
            ? new(place.NameOf(name), end.Position.Revision, TimeOf(end), bytes)
            : throw new InvalidDataException($"'{place.NameOf(name)}' is not what was written. Does another backup write there? Run it again.");
    }

    private DateTimeOffset TimeOf(BackupPosition position) => Corrections.ToDate(position.LogTime);
}
