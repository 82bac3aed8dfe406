using Quicksilver.Client;
using Quicksilver.Model;
using static Quicksilver.Core.Tests.TestRows;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: an application cannot tell that pages are parsed on several threads. Method: the same pages are loaded through a
/// <see cref="PageParser"/> ahead and one by one, and the functions of the options record their calls.
/// </summary>
public sealed class ParsingAheadTests
{
    [Theory]
    [InlineData("""{"origin":"#","port":#}""", """{"origin":"#"}""", null, null)]
    [InlineData("""{"origin":"#","port":#}""", "broken", null, null)]
    [InlineData("""{"origin":"#","prot":#}""", """{"origin":"#"}""", null, "No row fills Tenant.Port")]
    [InlineData("""{"origin":"#","port":#}""", """{"origin":"#","prot":#}""", null, "Some rows do not fill Tenant.Port")]
    [InlineData("""{"port":#}""", """{"port":#}""", "has the property Tenant.Origin", "No row fills Tenant.Origin")]
    [InlineData("broken", "[#]", "values can be read as Tenant", null)]
    public async Task Pages_parsed_ahead_give_the_same_state_and_findings(string usual, string other, string? mismatch, string? finding)
    {
        var random = new Random(1);
        var values = Enumerable.Range(0, 500).Select(i => (random.Next(4) == 0 ? other : usual).Replace("#", $"{i}", StringComparison.Ordinal));
        var pages = PagesOf(values.Select((value, i) => Put($"{i:D3}", value)), 7);

        var (ahead, oneByOne) = (await LoadAsync(parsesAhead: true), await LoadAsync(parsesAhead: false));

        Assert.Equal(oneByOne, ahead);
        Assert.Equal((mismatch is null, finding is null), (ahead.Mismatch is null, ahead.Findings is ""));
        Assert.Contains(mismatch ?? "", ahead.Mismatch ?? "", StringComparison.Ordinal);
        Assert.Contains(finding ?? "", ahead.Findings, StringComparison.Ordinal);

        async Task<(string Rows, string Invalid, long Bytes, string? Mismatch, string Findings)> LoadAsync(bool parsesAhead)
        {
            var parser = new TableParser<Tenant>(new());
            var rows = NewRows(parser, parsesAhead: parsesAhead);
            var loader = new PageParser(new Loaded(rows.Prepare), complete: null, TestContext.Current.CancellationToken);
            foreach (var page in pages)
            {
                await loader.AddAsync(PageCompression.Compress(page.Bytes.Span), page.Bytes.Length);
            }

            await loader.CompleteAsync();
            var (state, findings) = (rows.StateAt(default), "");
            parser.Census.Report(state.Count, state.ContainsKey, found => findings += found);
            return (string.Concat(state), string.Concat(state.InvalidKeys.OrderBy(row => row.Key)), rows.Bytes, rows.Mismatch, findings);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_functions_of_the_options_get_the_key_and_run_only_in_the_ordered_step(bool hasParse)
    {
        List<string> calls = [];
        T Note<T>(string call, T result)
        {
            calls.Add(call);
            return result;
        }

        var rows = NewRows<string>(new(new()
        {
            ParseWithKey = hasParse ? (key, entry) => Note($"parse {key}", entry.Text) : null,
            ValidateWithKey = (key, value) => Note($"validate {key}={value}", key != "b"),
        }));

        // Only this part of a load runs on several threads.
        var steps = Array.ConvertAll(PagesOf([Put("a", "1"), Put("b", "2")], 1), rows.Prepare);
        Assert.Empty(calls);
        Array.ForEach(steps, step => step());
        rows.Apply([Put("ä", "3")]);

        string[] all = ["parse a", "validate a=1", "parse b", "validate b=2", "parse ä", "validate ä=3"];
        Assert.Equal(all.Where(call => hasParse || call[0] == 'v'), calls);
        Assert.Equal((Key)"b", Assert.Single(rows.StateAt(default).InvalidKeys).Key);
    }

    private sealed record Tenant(string Origin, int Port = 80);

    private sealed class Loaded(Func<RowBlock, Action> prepare) : IFollowedRows
    {
        public Action Prepare(RowBlock page) => prepare(page);

        public void Apply(RowBlock changes, bool endsRevision) => throw new NotSupportedException();

        public void Reserve(long bytes) => throw new NotSupportedException();

        public ValueTask PublishAsync(Publication publication, CancellationToken stop) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
