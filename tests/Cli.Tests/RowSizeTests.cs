using System.Text;
using System.Text.Json;
using Quicksilver.Cli.Import;
using Quicksilver.Core;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: no format takes memory for a row before it has checked its size. Method: each format reads a row that never ends, and must
/// refuse it before the input reaches a limit.
/// </summary>
public sealed class RowSizeTests
{
    [Theory]
    [InlineData("list", false, "a\n", "\0", 1, "line 2 is filled with zero bytes")]
    [InlineData("list", false, "a\n", "b", 17, "line 2 has more than 16777216 bytes")]
    [InlineData("csv", false, "key,value\n", "a,1,", 5, "line 2 has more than 100000 cells")]
    [InlineData("csv", false, "key,value\na,\"", "b,1\n", 17, "line 2 has more than 16777216 bytes")]
    [InlineData("csv", false, "key,", "name", 9, "too much for a header")]
    [InlineData("json", true, "[{\"key\":\"", "a", 17, "more than 16777216 bytes")]
    [InlineData("json", false, "{", "\"value\":\"\",", 1, "repeats its fields")]
    [InlineData("env", false, "A=", "a", 17, "longer than 16 MiB")]
    public async Task A_row_without_an_end_is_refused_at_its_limit(
        string format, bool isTable, string start, string repeated, int maxMebibytes, string message)
    {
        await using var input = new Endless(Encoding.UTF8.GetBytes(start), Encoding.UTF8.GetBytes(repeated), maxMebibytes << 20);
        var context = new ImportContext { Columns = new() { IsGiven = isTable } };
        var stop = TestContext.Current.CancellationToken;
        var records = RecordReader.ReadAsync(input, Enum.Parse<ImportFormat>(format, ignoreCase: true), context, stop);
        var error = await Record.ExceptionAsync(async () => await records.CountAsync(stop));
        Assert.Contains(message, error?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_value_of_tiny_tokens_is_refused_before_it_is_parsed()
    {
        var value = JsonSerializer.SerializeToUtf8Bytes(new int[8_000_000]);
        Assert.Throws<FormatException>(() => JsonValues.Parse(value));
    }

    private sealed class Endless(byte[] start, byte[] repeated, int maxBytes) : ForwardStream
    {
        private int _at;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            foreach (ref var next in buffer.Span)
            {
                next = _at < start.Length ? start[_at] : repeated[(_at - start.Length) % repeated.Length];
                _at++;
            }

            return _at <= maxBytes ? new(buffer.Length) : throw new IOException("The reader has taken too much.");
        }
    }
}
