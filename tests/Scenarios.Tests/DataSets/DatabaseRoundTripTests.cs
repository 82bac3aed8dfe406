using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using CsCheck;
using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the rows of a database reach an application as equal records. Method: PostgreSQL and SQLite export random rows,
/// qs imports them at the hub, and a region reads them in each typed way, by reflection and with a generated context.
/// </summary>
public sealed class DatabaseRoundTripTests(SharedCluster shared) : IDisposable
{
    private static readonly string[] s_zones = ["UTC", "Europe/Berlin", "America/St_Johns", "Asia/Kolkata"];
    private static readonly string[] s_nulls = ["", "NULL", @"\N"];

    private readonly TempDirectory _directory = new();
    private int _keyspaces;
    private string _null = "";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_rows_of_PostgreSQL_arrive_unchanged()
    {
        await using var server = await PostgresServer.StartAsync(Stop);
        await RoundTripAsync(isPostgres: true, (sql, random) => RunAsync(
            Needs.Program("psql", "postgresql"), ["-Xq", "-h", "127.0.0.1", "-p", $"{server.Port}", "-U", "postgres", "-v", "ON_ERROR_STOP=1"],
            $"""
            BEGIN;
            SET TIME ZONE '{s_zones[random.Next(s_zones.Length)]}';
            CREATE TYPE stock_state AS ENUM ('in_stock', 'sold_out', 'back_ordered');
            {sql}
            \copy products TO rows.csv WITH (FORMAT csv, HEADER, NULL '{_null}')
            ROLLBACK;
            """));
    }

    [Fact]
    public Task The_rows_of_SQLite_arrive_unchanged()
    {
        var program = Needs.Program("sqlite3", "sqlite3");
        return RoundTripAsync(isPostgres: false, (sql, random) => RunAsync(
            program, ["-bail", "-csv", "-header", "-nullvalue", _null],
            $"{sql}\n.output rows.csv\nSELECT * FROM products;"));
    }

    public void Dispose() => _directory.Dispose();

    private Task RoundTripAsync(bool isPostgres, Func<string, Random, Task> export) => Gen.Int.SampleAsync(
        async seed =>
        {
            var (random, name) = (new Random(seed), $"exported-{(isPostgres ? "postgres" : "sqlite")}-{_keyspaces++}");
            var rows = Enumerable.Range(0, 100).ToDictionary(i => $"{i}", _ => RandomRow(random));
            _null = s_nulls[random.Next(s_nulls.Length)];
            await export(SqlOf(rows, isPostgres), random);
            await shared.Cluster.RunAsync($"keyspace create {name}");
            var import = await shared.Cluster.QsAsync(
                "hub", "import", name, Path.Combine(_directory.Path, "rows.csv"), "--key-column", "sku",
                "--null", _null, "--text-column", "plain_text");
            Assert.True(import.ExitCode == 0, import.Errors);
            await shared.Cluster.LevelAsync("eu", Stop);
            await using var client = shared.Cluster.Connect("eu");
            foreach (var type in new[] { KeyspaceJsonExtensions.Web<ExportedRow>(), ExportedJson.Default.ExportedRow })
            {
                await CompareAsync(client.Keyspace(name), type, rows);
                await EditAsync(client.Keyspace(name), type, rows["0"] = RandomRow(random));
            }
        },
        iter: 4, threads: 1);

    private static async Task CompareAsync(IKeyspace keys, JsonTypeInfo<ExportedRow> type, Dictionary<string, ExportedRow> rows)
    {
        await using var table = await keys.OpenTableAsync<ExportedRow>(new() { JsonType = type, StartTimeout = Eventually.Deadline }, Stop);
        Assert.Empty(table.Current.InvalidKeys);
        var scanned = await keys.ScanJsonAsync(type, cancellation: Stop).ToListAsync(Stop);
        var watched = await keys.WatchJsonAsync(type, new() { WithInitialState = true }, Stop).FirstAsync(Stop);
        var many = await keys.GetManyJsonAsync([.. scanned.Select(row => row.Key)], type, cancellation: Stop);
        Assert.Equal(rows.Count, scanned.Count);
        foreach (var (i, row) in scanned.Index())
        {
            ExportedRow?[] read = [table.Current[$"{row.Key}"], row.Value, watched.Changes[i].Value, many[i]!.Value];
            Assert.All(read, value => AssertEqual(rows[$"{row.Key}"], value!));
        }
    }

    private static async Task EditAsync(IKeyspace keys, JsonTypeInfo<ExportedRow> type, ExportedRow wanted)
    {
        await keys.EditJsonAsync("0", _ => wanted, type, cancellation: Stop);

        AssertEqual(wanted, (await keys.GetJsonAsync("0", type, cancellation: Stop))!.Value!);
        Assert.Equal(
            typeof(ExportedRow).GetProperties().Select(property => ColumnType.SnakeCase(property.Name)),
            JsonNode.Parse((await keys.GetAsync("0", cancellation: Stop))!.Text)!.AsObject().Select(field => field.Key));
    }

    private static void AssertEqual(ExportedRow expected, ExportedRow actual) =>
        Assert.All(typeof(ExportedRow).GetProperties(), property => Assert.Equal(property.GetValue(expected), property.GetValue(actual)));

    private static ExportedRow RandomRow(Random random)
    {
        var values = typeof(ExportedRow).GetProperties().Select(property =>
            property.Name.StartsWith("Maybe", StringComparison.Ordinal) && random.Next(3) == 0
                ? null
                : ColumnType.Of(property.PropertyType).Next(random));
        return (ExportedRow)typeof(ExportedRow).GetConstructors()[0].Invoke([.. values]);
    }

    private static string SqlOf(Dictionary<string, ExportedRow> rows, bool isPostgres)
    {
        var properties = typeof(ExportedRow).GetProperties();
        var columns = properties.Select(property => (Name: ColumnType.SnakeCase(property.Name), Type: ColumnType.Of(property.PropertyType)))
            .Select(column => $"{column.Name} {(isPostgres ? column.Type.Postgres : column.Type.Sqlite)}");
        string ValuesOf(ExportedRow row) => string.Join(", ", properties.Select(property => ColumnType.SqlOf(property.GetValue(row), isPostgres)));
        return $"CREATE TABLE products (sku integer, {string.Join(", ", columns)});\n"
            + string.Concat(rows.Select(row => $"INSERT INTO products VALUES ({row.Key}, {ValuesOf(row.Value)});\n"));
    }

    private async Task RunAsync(string program, string[] arguments, string script)
    {
        await using var process = ChildProcess.StartFile(program, arguments, directory: _directory.Path);
        await process.Input.WriteLineAsync(script);
        process.Input.Close();
        Assert.True(await process.WaitAsync(Stop) == 0, process.Errors);
    }
}
