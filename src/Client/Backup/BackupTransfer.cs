using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>One run of a backup: writes what a node has, and the backup has not.</summary>
/// <param name="onBytes">Hears how much of a file was written so far; null where nobody does.</param>
internal sealed class BackupTransfer(BackupSource source, IBackupPlace place, TimeProvider time, Action<long>? onBytes)
{
    private const int BlockBytes = 2 << 20;
    private const int PageBytes = 1 << 20;

    /// <summary>So often in a row the node may forget a session before it has sent anything in it.</summary>
    private const int MaxLostSessions = 3;

    private const string LacksValues = "is in a sharded region and has only some of the values. Use a gateway of the hub or of a region that is not sharded.";

    private static readonly TimeSpan CallTimeout = BackupSource.CallTimeout;

    /// <summary>A node forgets a state that it was not asked for in 2 minutes.</summary>
    private static readonly TimeSpan HoldPeriod = TimeSpan.FromSeconds(30);

    private static readonly RegionName s_region = RegionName.Parse("backup");

    /// <summary>The highest position that this run has written.</summary>
    private BackupPosition? _written;

    public TimeCorrections Corrections { get; init; } = TimeCorrections.None;

    /// <param name="ends">As <see cref="BackupEnds.Find"/> found them.</param>
    /// <param name="full">Write the state also where there is a backup.</param>
    public async Task<BackupRun> RunAsync(IReadOnlyList<BackupPosition> ends, bool full, CancellationToken cancellation)
    {
        var run = await WriteMissingAsync(ends, full, cancellation).ConfigureAwait(false);

        // For the node's metric. The backup is complete without it, and a report that is lost shows as an alert.
        Task reported = AskAsync(source.Changes.Open(RequestAt(_written ?? ends[^1]) with { IsBackedUp = true }), cancellation);
        await reported.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return run with { Corrections = Corrections };
    }

    private async Task<BackupRun> WriteMissingAsync(IReadOnlyList<BackupPosition> ends, bool full, CancellationToken cancellation)
    {
        var end = ends.Count > 0 ? ends[^1] : null;
        var state = full || end is null ? await WriteStateAsync(end, cancellation).ConfigureAwait(false) : null;

        // After the state: so the changes reach over it, and no revision before it is missing.
        foreach (var from in ends)
        {
            if (await WriteChangesAsync(from, end!, cancellation).ConfigureAwait(false) is { } changes)
            {
                return state ?? changes;
            }
        }

        return state ?? await WriteStateAsync(end, cancellation).ConfigureAwait(false);
    }

    private InvalidDataException OtherCluster() => new(
        $"'{place.Name}' has the backup of another cluster, or of another history of this one. Use another directory. "
        + "Only if this hub was restored without --copy, 'qs backup --follow-restore' continues in the same one.");

    private Task<T> AskAsync<T>(ValueTask<T> call, CancellationToken cancellation) => source.AskAsync(call, time, cancellation);

