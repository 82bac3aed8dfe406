using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: a developer on Windows can use the development cluster, qs, the client and an embedded replica, also in a directory with ü. Method: the
/// win-x64 build, with .NET's runtime and RocksDB's library for Windows, under Wine.
/// </summary>
[Collection(Alone.Name)]
public sealed class WindowsTests(Wine wine) : IClassFixture<Wine>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task The_tour_of_the_readme_works_its_data_outlives_a_crash_and_ctrl_c_ends_with_zero()
    {
        Assert.SkipUnless(Directory.Exists("/usr/share/publicsuffix"), "The sample of the tour needs its list: apt-get install publicsuffix");
        await wine.PrepareAsync(Stop, "src/Silo", "src/Cli", "samples/PublicSuffix");
        await using var cluster = new DevelopmentProcess { Wine = wine };
        await cluster.StartAsync(Stop);
        await new ReadmeTour(cluster).RunAsync(Document.Read("README.md"), Stop);
        await new ReadmeTour(cluster).RunAsync(Document.Read("samples/PublicSuffix/README.md"), Stop);
        Assert.True(Directory.Exists(Path.Combine(wine.Home, ".quicksilver", "eu-0", "db")));

        // With other ports, so that the lock of the directory is what stops it.
        await using (var second = new DevelopmentProcess { Wine = wine })
        {
            var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => second.StartAsync(Stop));
            Assert.Contains("is in use by another process. Use or stop the development cluster that runs there", failure.Message, StringComparison.Ordinal);
        }

        await cluster.Process.KillAsync(Stop);
        await cluster.StartAsync(Stop);
        Assert.Equal("on", await wine.ShellAsync($"qs get flags checkout --gateway {cluster.Gateway("eu")} --timeout 60", Stop));

        // Wine delivers it as Ctrl-C.
        Assert.Equal(0, await cluster.Process.SignalAsync(2, Stop));
    }

    [Fact(Explicit = true)]
    public async Task Qs_and_an_embedded_replica_work_with_a_cluster_on_linux()
    {
        await wine.PrepareAsync(Stop, "src/Cli", "tests/Processes.Tests/Windows/Application");
        await using var cluster = new DevelopmentProcess();
        await cluster.StartAsync(Stop);
        var hub = cluster.Gateway("hub");
        await using (var client = cluster.Connect("hub", Eventually.Deadline))
        {
            foreach (var name in new[] { "first", "second" })
            {
                await client.Catalog.CreateAsync(name, cancellation: Stop);
                await client.Keyspace(name).PutAsync("key", $"of {name}", cancellation: Stop);
            }
        }

        // Arguments, output and errors are UTF-8 whatever the code page is.
        await QsAsync("qs put first grüße 東京");
        Assert.Equal("東京", await QsAsync("qs get first grüße"));
        Assert.Contains("東京.jsonl", await QsAsync("! qs import first 東京.jsonl 2>&1"), StringComparison.Ordinal);

        // Files are replaced, devices are not, and a closed pipe ends a command that would go on.
        Assert.Contains("grüße", await QsAsync("echo old > ü.jsonl && qs export first ü.jsonl && qs export first NUL && cat ü.jsonl"), StringComparison.Ordinal);
        await QsAsync("timeout 60 wine Cli/qs.exe watch first --progress | true");
        await QsAsync("qs backup sicherung-ü && qs restore sicherung-ü zurück --copy");

        // The second start adds a keyspace, which comes as a snapshot: in table files that RocksDB writes and ingests.
        Assert.Equal("first: of first", await ReplicaAsync("first"));
        Assert.Equal("first: of first\nsecond: of second", await ReplicaAsync("first", "second"));

        Task<string> QsAsync(string line) => wine.ShellAsync($"export QUICKSILVER_GATEWAY={hub}; {line}", Stop);

        async Task<string> ReplicaAsync(params string[] keyspaces)
        {
            await using var application = wine.Start("Application", [hub, "東京", .. keyspaces]);
            Assert.True(await application.WaitAsync(Stop) == 0, application.Errors);
            return application.Output.Trim();
        }
    }
}
