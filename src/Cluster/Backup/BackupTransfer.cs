using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>One run of a backup: writes what a node has, and the backup has not.</summary>
/// <param name="onBytes">Hears how much of a file was written so far; null where nobody does.</param>
/// <param name="chosen">The node of <paramref name="first"/>, as it was at the start of the run.</param>
internal sealed class BackupTransfer(BackupSource first, SourceDescription chosen, IBackupPlace place, TimeProvider time, Action<long>? onBytes)
{
    private const int PageBytes = 1 << 20;
    private const int MaxPagesInFlight = 16;

    /// <summary>So often in a row the node may forget a session before it has sent anything in it.</summary>
    private const int MaxLostSessions = 3;

    /// <summary>The node, over the newest connection.</summary>
    private BackupSource _source = first;

    /// <summary>The highest position that this run has written.</summary>
    private BackupPosition? _written;

    /// <summary>The end of a backup that cannot be restored; none for a whole one.</summary>
    private Revision _corruptedUpTo;

    public TimeCorrections Corrections { get; init; } = TimeCorrections.None;

    public required BackupGateways Gateways { get; init; }

    public BackupProgress? Progress { get; init; }

    /// <summary>Invariant: if this returns, the files for the end of the backup have passed their checks. Only then is the node told.</summary>
    /// <param name="full">Write the state also where there is a backup.</param>
    public async Task<BackupRun> RunAsync(BackupChain chain, bool full, CancellationToken cancellation)
    {
        if (chain.Defect is { } defect)
        {
            RequireSuccessor(chain);
            Progress?.OnWait?.Invoke($"The backup in '{place.Name}' cannot be restored. {defect} Writing a new state.");
            (full, _corruptedUpTo) = (true, chain.Last);
        }

        BackupRun run;
        try
        {
            run = await WriteMissingAsync(chain.Ends, full, cancellation).ConfigureAwait(false);
        }
        catch (IOException e) when (LocalDisk.IsFullOrBroken(e) && UnfinishedState.Find(place, cancellation) is { } note)
        {
            // A state that nobody writes any more must not take the space of the changes.
            if (!await note.TryDiscardAsync(place, time, cancellation).ConfigureAwait(false))
            {
                throw;
            }

            run = await WriteMissingAsync(FindEnds(cancellation), full, cancellation).ConfigureAwait(false);
        }

        if (full && await BackupChain.CheckAsync(place, cancellation).ConfigureAwait(false) is { Defect: { } left })
        {
            throw new InvalidDataException($"The backup in '{place.Name}' cannot be restored. {left} Use another directory.");
        }

        await ReportAsync(_written ?? chain.Ends[^1], cancellation).ConfigureAwait(false);
        return run with { Corrections = Corrections, Repaired = chain.Defect };
    }

    /// <summary>A new state repairs a backup only if it is of the same history, and no corrupted file names a later revision.</summary>
    private void RequireSuccessor(BackupChain chain)
    {
        if (chain.Origin is { } origin && !IsOfChosen(origin))
        {
            throw BackupEnds.OtherCluster(place);
        }

        if (chosen.Position.Revision < chain.Last)
        {
            throw _source.Behind(chosen.Position.Revision, chain.Last);
        }
    }

    private bool IsOfChosen(BackupPosition position) =>
        position.Cluster == chosen.Cluster && position.Position.History == chosen.Position.History;

    private IReadOnlyList<BackupPosition> FindEnds(CancellationToken cancellation) =>
        place.List(cancellation) is [_, ..] files ? BackupEnds.Find(place, files, cancellation) : [];

