using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Cli;

/// <summary>
/// A table for people: a row is a line, always. On a terminal that is too narrow whole columns are left out, the least important first; where nobody
/// looks at a terminal all are there.
/// </summary>
/// <param name="columns">Names, and how soon each may be left out: the highest first, 0 never.</param>
internal sealed class TextTable(params (string Name, int Dispensable)[] columns)
{
    private const string Gap = "  ";

    private readonly List<string[]> _rows = [[.. columns.Select(column => column.Name)]];

    public void Add(params string[] cells)
    {
        if (cells.Length != columns.Length)
        {
            throw new ArgumentException($"{cells.Length} cells for {columns.Length} columns.", nameof(cells));
        }

        _rows.Add([.. cells.Select(Terminal.Line)]);
    }

    /// <param name="width">Columns of the terminal; null where there is none.</param>
    public string Render(int? width)
    {
        var widths = Enumerable.Range(0, columns.Length).Select(i => _rows.Max(row => row[i].Length)).ToArray();
        var shown = Enumerable.Range(0, columns.Length).ToList();
        while (shown.Sum(i => widths[i] + Gap.Length) - Gap.Length > width && shown.MaxBy(i => columns[i].Dispensable) is var least && columns[least].Dispensable > 0)
        {
            shown.Remove(least);
        }

        var text = new StringBuilder();
        foreach (var row in _rows)
        {
            text.Append(string.Join(Gap, shown.Select(i => row[i].PadRight(widths[i]))).TrimEnd()).Append('\n');
        }

        return text.ToString();
    }
}
