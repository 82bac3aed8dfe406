using System.Text;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: tables and lists as people save them are read as meant, or refused with their line. Method: qs against a node.</summary>
public sealed class TableImportTests(LiveNode node) : KeyspaceStory(node)
{
    private const string Clean = "key,value\n007,\"a,b;\"\"c\"\"\"\nmünchen,=A1\n";

    public static MatrixTheoryData<string, string> Saved => new([",", ";", "\t", "|"], ["\n", "\r\n", "\r"]);

    [Theory]
    [MemberData(nameof(Saved))]
    public async Task A_saved_sheet_gives_the_rows_of_the_clean_file(string separator, string lineEnd)
    {
        var file = Write("rows.csv", Clean);
        await QsAsync("import KS ~/rows.csv");
        Assert.Equal("007=a,b;\"c\" münchen==A1", await KeysAsync());

        const string Sheet = "sep=^\nRedirects^^\n^^\n\"Value\"^KEY^\n\"a,b;\"\"c\"\"\"^007^\n\n^^\nValue^KEY^\n=A1^münchen^";
        var text = Sheet.Replace("^", separator, StringComparison.Ordinal).ReplaceLineEndings(lineEnd);
        foreach (var encoding in new[] { Encoding.UTF8, new UTF8Encoding(false), Encoding.Unicode, Encoding.Latin1 })
        {
            await File.WriteAllTextAsync(file, text, encoding, Stop);
            var run = await QsAsync("import KS ~/rows.csv --delete-missing --yes --encoding windows-1252");
            Assert.Equal(("Nothing was changed. 2 records were already up to date.\n", ""), (run.Output, run.Errors));
        }
    }

    [Theory]
    [InlineData("from,to,note\n/a,/b,x", "--key-column from --value-column to", "/a=/b")]
    [InlineData("id,value,n\na,1,2", "--key-column ID --keep-key-column", """a={"id":"a","value":"1","n":"2"}""")]
    [InlineData("key,m,n\na,1,2", "--keep-key-column --value-column n", """a={"key":"a","n":"2"}""")]
    [InlineData("key,n,on\na,01,TRUE", "--json-column on", """a={"n":"01","on":true}""")]
    [InlineData("key,value,n,m\na,<ü>,,x", "--value-column value --value-column n --json-column n", """a={"value":"<ü>","n":null}""")]
    [InlineData("1;a.example\n2;b.example", "--columns value,key", "a.example=1 b.example=2")]
    [InlineData("a;1,5", "--columns key,value --separator ;", "a=1,5")]
    [InlineData("# key,value pairs\nkey,value\na,1", "--format csv", "a=1")]
    [InlineData("key, value\na, \"b, c\"", "--format csv", "a=b, c")]
    [InlineData("key\tvalue\na\t{\"b\":1}\nc\t5\" disk \nd\t\"x\ny\"", "--format csv", "a={\"b\":1} c=5\" disk  d=x\ny")]
    [InlineData("# Updated today\n# id,url\n1,a\n# The end", "--key-column url", """a={"id":"1"}""")]
    [InlineData("key,to,status\na,1\nb,2,301", "--value-column to", "a=1 b=2")]
    [InlineData("key\na\n\nkey", "--format csv", "a= key=")]
    [InlineData("# title\r\n a \r\n\r\n; x\r\n// y\r\nb#c ; note\r\n!d\r\n[::1]", "--format list", "!d= [::1]= a= b#c=")]
    [InlineData("key,value\r\n---,-----\r\na,1\r\n---,---\r\n\r\n(2 rows affected)\r\n", "--format csv", "---=--- a=1")]
    [InlineData("id   ,to    \n-----,------\n    1,a b   \n\n(1 row affected)\n", "--key-column id --value-column to", "1=a b")]
    [InlineData("ip\n--\na\n\n(1 row(s) affected)\n\nCompletion time: 2026-12-01T10:00:00.12+01:00\n", "--key-column ip", "a=")]
    [InlineData("key,value\n---,-----\na,1\nkey,value\n---,-----\nb,2", "--columns key,value", "a=1 b=2")]
    [InlineData(" key | value \n-----+-------\n a   |     1\n(1 row)\n\n", "--format csv", "a=1")]
    [InlineData("key\n---\na  \nbc \n", "--format csv", "a= bc=")]
    [InlineData(" key \n-----\n a\n b\n(2 rows)\n\n", "--format csv", "a= b=")]
    [InlineData("key,value\n-,-\n(2 rows),1", "--format csv", "(2 rows)=1 -=-")]
    [InlineData("a\nb\n\n(2 rows affected)\n", "--format list", "a= b=")]
    public async Task Options_choose_the_key_and_the_value(string text, string options, string expected)
    {
        Write("rows", text);
        Assert.Equal("", (await QsAsync($"import KS ~/rows {options}")).Errors);
        Assert.Equal(expected, await KeysAsync());
    }

