using System.Net;
using System.Net.Sockets;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;
using Azure;
using Azure.Identity;
using Orleans.Runtime.MembershipService;
using Microsoft.Extensions.Configuration;
using Quicksilver.Hosting.Membership;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: a membership store that cannot be used is named with its setting before anything else starts, and PostgreSQL has what the provider asks for.
/// Method: addresses where nobody listens, and the provider's own assembly.
/// </summary>
public sealed partial class MembershipSettingTests
{
    // On a port where nobody listens.
    private const string Redis = "127.0.0.1:PORT,password=secret,connectTimeout=1000";
    private const string PostgreSql = "Host=127.0.0.1;Port=PORT;Username=q;Password=secret;Database=d";

    private const string AzureTable = "AccountName=a;AccountKey=secretsecret;TableEndpoint=http://127.0.0.1:PORT/a";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_store_that_refuses_a_new_node_ends_it_with_the_setting()
    {
        using var directory = new TempDirectory();
        await File.WriteAllTextAsync(directory.Sub("file"), "", Stop);
        using var output = new StringWriter();
        using var errors = new StringWriter();
        var code = await QuicksilverProcess.RunAsync(
            [
                "--Quicksilver:Role=replica", "--Quicksilver:NodeId=eu-0", "--Quicksilver:Region=eu", $"--Quicksilver:DataDirectory={directory.Sub("data")}",
                "--Quicksilver:Upstreams=127.0.0.1:9", $"--Quicksilver:Ports:Gateway={Ports.Free()}", $"--Quicksilver:Ports:Silo={Ports.Free()}",
                $"--Quicksilver:Ports:Http={Ports.Free()}", $"--Quicksilver:Membership:Directory={directory.Sub("file")}",
            ],
            output, errors);
        Assert.Equal(ExitCode.Configuration, code);
        var line = Assert.Single(errors.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries));
        Assert.Contains($"Quicksilver:Membership:Directory is '{directory.Sub("file")}': this store cannot be used", line, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Redis", "10.0.0.9:6379,password=secret", "Add ,ssl=true")]
    [InlineData("Redis", "127.0.0.1:6379,redis.example:6379,password=secret", "Add ,ssl=true")]
    [InlineData("Redis", "10.0.0.9:6380,ssl=true,password=secret", null)]
    [InlineData("Redis", "localhost:6379,password=secret", null)]
    [InlineData("PostgreSql", "Host=10.0.0.9;Username=q;Password=secret;Database=d", "Add ;SSL Mode=VerifyFull")]
    [InlineData("PostgreSql", "Host=10.0.0.9;Username=q;Password=secret;Database=d;SSL Mode=Require", "Add ;SSL Mode=VerifyFull")]
    [InlineData("PostgreSql", "Host=db.example:5433;Username=q;Password=secret;Database=d;SSL Mode=VerifyFull", null)]
    [InlineData("PostgreSql", "Host=localhost:5433,127.0.0.1;Username=q;Password=secret;Database=d", null)]
    [InlineData("PostgreSql", "Host=/run/postgresql;Username=q;Password=secret;Database=d", null)]
    public async Task A_store_on_another_machine_needs_checked_TLS(string kind, string text, string? expected)
    {
        using var directory = new TempDirectory();
        await File.WriteAllTextAsync(directory.Sub("secret"), text + "\n", Stop);
        foreach (var (key, value) in new[] { (kind, text), ($"{kind}File", directory.Sub("secret")) })
        {
            NodeSettings Read(params string[] more) => SettingsReader.Read(new ConfigurationBuilder().AddInMemoryCollection(
                ((string[])["Role=replica", "NodeId=eu-0", "Region=eu", "DataDirectory=data", "Upstreams=127.0.0.1:9", $"Membership:{key}={value}", .. more])
                    .Select(setting => setting.Split('=', 2)).Select(pair => KeyValuePair.Create($"Quicksilver:{pair[0]}", (string?)pair[1]))).Build(), environment: null).Nodes[0];
            if (expected is null)
            {
                Assert.Equal(text, Read().Membership!.Location);
                continue;
            }

            var e = Assert.Throws<ConfigurationException>(() => Read());
            Assert.Contains(expected, e.Message, StringComparison.Ordinal);
            Assert.Contains($"Quicksilver:Membership:{key}", e.Message, StringComparison.Ordinal);
            Assert.DoesNotContain("secret,", e.Message, StringComparison.Ordinal);
            Assert.Equal(text, Read("AllowInsecure=true").Membership!.Location);
        }
    }

    [Theory]
    [InlineData(MembershipKind.Redis, Redis)]
    [InlineData(MembershipKind.PostgreSql, PostgreSql)]
    [InlineData(MembershipKind.PostgreSql, "Host=127.0.0.1:PORT,localhost:PORT;Username=q;Password=secret;Database=d")]
    [InlineData(MembershipKind.AzureTable, AzureTable)]
    public async Task A_store_that_does_not_answer_is_not_a_wrong_setting_and_is_named_without_its_password(MembershipKind kind, string text)
    {
        var port = $"{Ports.Free()}";
        var store = new MembershipStore(kind, text.Replace("PORT", port, StringComparison.Ordinal));
        var why = await MembershipStores.PrepareAsync(store, new() { ClusterId = "eu", ServiceId = "quicksilver" }, TimeProvider.System, Stop);
        Assert.NotNull(why);
        Assert.Contains(port, MembershipStores.Describe(store), StringComparison.Ordinal);
        Assert.DoesNotContain("secret", why + MembershipStores.Describe(store), StringComparison.Ordinal);
    }

    /// <summary>No test asks for an identity: whoever runs it may have one.</summary>
    [Fact]
    public void A_service_of_identities_that_cannot_be_reached_is_away_and_an_answer_of_the_store_counts()
    {
        Assert.True(MembershipStores.IsAway(new CredentialUnavailableException("no answer")));
        Assert.True(MembershipStores.IsAway(new AggregateException(new TaskCanceledException(), new TaskCanceledException())));
        Assert.True(MembershipStores.IsAway(new AggregateException(new RequestFailedException("refused"))));
        Assert.False(MembershipStores.IsAway(new RequestFailedException(403, "forbidden")));
        Assert.False(MembershipStores.IsAway(new AggregateException(new RequestFailedException(403, "forbidden"))));
    }

    [Theory]
    [InlineData("SSL Certificate=FILE", "PEM")]
    [InlineData("SSL Certificate=/none", "'/none'")]
    public async Task A_certificate_for_postgresql_that_cannot_be_used_is_named_with_the_setting(string option, string expected)
    {
        using var directory = new TempDirectory();
        await File.WriteAllTextAsync(directory.Sub("file"), "no certificate", Stop);

        // A server that says that it has TLS, and nothing else.
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var prepared = MembershipStores.PrepareAsync(
            new(MembershipKind.PostgreSql, $"Host=127.0.0.1;Port={((IPEndPoint)server.LocalEndpoint).Port};Username=q;SSL Mode=VerifyFull;{option.Replace("FILE", directory.Sub("file"), StringComparison.Ordinal)}"),
            new() { ClusterId = "eu" }, TimeProvider.System, Stop);
        using (var client = await server.AcceptTcpClientAsync(Stop))
        {
            await client.GetStream().ReadExactlyAsync(new byte[8], Stop);
            await client.GetStream().WriteAsync("S"u8.ToArray(), Stop);
        }

        var e = await Assert.ThrowsAsync<ConfigurationException>(() => prepared);
        Assert.Contains("Quicksilver:Membership:PostgreSql is '", e.Message, StringComparison.Ordinal);
        Assert.Contains(expected, e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_directory_that_cannot_be_written_is_named()
    {
        using var directory = new TempDirectory();
        await File.WriteAllTextAsync(directory.Sub("file"), "", Stop);
        var e = await Assert.ThrowsAsync<ConfigurationException>(() => MembershipStores.PrepareAsync(
            MembershipStore.Directory(Path.Combine(directory.Sub("file"), "below")), new(), TimeProvider.System, Stop));
        Assert.Contains("Quicksilver:Membership:Directory is '", e.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{", "cannot be parsed")]
    [InlineData("""{"format":1,"clusterId":"us"}""", "belongs to cluster 'us'")]
    public async Task A_directory_with_a_table_that_is_damaged_or_of_another_cluster_is_named(string table, string expected)
    {
        using var directory = new TempDirectory();
        await File.WriteAllTextAsync(directory.Sub("membership.json"), table, Stop);
        var e = await Assert.ThrowsAsync<ConfigurationException>(() => MembershipStores.PrepareAsync(
            MembershipStore.Directory(directory.Path), new() { ClusterId = "eu" }, TimeProvider.System, Stop));
        Assert.Contains($"Quicksilver:Membership:Directory is '{directory.Path}': this store cannot be used", e.Message, StringComparison.Ordinal);
        Assert.Contains(expected, e.Message, StringComparison.Ordinal);
        Assert.Equal(table, await File.ReadAllTextAsync(directory.Sub("membership.json"), Stop));
    }

    [Theory]
    [InlineData(MembershipKind.PostgreSql, "Database=q;Username=u;Password=secret")]
    [InlineData(MembershipKind.PostgreSql, "Host=a;Target Session Attributes=primary;Password=secret")]
    [InlineData(MembershipKind.PostgreSql, "postgres://u:secret@a/q")]
    [InlineData(MembershipKind.Redis, "redis://:secret@a:6379")]
    [InlineData(MembershipKind.Redis, "password=secret")]
    [InlineData(MembershipKind.Redis, "a:6379 password secret")]
    [InlineData(MembershipKind.AzureTable, "http://secret.example")]
    [InlineData(MembershipKind.AzureTable, "AccountKey=secretsecret")]
    public void A_connection_string_that_the_driver_refuses_later_is_refused_at_once(MembershipKind kind, string text) => Assert.DoesNotContain(
        "secret", Assert.Throws<ConfigurationException>(() => MembershipStores.Check(new(kind, text))).Message, StringComparison.Ordinal);

    [Fact]
    public void What_a_connection_string_says_counts_and_the_rest_fits_a_membership_table()
    {
        Assert.Equal("Host=a;Timeout=5;Command Timeout=5;GSS Encryption Mode=Disable", PostgreSqlMembership.ConnectionString("Host=a"));
        const string Given = "Host=a;Timeout=15;Command Timeout=30;GSS Encryption Mode=Prefer";
        Assert.Equal(Given, PostgreSqlMembership.ConnectionString(Given));
    }

    [Fact]
    public void The_script_for_postgresql_has_every_query_that_the_provider_asks_for()
    {
        using var assembly = new PEReader(File.OpenRead(typeof(AdoNetClusteringTable).Assembly.Location));
        var metadata = assembly.GetMetadataReader();
        var asked = new SortedSet<string>(StringComparer.Ordinal);
        for (var text = metadata.GetNextHandle(default(UserStringHandle)); !text.IsNil; text = metadata.GetNextHandle(text))
        {
            if (metadata.GetUserString(text) is var name && Key().IsMatch(name))
            {
                asked.Add(name);
            }
        }

        // The column that they are in.
        Assert.True(asked.Remove("QueryKey"));
        Assert.InRange(asked.Count, 9, 20);
        Assert.Equal(asked, new SortedSet<string>(PostgreSqlMembership.Queries(PostgreSqlMembership.Schema()).Keys, StringComparer.Ordinal));
    }

    [Fact]
    public void The_script_runs_where_queries_are_missing_or_older_and_leaves_those_of_others_alone()
    {
        var ours = PostgreSqlMembership.Queries(PostgreSqlMembership.Schema());
        Assert.All(ours.Values, text => Assert.Contains("quicksilver_", text, StringComparison.Ordinal));
        Assert.False(PostgreSqlMembership.NeedsSchema(ours));
        Assert.True(PostgreSqlMembership.NeedsSchema(new Dictionary<string, string>()));
        Assert.True(PostgreSqlMembership.NeedsSchema(new Dictionary<string, string> { ["WriteToStorageKey"] = "another feature of Orleans" }));
        Assert.True(PostgreSqlMembership.NeedsSchema(new Dictionary<string, string>(ours) { ["GatewaysQueryKey"] = "SELECT 1 FROM quicksilver_silo" }));

        var others = ours.ToDictionary(query => query.Key, _ => "SELECT 1 FROM OrleansMembershipTable");
        Assert.False(PostgreSqlMembership.NeedsSchema(others));
        others.Remove("GatewaysQueryKey");
        Assert.Contains("GatewaysQueryKey", Assert.Throws<NotSupportedException>(() => PostgreSqlMembership.NeedsSchema(others)).Message, StringComparison.Ordinal);
    }

    [GeneratedRegex("^[A-Z][A-Za-z]+Key$")]
    private static partial Regex Key();
}
