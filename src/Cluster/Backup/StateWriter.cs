using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// Writes one state of a backup: the one that an earlier run has left unfinished, if its node still has it, or a new one. An
/// instance is used once.
/// </summary>
/// <param name="flush">Is awaited after each block, with the file and the part of the state that is written, if that is known.</param>
internal sealed class StateWriter(BackupSource first, IBackupPlace place, TimeProvider time, Func<Stream, double?, Task> flush)
{
    /// <summary>The note is written again when the file has grown by this share of its size. So much is repeated at most.</summary>
    private const int NoteShare = 16;

    private static readonly TimeSpan BusyPause = TimeSpan.FromSeconds(5), BusyPatience = TimeSpan.FromMinutes(3);

    /// <summary>A session that was asked for nothing for this long has no run any more.</summary>
    private static readonly TimeSpan Abandoned = 2 * StateCopy.HoldPeriod;

    /// <summary>The place has a note of this upload.</summary>
    private bool _ownsNote;

    /// <summary>False while the note is that of a run that is still writing, and after the place has refused one.</summary>
    private bool _writesNotes = true;

    /// <summary>True if it is certain that no run writes the state of the note that was found.</summary>
    private bool _isNoteOver;

    /// <summary>The node that has sent the state, over the newest connection.</summary>
    public BackupSource Source { get; private set; } = first;

    /// <summary>True if the state is that of an earlier run, and may be older than this one.</summary>
    public bool HasResumed { get; private set; }

    public TimeCorrections Corrections { get; init; } = TimeCorrections.None;

    public required BackupGateways Gateways { get; init; }

    /// <summary>Whether an unfinished state is of the cluster and the history that this run backs up.</summary>
    public required Func<BackupPosition, bool> MayResume { get; init; }

    /// <summary>An unfinished state before this revision is not resumed, because a restore would need a corrupted file after it.</summary>
    public Revision AtLeast { get; init; }

    /// <inheritdoc cref="StateCopy.OnWait"/>
    public Action<string>? OnWait { get; init; }

    /// <summary>Returns what the state is of, and the size of its file.</summary>
    /// <param name="end">Of the backup; null where there is none.</param>
    public async Task<(BackupPosition At, long Bytes)> WriteAsync(BackupPosition? end, CancellationToken cancellation)
    {
        var note = UnfinishedState.Find(place, cancellation);
        if (note is not null && await TryResumeAsync(note, end, cancellation).ConfigureAwait(false) is var (node, again, resumed))
        {
            (HasResumed, _ownsNote) = (true, true);
            OnWait?.Invoke($"Resuming the state of revision {note.Revision}, which an earlier run did not finish.");
            return await CopyAsync(node, again, note.Next, _ => Task.FromResult(resumed), cancellation).ConfigureAwait(false);
        }

        if (!_writesNotes)
        {
            OnWait?.Invoke($"Another run is still writing a state to '{place.Name}'. This one writes its own: start backups less often.");
        }

        var opened = await OpenAsync(resumes: 0, Source, cancellation).ConfigureAwait(false);
        if (opened.Status != SnapshotStatus.Ok)
        {
            throw Refusal(opened);
        }

        async Task<IUpload> BeginAsync(BackupPosition at)
        {
            // Before anything is written: a state that does not belong here would be restored later.
            if (end?.MayShareLog(at) == false)
            {
                throw BackupEnds.OtherCluster(place);
            }

            if (at.Position.Revision < end?.Position.Revision)
            {
                throw Source.Behind(at.Position.Revision, end.Position.Revision);
            }

            if (note is not null && _isNoteOver)
            {
                await note.TryDiscardAsync(place, time, cancellation).ConfigureAwait(false);
            }

            var upload = await place.UploadAsync(BackupFile.StateName(at.Position.Revision), null, cancellation).ConfigureAwait(false);
            BackupStream.Begin(upload.Content, at, Corrections);
            BackupStream.Add(upload.Content, opened.Header.Span);
            return upload;
        }

        return await CopyAsync(Source, opened, new(SnapshotSection.Rows, default), BeginAsync, cancellation).ConfigureAwait(false);
    }

    private QuicksilverException Refusal(OpenSnapshotAnswer opened) => opened.Status switch
    {
        SnapshotStatus.NotHeld when opened.LacksValues => Source.Refused(StateCopy.LacksValues),
        SnapshotStatus.NotHeld => Source.Refused("has some keyspaces only. Use a gateway of a node that has all."),
        // With the certificate of the node that is asked, the backup has its name.
        SnapshotStatus.Refused or SnapshotStatus.Self => Source.NoCertificate(),
        SnapshotStatus.Unavailable when opened.IsFenced =>
            Source.Refused("is fenced: its data is from before a restore of the hub. Use a gateway of the restored cluster."),
        SnapshotStatus.SourceDamaged => Source.Refused("has damaged data and sends none. Use another gateway."),
        _ => Source.Refused("has no data yet, or sends as many snapshots as it may. Try again later, or use another gateway."),
    };