    private async Task<BackupRun> WriteMissingAsync(IReadOnlyList<BackupPosition> ends, bool full, CancellationToken cancellation)
    {
        if (!full && await WriteChangesAsync(ends, cancellation).ConfigureAwait(false) is { } changes)
        {
            return changes;
        }

        // The changes first: they are saved also if the state fails, or the run is killed during it.
        var saved = full ? await TryWriteChangesAsync(ends, cancellation).ConfigureAwait(false) : null;
        ends = _written is { } reached ? [reached] : ends;
        var writer = new StateWriter(_source, place, time, (file, share) => FlushAsync(file, "state", share, cancellation))
        {
            Corrections = Corrections, Gateways = Gateways, OnWait = Progress?.OnWait, MayResume = IsOfChosen,
            AtLeast = _corruptedUpTo,
        };
        BackupRun state;
        BackupPosition at;
        try
        {
            (at, var bytes) = await writer.WriteAsync(ends.Count > 0 ? ends[^1] : null, cancellation).ConfigureAwait(false);
            state = Written(BackupFile.StateName(at.Position.Revision), at, bytes, cancellation);
        }
        catch (Exception e) when (saved is not null && e is QuicksilverException or IOException)
        {
            _source = writer.Source;
            if (await BackupChain.CheckAsync(place, cancellation).ConfigureAwait(false) is { Defect: not null })
            {
                throw;
            }

            await ReportAsync(ends[^1], cancellation).ConfigureAwait(false);
            var message = $"The changes up to revision {saved.Revision} are saved, but the full backup failed. {e.Message}";
            throw e is QuicksilverException failure ? new QuicksilverException(failure.Code, message, failure.Outcome, e) : new IOException(message, e);
        }

        // A resumed state comes from the node that began it, which may lack the later writes of the chosen node.
        _source = writer.Source.Node == _source.Node || chosen.Position.Revision <= at.Position.Revision ? writer.Source : _source;
        if (writer.HasResumed)
        {
            // Also those that the backup has: the state and the files written after it have all that was written before the run.
            var later = await WriteChangesAsync(at, at, cancellation).ConfigureAwait(false)
                ?? await WriteMissingAsync(FindEnds(cancellation), full: false, cancellation).ConfigureAwait(false);
            return state with { Later = later.File is null ? null : later };
        }

        // And after the state: so the changes reach over it, and no revision before it is missing.
        if (full)
        {
            await WriteChangesAsync(ends, cancellation).ConfigureAwait(false);
        }

        return state;
    }

    /// <summary>
    /// For the node's metric; its answer has the roster. The data is complete without it, and a report that is lost shows as an alert.
    /// </summary>
    private async Task ReportAsync(BackupPosition end, CancellationToken cancellation)
    {
        var reported = AskAsync(_source.Changes.Open(RequestAt(end) with { IsBackedUp = true }), cancellation);
        await ((Task)reported).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (reported.IsCompletedSuccessfully && await reported.ConfigureAwait(false) is { Roster: { } roster })
        {
            await BackupRoster.UpdateAsync(place, end.Cluster, roster, Progress?.OnWait, cancellation).ConfigureAwait(false);
        }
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

    private Task<T> AskAsync<T>(ValueTask<T> call, CancellationToken cancellation) => _source.AskAsync(call, time, cancellation);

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

    private OpenPullRequest RequestAt(BackupPosition at) => new(_source.Name, StateCopy.Region, "", at.Cluster, at.Position, at.Chain);

    /// <summary>Returns the revision of the node.</summary>
    private Revision RequireOpen(OpenPullAnswer opened, BackupPosition end) => opened.Status switch
    {
        OpenPullStatus.Open when opened.Source.Revision >= end.Position.Revision => opened.Source.Revision,
        OpenPullStatus.Open or OpenPullStatus.SourceBehind => throw _source.Behind(opened.Source.Revision, end.Position.Revision),
        OpenPullStatus.OtherCluster or OpenPullStatus.Diverged => throw BackupEnds.OtherCluster(place),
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
        return Written(name, end, bytes, cancellation);
    }

    private BackupRun Written(string name, BackupPosition end, long bytes, CancellationToken cancellation)
    {
        _written = _written?.Position.Revision > end.Position.Revision ? _written : end;

        // Who may write may not be allowed to read: that is to be known before the backup is needed.
        return BackupEnds.Read(place, BackupFile.List([name])[0], cancellation) == end
            ? new(place.NameOf(name), end.Position.Revision, TimeOf(end), bytes)
            : throw new InvalidDataException($"'{place.NameOf(name)}' is not what was written. Does another backup write there? Run it again.");
    }

    private DateTimeOffset TimeOf(BackupPosition position) => Corrections.ToDate(position.LogTime);
}
