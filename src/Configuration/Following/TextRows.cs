using System.Text;
using System.Text.Unicode;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

/// <summary>The rows of settings or flags as text. A key that is not UTF-8 cannot name a setting, and is skipped.</summary>
internal sealed class TextRows(FollowedState state) : IFollowedRows
{
    private readonly RowSet _rows = new();
    private bool _isChanged = true;

    public Action Prepare(RowBlock page) => () => Apply(page, endsRevision: true);

    public void Apply(RowBlock changes, bool endsRevision)
    {
        for (var reader = changes.Read(); reader.Next();)
        {
            _isChanged = true;
            var key = Utf8.IsValid(reader.Key) ? Encoding.UTF8.GetString(reader.Key) : null;
            if (reader.State == RowState.PrefixDeleted)
            {
                _rows.RemovePrefix(reader.Key);
            }
            else if (key is not null && reader.State == RowState.Found)
            {
                _rows.Put(new(key, TextFile.TextOf(reader.Row.Value.ToArray()), reader.Row.Revision.Value));
            }
            else if (key is not null)
            {
                _rows.Remove(key);
            }
        }
    }

    public void Reserve(long bytes)
    {
        // Settings and flags have no limit of their own.
    }

    public ValueTask PublishAsync(Publication publication, CancellationToken stop)
    {
        var cursor = publication.Cursor;
        if (_isChanged && !stop.IsCancellationRequested)
        {
            _isChanged = false;
            state.Publish(cursor, new(cursor.ToString(), cursor.Position.Revision.Value, _rows.Snapshot()));
        }
        else if (!_isChanged)
        {
            state.Advance(cursor);
        }

        return default;
    }

    public void Dispose()
    {
        // The rows hold only memory.
    }
}