    /// <summary>Null if the session or the upload is gone, or another run still uses them.</summary>
    private async Task<(BackupSource, OpenSnapshotAnswer, IUpload)?> TryResumeAsync(
        UnfinishedState note, BackupPosition? end, CancellationToken cancellation)
    {
        var node = Source.Node == note.Node
            ? Source with { Name = note.Name }
            : await Gateways.FindAsync(note.Node, note.Name, cancellation).ConfigureAwait(false);
        if (node is null || await TryTakeOverAsync(note.Session, node, cancellation).ConfigureAwait(false) is not { } opened)
        {
            return null;
        }

        try
        {
            var at = BackupPosition.OfSnapshot(opened.Header.Span);
            if (MayResume(at) && end?.MayShareLog(at) != false && !(at.Position.Revision < AtLeast))
            {
                return (node, opened, await place.UploadAsync(BackupFile.StateName(note.Revision), note.Upload, cancellation).ConfigureAwait(false));
            }
        }
        catch (IOException e) when (LocalDisk.IsLocked(e))
        {
            (_writesNotes, _isNoteOver) = (false, false);
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The file is gone, or of another user.
        }

        await CloseAsync(node, opened).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return null;
    }

    private async Task<OpenSnapshotAnswer?> TryTakeOverAsync(long session, BackupSource node, CancellationToken cancellation)
    {
        try
        {
            var opened = await OpenAsync(session, node, cancellation).ConfigureAwait(false);
            if (opened.Session == session && opened.UnusedFor < Abandoned)
            {
                await Task.Delay(Abandoned - opened.UnusedFor + TimeSpan.FromSeconds(1), time, cancellation).ConfigureAwait(false);
                opened = await OpenAsync(session, node, cancellation).ConfigureAwait(false);
                _writesNotes = opened.Session != session || opened.UnusedFor >= Abandoned;
            }

            var isTaken = opened.Session == session && _writesNotes;
            _isNoteOver = isTaken || opened.Status == SnapshotStatus.SessionLost;
            return isTaken ? opened : null;
        }
        catch (QuicksilverException) when (node.Node != Source.Node)
        {
            // This run has a node of its own.
            return null;
        }
    }

    /// <summary>Waits while the node is busy with another backup: that may be an earlier run, which was killed.</summary>
    private async Task<OpenSnapshotAnswer> OpenAsync(long resumes, BackupSource node, CancellationToken cancellation)
    {
        for (var waited = TimeSpan.Zero; ; waited += BusyPause)
        {
            try
            {
                return await StateCopy.OpenAsync(node, resumes, time, cancellation).ConfigureAwait(false);
            }
            catch (QuicksilverException e)
                when (e.Reasons.HasFlag(ErrorReasons.BusyWithBackup) && waited < BusyPatience && node.Node == Source.Node)
            {
                if (waited == TimeSpan.Zero)
                {
                    OnWait?.Invoke($"{node.Text} {BackupSource.Busy}. Waiting up to {BusyPatience.TotalMinutes:0} minutes.");
                }
            }

            await Task.Delay(BusyPause, time, cancellation).ConfigureAwait(false);
        }
    }

    private async Task<(BackupPosition, long)> CopyAsync(
        BackupSource node, OpenSnapshotAnswer opened, BlockStart from, Func<BackupPosition, Task<IUpload>> begin, CancellationToken cancellation)
    {
        var copy = new StateCopy(node, opened, time) { Gateways = Gateways, OnWait = OnWait };
        var (isKept, hasAdvanced, upload) = (false, false, default(IUpload));
        try
        {
            var at = BackupPosition.OfSnapshot(opened.Header.Span);
            upload = await begin(at).ConfigureAwait(false);
            var noted = upload.StoredBytes;
            async Task FlushAsync(double share, BlockStart next)
            {
                await flush(upload.Content, share).ConfigureAwait(false);
                if (opened.IsDurable && _writesNotes && upload.StoredBytes > noted + (noted / NoteShare))
                {
                    noted = upload.StoredBytes;
                    var note = new UnfinishedState(node.Node, node.Name, opened.Session, at.Position.Revision, next, upload.Mark());
                    _writesNotes = await note.TrySaveAsync(place, cancellation).ConfigureAwait(false);
                    _ownsNote |= hasAdvanced |= _writesNotes;
                }
            }

            await copy.RunAsync(upload.Content, from, FlushAsync, cancellation).ConfigureAwait(false);
            BackupStream.End(upload.Content, at);
            var bytes = upload.Content.Position;
            await copy.HoldDuringAsync(upload.CompleteAsync()).ConfigureAwait(false);
            return (at, bytes);
        }
        catch (Exception e) when (upload is not null)
        {
            // A failure that the next run would meet again ends the upload. Whether the storage will, only that run can tell.
            isKept = _ownsNote
                && (cancellation.IsCancellationRequested || copy.IsSourceAway || (hasAdvanced && e is IOException lost && !LocalDisk.IsFullOrBroken(lost)));
            if (isKept)
            {
                OnWait?.Invoke("The state is not finished. Run the same command within 30 minutes to resume it.");
            }

            await (isKept ? upload.DisposeAsync().AsTask() : upload.DiscardAsync()).ConfigureAwait(false);
            throw;
        }
        finally
        {
            Source = copy.Source;
            if (!isKept)
            {
                // The node sends few at a time, and holds this state until then. It forgets it by itself, too.
                await CloseAsync(copy.Source, opened).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (_ownsNote)
                {
                    UnfinishedState.Delete(place, time);
                }
            }
        }
    }

    private async Task CloseAsync(BackupSource node, OpenSnapshotAnswer opened) =>
        await node.State.Close(opened.Session).AsTask().WaitAsync(BackupSource.CallTimeout, time, node.Lost).ConfigureAwait(false);
}