    [Theory]
    [InlineData("key,value\na,\"1\n1\"\n\na,2", "csv", "line 5 cannot be imported: its key 'a' has another value on line 2")]
    [InlineData("key,value\na,1,2", "csv", "line 2 cannot be imported: it has more cells")]
    [InlineData("key,value\na,1\nb", "csv", "line 3 cannot be imported: it has fewer cells")]
    [InlineData("key,value\n,1", "csv", "line 2 cannot be imported: its key is empty")]
    [InlineData("key,value\na,\"1\nb,2\n", "csv", "line 2 cannot be imported: a cell starts with a quote")]
    [InlineData("key,value\na,\"1\"\"", "csv", "line 2 cannot be imported: a cell starts with a quote")]
    [InlineData("key,value\na,1\nb,ü", "csv", "Line 3 is not valid UTF-8")]
    [InlineData("key,n\na,\"1,5\"", "csv --json-column n", "line 2 cannot be imported: its column 'n' is not JSON")]
    [InlineData("a,1\nkey,value\nz,2", "csv", "line 1 looks like a row")]
    [InlineData("from;to\n/a;/b", "csv", "Line 1 has 'from', 'to'")]
    [InlineData("key,n,N\na,1,2", "csv", "more than once")]
    [InlineData("key,value\n", "csv", "no records")]
    [InlineData("a;1,5\nb;2,5", "csv --columns key,value", "--separator")]
    [InlineData("key,value\na,1\n\"#1 seller,x\nb,2\n", "csv", "line 3 cannot be imported")]
    [InlineData("key,value\na,1\n\"", "csv", "line 3 cannot be imported")]
    [InlineData("a,1,\nkey,value,note\nz,3,", "csv", "line 1 looks like a row")]
    [InlineData("key\tvalue\na\t\"\nb\t2\nc\t\"\n", "csv", "line 2 cannot be imported: a quoted cell has tabs")]
    [InlineData("key,to,status\na,1,301\nb,/cut", "csv --value-column to", "line 3 cannot be imported: it has fewer cells")]
    [InlineData("key;p\na;1.299\nb;4,50", "csv", "--decimal-comma p")]
    [InlineData("key|value\na|\"Heroes\"\n(1 row)\n", "csv", "--quoting none")]
    [InlineData("Too Many Requests", "list", "looks like a message")]
    [InlineData("a\n<html>", "list", "line 2 cannot be imported")]
    [InlineData("", "csv", "empty")]
    [InlineData("# nothing\n", "list", "no records")]
    [InlineData("<!DOCTYPE html>\n<html>", "list", "line 1 starts as HTML")]
    [InlineData("a\n0.0.0.0 b", "list", "line 2 cannot be imported: it has an address")]
    [InlineData("ip\n--\na", "list", "line 2 cannot be imported: it underlines a header")]
    [InlineData("id,to\n--,--\na,1", "csv --columns key,value", "line 2 cannot be imported: it underlines a header")]
    [InlineData("key,value\n---,-----\n\n(0 rows affected)\n", "csv", "no records")]
    public async Task A_doubtful_file_is_explained_and_deletes_nothing(string text, string format, string message)
    {
        await Node.Client.Keyspace(Name).PutAsync("old", "1", cancellation: Stop);
        await File.WriteAllTextAsync(Write("rows", ""), text, Encoding.Latin1, Stop);
        var run = await QsAsync($"import KS ~/rows --delete-missing --yes --format {format}", ExitCodes.Error);
        Assert.Contains(message, run.Errors, StringComparison.Ordinal);
        Assert.Contains("old=1", await KeysAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Forbidden", "--format list", ExitCodes.Error)]
    [InlineData("Sorry, try again later", "--columns key,value", ExitCodes.Error)]
    [InlineData("/a", "--format list --into t9", ExitCodes.Usage)]
    [InlineData("t9/a", "--format list --prefix t9", ExitCodes.Usage)]
    [InlineData("t9/a", "--format list --max-delete 0", ExitCodes.Guarded)]
    [InlineData("t9/a", "--format list --max-delete 1 --max-delete 49.9% --override-guard", ExitCodes.Guarded)]
    [InlineData("t9/a", "--format list --max-delete 0,5%", ExitCodes.Usage)]
    public async Task An_error_page_an_open_prefix_or_an_exceeded_limit_replaces_nothing(string text, string options, int code)
    {
        Write("rows", "t9/a\nt99/a");
        await QsAsync("import KS ~/rows --format list");
        Write("rows", text);

        await QsAsync($"import KS ~/rows --delete-missing --yes {options}", code);
        Assert.Equal("t9/a= t99/a=", await KeysAsync());
    }

    [Theory]
    [InlineData("key,value\na,1\na,1", "csv", "line 3: it repeats")]
    [InlineData("key,value\na ,1", "csv", "line 2: its key starts or ends with a space")]
    [InlineData(",key,value\n0,a,1", "csv", "have no name, and are not stored: 1")]
    [InlineData("a\nb,1", "list", "line 2: the whole line is one key")]
    public async Task A_possible_mistake_gets_a_warning(string text, string format, string message)
    {
        Write("rows", text);
        Assert.Contains(message, (await QsAsync($"import KS ~/rows --format {format}")).Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "")]
    [InlineData(" --delete-missing --yes", ", in one transaction")]
    [InlineData(" --delete-missing --yes --batch 99", ", in several transactions")]
    public async Task A_second_night_writes_only_its_changes(string options, string said)
    {
        void Save(int night) => Write("rows.csv", "key,value\n" + string.Concat(Enumerable.Range(0, 20_000).Select(i => $"{i},{(i % 200 == 0 ? night : 1)}\n")));
        var revisions = Node.Client.Keyspace(Name).ScanKeysAsync(cancellation: Stop).Select(row => row.Revision.Value);
        Save(1);
        await QsAsync("import KS ~/rows.csv");
        var last = await revisions.MaxAsync(cancellationToken: Stop);

        Save(2);
        Assert.Equal(100, (await QsAsync($"import KS ~/rows.csv --dry-run{options}")).Output.Count(letter => letter == '\n'));
        Assert.Equal(
            $"Imported 100 records (0 new, 100 changed){said}. 19,900 records were already up to date.\n",
            (await QsAsync($"import KS ~/rows.csv{options}")).Output);
        Assert.Equal(100, await revisions.CountAsync(revision => revision > last, Stop));
    }

    [Fact]
    public async Task A_staged_keyspace_refuses_an_import_even_if_its_ring_has_the_rows()
    {
        Write("rows.csv", Clean);
        await QsAsync("import KS ~/rows.csv");
        await StageAsync();
        await QsAsync("import KS ~/rows.csv", ExitCodes.Guarded);
        Write("rows.csv", "key,value\n007,1");
        await QsAsync("import KS.next ~/rows.csv --delete-missing --yes");
        Assert.Equal("007=1", await KeysAsync(".next"));
    }
}
