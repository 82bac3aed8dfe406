using System.Text;
using Quicksilver.Cli.Import;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: every separator that <c>--separator</c> takes gives the same rows. Method: one table is written with each ASCII character,
/// and with characters of two and three bytes.
/// </summary>
public sealed class TextRowsTests
{
    [Fact]
    public async Task Each_separator_gives_the_same_cells_and_lines()
    {
        var separators = Enumerable.Range(1, 127).Select(code => (char)code).Except("\"\r\n").Concat("§│");
        foreach (var separator in separators)
        {
            var text = $"é{separator}\"ü{separator}\r\nö\"\r\nä\"{separator}\"\"";
            using var rows = new TextRows(new MemoryStream(Encoding.UTF8.GetBytes(text)), $"{separator}");
            List<(long, string, string?, bool)> read = [];
            while (await rows.ReadAsync(TestContext.Current.CancellationToken) is { } row)
            {
                read.Add((row.Line, string.Join('¦', row.Cells), row.Problem, row.HasLineEnd));
            }

            Assert.Equal([(1, $"é¦ü{separator}\r\nö", null, true), (3, "ä\"¦", null, false)], read);
        }
    }
}
