using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>Goal: what the <c>qs apply</c> of 0.3 wrote stays valid, and both versions can take turns. Method: both as processes.</summary>
[Collection(nameof(CompatibilityTests))]
public sealed class ReleasedApplyTests(OpenedData data) : IClassFixture<OpenedData>
{
    private const string Version03 = "04-afb51be3";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Same_files_give_an_empty_plan_and_the_released_qs_deletes_no_new_flag()
    {
        using var released = ReleasedBuild.ClientsOf(Version03);
        var opened = await data.OfAsync(Version03, Stop);
        using var files = new TempDirectory();
        Directory.CreateDirectory(files.Sub("flags"));
        Write("flags/old.json", """{ "id": "old", "enabled": true }""");
        Write("common", """{"Db":{"Host":"localhost"},"Cache":{"Sizes":[1, 2]}}""");
        Write("prod", """{"Db":{"Host":"db.example"}}""");
        const string Common = "applied ~/common --format appsettings", Prod = "applied ~/prod --format appsettings --into prod/";
        const string Flags = "applied ~/flags --flags --into flags/";
        await QsAsync(isOld: true, "keyspace create applied");
        foreach (var (isOld, command) in new[] { (true, "apply --note v1"), (false, "plan --check") })
        {
            foreach (var input in new[] { Common, Prod, Flags })
            {
                await QsAsync(isOld, $"{command} {input}");
            }
        }

        Write("common", """{"Db":{"Host":"localhost"}}""");
        Assert.Equal("delete\tCache/Sizes.json\n", await ApplyAsync(isOld: false, Common));
        Write("prod", """{"Db":{"Host":"db2.example"}}""");
        Assert.Equal("update\tprod/Db/Host\n", await ApplyAsync(isOld: false, Prod));
        Assert.Equal("", await ApplyAsync(isOld: true, Prod));

        Write("flags/new.json", """{ "enabled": true }""");
        Assert.Equal("create\tflags/new\n", await ApplyAsync(isOld: false, Flags));
        Assert.Equal("create\tflags/new.json\n", await ApplyAsync(isOld: true, Flags));
        Assert.Equal("delete\tflags/new.json\n", await ApplyAsync(isOld: false, Flags));

        void Write(string name, string text) => File.WriteAllText(files.Sub(name), text);

        async Task<string> ApplyAsync(bool isOld, string input) => (await QsAsync(isOld, $"apply {input} --keys-only")).Split("plan ")[0];

        async Task<string> QsAsync(bool isOld, string line)
        {
            string[] args =
                [.. line.Split(' ').Select(word => word.Replace("~", files.Path)), "-g", opened.Cluster.Gateway("hub"), "--timeout", "60"];
            await using var qs = isOld ? released.Start("qs", args) : ChildProcess.Start("Quicksilver.Cli", "qs", args);
            Assert.True(await qs.WaitAsync(Stop) == 0, $"{line}: {qs.Output}{qs.Errors}");
            return qs.Output;
        }
    }
}