    /// <param name="end">Of the backup; null where there is none.</param>
    private async Task<BackupRun> WriteStateAsync(BackupPosition? end, CancellationToken cancellation)
    {
        var opened = await AskAsync(source.State.Open(new(source.Name, s_region, default) { Proof = source.Prove() }), cancellation).ConfigureAwait(false);
        if (opened.Status != SnapshotStatus.Ok)
        {
            throw opened.Status switch
            {
                SnapshotStatus.NotHeld when opened.LacksValues => source.Refused(LacksValues),
                SnapshotStatus.NotHeld => source.Refused("has some keyspaces only. Use a gateway of a node that has all."),
                // With the certificate of the node that is asked, the backup has its name.
                SnapshotStatus.Refused or SnapshotStatus.Self => source.NoCertificate(),
                SnapshotStatus.Unavailable when opened.IsFenced =>
                    source.Refused("is fenced: its data is from before a restore of the hub. Use a gateway of the restored cluster."),
                SnapshotStatus.SourceDamaged => source.Refused("has damaged data and sends none. Use another gateway."),
                _ => source.Refused("has no data yet, or sends as many snapshots as it may. Try again later, or use another gateway."),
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
                throw source.Behind(at.Position.Revision, end.Position.Revision);
            }

            return await WriteAsync(BackupFile.StateName(at.Position.Revision), at, async file =>
            {
                BackupStream.Add(file, opened.Header.Span);
                foreach (var section in new[] { SnapshotSection.Rows, SnapshotSection.KeyspaceStates })
                {
                    await CopySectionAsync(opened.Session, section, file, cancellation).ConfigureAwait(false);
                }

                return at;
            }, cancellation).ConfigureAwait(false);
        }
        finally
        {
            // The node sends few at a time, and holds this state until then. It forgets it by itself, too.
            await source.State.Close(opened.Session).AsTask().WaitAsync(CallTimeout, time, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task CopySectionAsync(long session, SnapshotSection section, Stream file, CancellationToken cancellation)
    {
        byte[] after = [];
        for (var isLast = false; !isLast;)
        {
            var answer = await AskAsync(source.State.Next(new(session, section, new(after), BlockBytes), CancellationToken.None), cancellation).ConfigureAwait(false);
            if (answer.Status != SnapshotStatus.Ok)
            {
                throw source.Refused(answer.Status == SnapshotStatus.SessionLost
                    ? "does not hold the state any more that it was sending: it was restarted, or another backup with the same certificate has begun. Run it again."
                    : answer.Status == SnapshotStatus.NotHeld ? LacksValues
                    : $"stopped sending its state ({answer.Status}). Use another gateway.");
            }

            (var last, isLast) = SnapshotBlockReader.Read(answer.Block.Span, section, after);
            BackupStream.Add(file, answer.Block.Span);
            after = last ?? after;
            var flushed = FlushAsync(file, cancellation);
            while (!flushed.IsCompleted)
            {
                await flushed.WaitAsync(HoldPeriod, time, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!flushed.IsCompleted)
                {
                    // Blob storage can take longer for a part than the node holds a state that nobody asks for. The next question tells whether it does.
                    Task held = source.State.Next(new(session, section, new(after), MaxBytes: 1), CancellationToken.None).AsTask();
                    await held.WaitAsync(CallTimeout, time, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }

            await flushed.ConfigureAwait(false);
        }
    }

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
        AskAsync(source.Changes.Open(RequestAt(from)), cancellation);

    private OpenPullRequest RequestAt(BackupPosition at) => new(source.Name, s_region, "", at.Cluster, at.Position, at.Chain) { Proof = source.Prove() };

    /// <summary>Returns the revision of the node.</summary>
    private Revision RequireOpen(OpenPullAnswer opened, BackupPosition end) => opened.Status switch
    {
        OpenPullStatus.Open when opened.Source.Revision >= end.Position.Revision => opened.Source.Revision,
        OpenPullStatus.Open or OpenPullStatus.SourceBehind => throw source.Behind(opened.Source.Revision, end.Position.Revision),
        OpenPullStatus.OtherCluster or OpenPullStatus.Diverged => throw OtherCluster(),
        OpenPullStatus.Refused or OpenPullStatus.Self => throw source.NoCertificate(),
        OpenPullStatus.TooOld => throw source.Refused("deleted changes that it had not sent yet. Run it again: it writes the whole state then."),
        _ => throw source.Refused($"does not send its changes ({opened.Status}). Use another gateway."),
    };

    private async Task<BackupPosition> CopyChangesAsync(long session, BackupPosition from, Revision until, Stream file, CancellationToken cancellation)
    {
        var at = from;
        var lost = 0;
        for (long number = 0; at.Position.Revision < until;)
        {
            var page = await AskAsync(source.Changes.Next(new(session, number++, at.Position.Revision, PageBytes, TimeSpan.Zero), CancellationToken.None), cancellation).ConfigureAwait(false);
            if (page.Status == PageStatus.SessionLost && ++lost <= MaxLostSessions)
            {
                // Blob storage can take longer for a part than the node remembers who asks for nothing. The file goes on where it is.
                var again = await OpenAsync(at, cancellation).ConfigureAwait(false);
                RequireOpen(again, at);
                (session, number) = (again.Session, 0);
                continue;
            }

            if (page.Status != PageStatus.Ok || page.Records.Length == 0)
            {
                throw source.Refused($"stopped sending its changes ({page.Status}). Run it again.");
            }

            // A revision is one record.
            lost = 0;
            var before = at.Position.Revision;
            var records = page.Records.Span;
            at.TryFollow(records, until, until: null, out at);
            BackupStream.Add(file, records[..BackupPosition.SizeOf(records, at.Position.Revision.Value - before.Value)]);
            await FlushAsync(file, cancellation).ConfigureAwait(false);
        }

        return at;
    }

    /// <summary>After each part: a blob is sent then.</summary>
    private async Task FlushAsync(Stream file, CancellationToken cancellation)
    {
        await file.FlushAsync(cancellation).ConfigureAwait(false);
        onBytes?.Invoke(file.Position);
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
