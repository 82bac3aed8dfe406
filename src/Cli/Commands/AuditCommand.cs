using System.CommandLine;
using System.Text;
using System.Text.Json;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs audit</c></summary>
internal static class AuditCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = new Argument<string?>("keyspace") { Description = "Name of the keyspace. Default: all", Arity = ArgumentArity.ZeroOrOne };
        var prefix = new Option<string>("--prefix") { Description = "Only keys with this prefix", DefaultValueFactory = _ => "" };
        var principal = new Option<string?>("--principal") { Description = "Only changes by this application or person" };
        var since = Moment.Option("--since", "Only changes since this point");
        var until = Moment.Option("--until", "Only changes up to this point");
        return add(
            new Verb(
                "audit", Needs.Read, "Prints who changed what, and when",
                "qs audit flags --principal checkout --since 12h", "qs audit --since 1h") { keyspace, prefix, principal, since, until },
            async (parsed, run) =>
            {
                run.EndWithReader();
                var asked = parsed.GetValue(keyspace) is { } name ? run.Client.Keyspace(name) : null;
                var (first, from) = await FindStartAsync(parsed.GetValue(since), asked, run.Cancellation);

                var (last, end) = Moment.InBackup(parsed.GetValue(until));
                if (parsed.GetValue(principal) is not null && run is { Certificate: null, IsOfPrincipal: false })
                {
                    run.Warn("A cluster without certificates does not record who wrote. Only a dashboard remembers its own users.");
                }

                // Large values are not printed, and of those that were replaced long ago the parts are gone.
                var options = new WatchOptions { Prefix = Encoding.UTF8.GetBytes(parsed.GetRequiredValue(prefix)), WithAuthors = true, WithLargeValues = false };

                var (oldest, reachesBack) = (Revision.None, false);
                void OnTruncated(Revision retained) => oldest = retained > oldest ? retained : oldest;

                // The watch needs only this node's log, also while the hub is unreachable. But it takes the right to read the values.
                var entries = run.IsOfPrincipal || asked is null
                    ? AuditPages.ReadAsync(run.Client, asked?.Name.Value, options.Prefix, first, from, OnTruncated, run.Cancellation)
                    : (await OpenAsync(run, asked, options, OnTruncated)).Select(EntryOf);
                await foreach (var changed in entries)
                {
                    reachesBack |= changed.CommittedAt < from;
                    if (changed.Revision >= first && changed.CommittedAt >= from && !(changed.Revision > last || changed.CommittedAt > end)
                        && IsBy(changed.Principal, parsed.GetValue(principal)))
                    {
                        Write(run, changed, withKeyspace: asked is null);
                    }
                }

                if (first < oldest && !reachesBack)
                {
                    run.Warn($"changes before revision {oldest} are no longer retained, so they are not listed. "
                        + "If the audit trail is turned on, the logs of the nodes have them (docs/monitoring.md).");
                }

                return ExitCodes.Ok;
            });
    }

    /// <summary>The first revision and the earliest time to print.</summary>
    private static async Task<(Revision, DateTimeOffset)> FindStartAsync(string? since, IKeyspace? keyspace, CancellationToken cancellation)
    {
        Revision? revision = null;
        if (since is null || !Moment.TryParse(since, TimeProvider.System.GetUtcNow(), out revision, out var time) || revision is not null)
        {
            return (revision ?? Revision.None, DateTimeOffset.MinValue);
        }

        try
        {
            // Throws if the hub's time cannot be compared with this one.
            return keyspace is null ? (Revision.None, time) : ((await keyspace.History.FindRevisionAsync(time, cancellation)).Next, DateTimeOffset.MinValue);
        }
        catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.TooOld or QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.Unavailable
            or QuicksilverErrorCode.KeyspaceNotFound)
        {
            // The watch prints what this node has and the caller may read, or fails with its own reason.
            return (Revision.None, time);
        }
    }

    /// <summary>For a staged keyspace, the changes of its writers before staging and since, without the hub's copies.</summary>
    private static async Task<IAsyncEnumerable<WatchEvent.Changed>> OpenAsync(
        Invocation run, IKeyspace asked, WatchOptions options, Action<Revision> onTruncated)
    {
        if (await StagedPast.FindAsync(run.Client, asked.Name.Value, run.Cancellation) is not { } staged)
        {
            return ReadAsync(asked, options, onTruncated, run.Cancellation);
        }

        try
        {
            await staged.Next.WatchAsync(options, run.Cancellation).AnyAsync(run.Cancellation);
            await staged.Stable.WatchAsync(options, run.Cancellation).AnyAsync(run.Cancellation);
        }
        catch (QuicksilverException e) when (StagedPast.IsOutOfReach(e))
        {
            run.Warn($"Keyspace '{staged.Name}' is staged, and these are the changes of only one of its copies. {e.Message}");
            return ReadAsync(asked, options, onTruncated, run.Cancellation);
        }

        var before = ReadAsync(staged.Stable, options, onTruncated, run.Cancellation).TakeWhile(changed => changed.Revision < staged.Since);
        var since = ReadAsync(staged.Next, options, onTruncated, run.Cancellation);
        return before.Concat(since.SkipWhile((changed, stop) => staged.WasFillingAsync(changed.Revision, stop)));
    }

    /// <summary>All changes that are retained, up to now.</summary>
    private static async IAsyncEnumerable<WatchEvent.Changed> ReadAsync(
        IKeyspace keyspace, WatchOptions options, Action<Revision> onTruncated,
        [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancellation)
    {
        WatchCursor? end = null;
        var from = options;
        while (true)
        {
            var isRestarted = false;
            await foreach (var told in keyspace.WatchAsync(from, cancellation))
            {
                if (end is null)
                {
                    // Where a new watch begins is where this one ends. Back to the first revision, or the oldest that the node names.
                    end = told.Cursor;
                    from = options with { From = told.Cursor with { Position = told.Cursor.Position with { Revision = Revision.None } } };
                    isRestarted = true;
                }
                else if (told is WatchEvent.TooOld old)
                {
                    onTruncated(old.Oldest);
                    from = options with { From = told.Cursor with { Position = told.Cursor.Position with { Revision = new(old.Oldest.Value - 1) } } };
                    isRestarted = true;
                }
                else if (told is WatchEvent.Changed changed && changed.Revision <= end.Value.Position.Revision)
                {
                    yield return changed;
                }

                if (isRestarted || told.Cursor.Position.Revision >= end.Value.Position.Revision)
                {
                    break;
                }
            }

            if (!isRestarted)
            {
                yield break;
            }
        }
    }

    private static AuditEntry EntryOf(WatchEvent.Changed changed)
    {
        var at = changed.CommittedAt ?? throw new QuicksilverException(
            QuicksilverErrorCode.InvalidRequest, "You may not see who changed these keys: that takes --audit, or --write for all of them.");
        var changes = changed.Changes.Select(change => change switch
        {
            Change.Put put => new AuditedChange(ChangeKind.Put, put.Key),
            Change.Deleted deleted => new(ChangeKind.Deleted, deleted.Key),
            Change.PrefixDeleted deleted => new(ChangeKind.PrefixDeleted, deleted.Prefix),
            _ => throw new InvalidOperationException($"A change of type {change.GetType()} is unknown."),
        }).ToList();
        return new(changed.Revision, at, changed.Principal, null, changes, changes.Count) { OverriddenGuards = changed.OverriddenGuards };
    }

    private static void Write(Invocation run, AuditEntry changed, bool withKeyspace)
    {
        var at = changed.CommittedAt;
        foreach (var (kind, key) in changed.Changes)
        {
            var what = JsonNamingPolicy.CamelCase.ConvertName($"{kind}");
            if (run.Json)
            {
                run.WriteJson(json =>
                {
                    json.WriteString("at", at);
                    json.WriteNumber("revision", changed.Revision.Value);
                    if (changed.Principal is { } principal)
                    {
                        json.WriteString("principal", principal);
                    }

                    if (changed.OverriddenGuards is { } guards)
                    {
                        json.WriteString("overriddenGuards", guards);
                    }

                    if (withKeyspace)
                    {
                        json.WriteString("keyspace", changed.Keyspace);
                    }

                    json.WriteString("event", what);
                    RowJson.WriteBytes(json, kind == ChangeKind.PrefixDeleted ? "prefix" : "key", key.Span);
                });
            }
            else
            {
                string[] place = withKeyspace ? [changed.Keyspace ?? "-"] : [];
                string[] overridden = changed.OverriddenGuards is { } guards ? [$"overrode {guards}"] : [];
                run.WriteRow([$"{at:u}", $"{changed.Revision}", Author.Shown(changed.Principal ?? "-"), .. place, what, $"{key}", .. overridden]);
            }
        }
    }

    private static bool IsBy(string? writer, string? wanted) =>
        wanted is null || (writer is not null && Author.Matches(Encoding.UTF8.GetBytes(writer), Encoding.UTF8.GetBytes(wanted)));
}
