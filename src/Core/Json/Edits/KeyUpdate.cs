using System.Security.Cryptography;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Reads a key, and writes its new value if the key has not changed since. After a conflict it starts again.</summary>
internal static class KeyUpdate
{
    /// <summary>Returns the revision of the key, and whether this call has changed it.</summary>
    /// <param name="compute">Returns the new value, or null to write nothing.</param>
    public static async ValueTask<(Revision Revision, bool IsChanged)> RunAsync(
        IKeyspace keyspace, Key key, Func<Entry?, byte[]?> compute, WriteOptions? options, CancellationToken cancellation)
    {
        options ??= new();
        var time = (keyspace as IClientKeyspace)?.Client.Requests.Time ?? TimeProvider.System;
        if (options is { IfAbsent: true } or { IfRevision: not null } or { OperationId: not null })
        {
            throw new ArgumentException(
                "An update sets its own condition and operation ID. Leave out IfAbsent, IfRevision and OperationId, or use PutJsonAsync.",
                nameof(options));
        }

        for (var attempt = 0; attempt < KeyspaceJsonExtensions.MaxAttempts; attempt++)
        {
            // After a conflict the region may still have the old value, so the hub is asked.
            var entry = await ReadAsync(attempt == 0 ? ReadOptions.Session : ReadOptions.Linearizable).ConfigureAwait(false);
            var seen = entry?.Revision ?? Revision.None;
            if (compute(entry) is not { } value)
            {
                // Without a write, no condition would show that the function has judged an outdated value.
                if (attempt > 0 || (await ReadAsync(ReadOptions.Linearizable).ConfigureAwait(false))?.Revision == entry?.Revision)
                {
                    return (seen, false);
                }

                continue;
            }

            var write = options with
            {
                IfRevision = seen,
                IfHistory = entry?.History ?? default,
                Metadata = options.Metadata.IsEmpty && entry is not null ? entry.Metadata : options.Metadata,
                KeepsExpiry = options.TimeToLive is null && entry?.ExpiresAt is not null,
            };
            var result = await keyspace.PutAsync(key, value, write, cancellation).ConfigureAwait(false);
            if (result.Status != CommitStatus.ConditionFailed)
            {
                // Unchanged has the revision that it was compared with, which need not be the key's.
                return result.Status == CommitStatus.Unchanged && entry is not null ? (seen, false) : (result.Revision, true);
            }

            if (write.KeepsExpiry && result.Revision == seen)
            {
                // The key is due, and the hub is about to delete it.
                await Task.Delay(Backoff.Max / 2, time, cancellation).ConfigureAwait(false);
            }
            else
            {
                // Without random pauses, only one of many concurrent edits would succeed in each round.
                var pause = TimeSpan.FromMilliseconds(RandomNumberGenerator.GetInt32(1 << Math.Min(attempt + 2, 11)));
                await Task.Delay(pause, time, cancellation).ConfigureAwait(false);
            }
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.Overloaded,
            $"Other writers changed key '{key}' during each of {KeyspaceJsonExtensions.MaxAttempts} attempts to update it. "
            + "Nothing was changed. Retry after a moment.",
            WriteOutcome.NotCommitted);

        ValueTask<Entry?> ReadAsync(ReadOptions read) => keyspace.GetAsync(key, read with { Deadline = options.Deadline }, cancellation);
    }
}
