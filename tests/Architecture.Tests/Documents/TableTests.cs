using System.Globalization;
using System.Reflection;
using Quicksilver.Client;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests.Documents;

/// <summary>
/// Goal: the manual has every option and error of the packages, with its default. Method: the tables of all documents whose first columns are
/// <c>option | default</c> or <c>`Code` | `IsTransient`</c>, compared with the public properties of a fresh object and with the members of the enum. An
/// option may be in any such table of any page, but only once.
/// </summary>
public sealed class TableTests
{
    /// <summary>What a list that nothing was added to means.</summary>
    private static readonly Dictionary<string, string> EmptyLists = new()
    {
        ["Gateways"] = QuicksilverClientOptions.DefaultGateway,
        ["Prefixes"] = "all",
        ["Upstreams"] = "required",
        ["Keyspaces"] = "all",
    };

    private static readonly (string Prefix, object Options)[] OfCalls =
        [("ReadOptions.", new ReadOptions()), ("WriteOptions.", new WriteOptions()), ("ScanOptions.", new ScanOptions()), ("WatchOptions.", new WatchOptions())];

    private static readonly Dictionary<string, string>[] Groups =
        [DefaultsOf([("", new QuicksilverClientOptions())]), DefaultsOf(OfCalls), DefaultsOf([("", new QuicksilverReplicaOptions())]),
            DefaultsOf([("", new Configuration.QuicksilverConfigurationOptions())])];

    [Fact]
    public void Every_option_of_the_client_is_in_a_table_with_its_default() => Compare(Groups[0]);

    [Fact]
    public void Every_option_of_a_call_is_in_a_table_with_its_default() => Compare(Groups[1]);

    [Fact]
    public void Every_option_of_a_replica_is_in_a_table_with_its_default() => Compare(Groups[2]);

    [Fact]
    public void Every_option_of_live_configuration_is_in_a_table_with_its_default() => Compare(Groups[3]);

    [Fact]
    public void Every_error_code_is_in_a_table_which_says_whether_it_is_transient()
    {
        var said = Document.TablesWith("`Code`", "`IsTransient`").SelectMany(table => table.Rows).SelectMany(row => NamesIn(row[0]).Select(name => (name, row[1]))).Order();
        var actual = Enum.GetValues<QuicksilverErrorCode>().Select(code => ($"{code}", new QuicksilverException(code, "").IsTransient ? "yes" : "no")).Order();
        Assert.Equal(actual, said);
    }

    private static Dictionary<string, string> DefaultsOf((string Prefix, object Options)[] all) =>
        all.SelectMany(one => one.Options.GetType().GetProperties(BindingFlags.Instance | BindingFlags.Public)
            .Select(property => (Name: one.Prefix + property.Name, Default: Text(property.Name, property.GetValue(one.Options))))).ToDictionary(option => option.Name, option => option.Default);

    /// <summary>Tables of options of the client and of a replica look alike: a table belongs to the group that most of its names are of.</summary>
    private static Dictionary<string, string>? GroupOf(DocumentTable table)
    {
        var names = table.Rows.SelectMany(row => NamesIn(row[0])).ToList();
        var best = Groups.MaxBy(group => names.Count(group.ContainsKey))!;
        return names.Exists(best.ContainsKey) ? best : null;
    }

    private static void Compare(Dictionary<string, string> actual)
    {
        var rows =
            from table in Document.TablesWith("option", "default")
            where GroupOf(table) == actual
            from row in table.Rows
            select (table.Place, Name: Assert.Single(NamesIn(row[0])), Default: row[1].Replace("`", "", StringComparison.Ordinal));
        var said = rows.ToList();
        Assert.NotEmpty(actual);
        List<string> problems =
        [
            .. actual.Keys.Except(said.Select(row => row.Name)).Select(name => $"No table 'option | default' has a row for {name}, whose default is {actual[name]}"),
            .. said.GroupBy(row => row.Name).Where(rows => rows.Count() > 1).Select(rows => $"{rows.Key} is in {string.Join(" and in ", rows.Select(row => row.Place))}"),
            .. said.Where(row => !actual.ContainsKey(row.Name)).Select(row => $"{row.Place} has a row for {row.Name}, which does not exist"),
            .. said.Where(row => actual.TryGetValue(row.Name, out var value) && !Says(row.Default, value))
                .Select(row => $"{row.Place} says that the default of {row.Name} is '{row.Default}'; it is {actual[row.Name]}"),
        ];
        Assert.True(problems.Count == 0, string.Join('\n', problems));
    }

    private static IEnumerable<string> NamesIn(string cell) => cell.Split('`').Where((_, i) => i % 2 == 1);

    /// <summary>A cell is the default, and may say more behind a comma, a colon or a parenthesis.</summary>
    private static bool Says(string cell, string value) =>
        cell == value || new[] { ", ", ": ", " (" }.Any(mark => cell.StartsWith(value + mark, StringComparison.Ordinal));

    private static string Text(string option, object? value) => value switch
    {
        null => "none",
        "" => "required",
        IList<string> { Count: 0 } => EmptyLists[option],
        ReadOnlyMemory<byte> { IsEmpty: true } => "empty",
        ReadOptions read when read == ReadOptions.Session => "ReadOptions.Session",
        bool flag => flag ? "true" : "false",
        int number => number.ToString("N0", CultureInfo.InvariantCulture),
        long bytes when bytes % (1L << 30) == 0 => $"{bytes >> 30} GiB",
        long bytes when bytes % (1L << 20) == 0 => $"{bytes >> 20} MiB",
        TimeSpan time when time == TimeSpan.FromDays(1) => "1 day",
        TimeSpan time when time.TotalSeconds >= 1 => $"{time.TotalSeconds.ToString(CultureInfo.InvariantCulture)} s",
        TimeSpan time => $"{time.TotalMilliseconds.ToString(CultureInfo.InvariantCulture)} ms",
        Enum member => $"{member}",
        Model.Key[] { Length: 0 } => "empty",
        _ => throw new NotSupportedException($"{option} is {value}: say here how its table writes that."),
    };
}
