using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Says that the name of a watch or follower stands for another copy. Applications never get it.</summary>
/// <param name="To">That copy, at a position at which it is served and therefore complete.</param>
internal sealed record WatchMoved(WatchCursor Cursor, WatchCursor To) : WatchEvent(Cursor)
{
    /// <summary>False for nearly every answer.</summary>
    public static bool IsPossible(KeyspaceClient keyspace, WatchAnswer answer, KeyspaceId watched) => answer.Status switch
    {
        ReadStatus.Ok when answer.Context.Ring?.Name == keyspace.Name => answer.FindMove(keyspace.Name.Value, watched) is not null,

        // The answer names no ring, but a lookup of the client may have found another.
        ReadStatus.Ok => keyspace.Binding.Known?.Id != watched,
        ReadStatus.KeyspaceDeleted or ReadStatus.KeyspaceNotFound or ReadStatus.KeyspaceNotHeld => true,
        _ => false,
    };

    /// <summary>Null if the answer stands as it is. Throws for a cursor of an unrelated keyspace.</summary>
    /// <param name="isNamed">False if the cursor is the caller's, and it is not known yet that it belongs to the name.</param>
    public static async ValueTask<WatchMoved?> FindAsync(
        KeyspaceClient keyspace, QuicksilverClient client, WatchAnswer answer, WatchCursor cursor, bool isNamed,
        CancellationToken cancellation)
    {
        var name = keyspace.Name.Value;
        if (answer.FindMove(name, cursor.Keyspace) is { } ring)
        {
            keyspace.Binding.Follow(cursor.Keyspace, answer.Context);
            return new(cursor, cursor with { Keyspace = ring.Id, Position = answer.Context.Position });
        }

        var isGone = answer.Status != ReadStatus.Ok;
        var read = isGone ? ReadOptions.AtLeast(answer.Context.Position) : ReadOptions.Session;
        var found = await LookUpAsync(name).ConfigureAwait(false);
        keyspace.Binding.MoveTo(found);
        if (found?.Id == cursor.Keyspace)
        {
            return null;
        }

        if (found is not null && await IsCopyAsync(found).ConfigureAwait(false)
            && client.Session?.Position is { } seen && seen.History == cursor.Position.History)
        {
            return new(cursor, cursor with { Keyspace = found.Id, Position = seen.Covers(cursor.Position) ? seen : cursor.Position });
        }

        return isNamed || isGone ? null
            : found is null ? throw ReadErrorMapper.ToException(ReadStatus.KeyspaceNotFound, default, null, name)
            : throw new QuicksilverException(QuicksilverErrorCode.InvalidRequest, $"The cursor belongs to another keyspace than '{name}'.");

        ValueTask<KeyspaceInfo?> LookUpAsync(string other) =>
            Names.IsValid(other) ? client.Catalog.FindAsync(other, read, cancellation) : default;

        async Task<bool> IsCopyAsync(KeyspaceInfo served)
        {
            var stable = await LookUpAsync(RolloutNames.Stable(name)).ConfigureAwait(false);
            if (isNamed || answer.Status == ReadStatus.KeyspaceDeleted)
            {
                // Ids grow. So a ring is younger than its keyspace, and a keyspace that was created again is younger than the watched one.
                return served.Id.Value < cursor.Keyspace.Value
                    || (stable?.Id.Value <= cursor.Keyspace.Value && await IsRingAsync(served.Id).ConfigureAwait(false));
            }

            return stable is not null && (stable.Id == cursor.Keyspace || await IsRingAsync(cursor.Keyspace).ConfigureAwait(false));
        }

        async Task<bool> IsRingAsync(KeyspaceId id)
        {
            for (var number = 1; number <= RolloutNames.MaxRings; number++)
            {
                if ((await LookUpAsync(RolloutNames.Ring(name, number)).ConfigureAwait(false))?.Id == id)
                {
                    return true;
                }
            }

            return false;
        }
    }
}
