using System.Runtime.CompilerServices;

namespace Quicksilver.Core;

/// <summary>
/// Finds the properties that no row of a table fills. It keeps nothing for each row: a property counts as unfilled once
/// as many rows in succession have lacked it as the table has, and the last row that filled it is gone. So it also
/// notices a column that a later import renames. For one thread at a time.
/// </summary>
internal sealed class PropertyCensus
{
    private readonly Dictionary<ObjectShape, PropertyTally> _tallies = [];
    private PropertyTally? _last;
    private (long Number, string Key) _row = (0, "");

    /// <param name="key">The instance that the table keeps for this put.</param>
    public void BeginRow(string key) => _row = (_row.Number + 1, key);

    /// <summary>Returns the tally that gets the names of one stored object.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public PropertyTally Visit(ObjectShape shape)
    {
        if (_last?.Shape != shape && !_tallies.TryGetValue(shape, out _last))
        {
            _tallies[shape] = _last = new(shape);
        }

        _last.BeginObject(_row);
        return _last;
    }

    /// <summary>Adds the census of rows that were read on another thread, and that follow the rows of this one.</summary>
    public void Append(PropertyCensus later)
    {
        foreach (var (shape, tally) in later._tallies)
        {
            if (!_tallies.TryGetValue(shape, out var own))
            {
                _tallies[shape] = own = new(shape);
            }

            own.Append(tally, _row.Number);
        }

        _row = (_row.Number + later._row.Number, later._row.Key);
    }

    /// <summary>Names a needed property that none of so many rows has filled; null if there is none.</summary>
    public string? FindNeverFilled(int rows) => _tallies.Values.Select(tally => tally.FindNeverFilled(rows)).FirstOrDefault(name => name is not null);

    /// <summary>Reports each finding once, in sentences that quote no value.</summary>
    /// <param name="rows">How many rows the table has.</param>
    /// <param name="isCurrent">True if the table still has the put of that instance of a key.</param>
    public void Report(int rows, Func<string, bool> isCurrent, Action<string> report)
    {
        foreach (var tally in _tallies.Values)
        {
            tally.Report(_row.Number - rows, isCurrent, report);
        }
    }
}
