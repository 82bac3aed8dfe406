using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

/// <summary>Keeps the rows that a follower delivers in a dictionary, and records each state that it is told to publish.</summary>
internal sealed class SimulatedReader : IReader
{
    public List<(Publication Publication, string Rows)> Published { get; } = [];

    /// <summary>The exceptions that neither a node nor the full heap has caused.</summary>
    public List<Exception> Faults { get; } = [];

    /// <summary>True if rows throw <see cref="OutOfMemoryException"/> in the middle of their work.</summary>
    public bool IsFull { get; set; }

    public static string Show(IEnumerable<KeyValuePair<Key, Entry>> rows) =>
        string.Join(' ', rows.OrderBy(row => row.Key).Select(row => $"{row.Key}={row.Value.Text}"));

    public IFollowedRows NewRows(WatchCursor head) => RowsOf([]);

    public IFollowedRows RowsOf(IEnumerable<KeyValuePair<Key, Entry>> rows) => new Rows(this, new(rows));

    public void OnAnswered(in AnswerContext context)
    {
    }

    public void OnProblem(string? problem)
    {
    }

    public string? OnFailed(Exception error)
    {
        Faults.AddRange(error is QuicksilverException or InsufficientMemoryException ? [] : [error]);
        return null;
    }

    private sealed class Rows(SimulatedReader reader, Dictionary<Key, Entry> rows) : IFollowedRows
    {
        private bool _isUseless;
        private bool _isWithinRevision;

        /// <summary>Only the last page fails, because the threads of the parser decide between which requests the others are added.</summary>
        public Action Prepare(RowBlock page) => () => Add(page, mayFail: page.Count < SimulatedNode.PageRows);

        public void Apply(RowBlock changes, bool endsRevision)
        {
            Add(changes, mayFail: true);
            _isWithinRevision = !endsRevision;
        }

        public void Reserve(long bytes) => ThrowIfFull();

        public ValueTask PublishAsync(Publication publication, CancellationToken stop)
        {
            Assert.False(_isUseless || _isWithinRevision, "The follower publishes rows that have failed, or half a transaction.");
            ThrowIfFull();
            reader.Published.Add((publication, Show(rows)));
            return default;
        }

        public void Dispose() => _isUseless = true;

        private void Add(RowBlock block, bool mayFail)
        {
            for (var row = block.Read(); row.Next();)
            {
                var key = Key.From(row.Key);
                Change change = row.State switch
                {
                    RowState.Found => new Change.Put(key, TableParser<Entry>.EntryOf(row.Row, default)),
                    RowState.PrefixDeleted => new Change.PrefixDeleted(key),
                    _ => new Change.Deleted(key),
                };
                new[] { change }.ApplyTo(rows);
                if (mayFail)
                {
                    ThrowIfFull();
                }
            }
        }

        private void ThrowIfFull()
        {
            if (reader.IsFull)
            {
                _isUseless = true;
                throw new InsufficientMemoryException();
            }
        }
    }
}
