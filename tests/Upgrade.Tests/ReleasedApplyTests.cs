using Quicksilver.Processes.Tests;
using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: what the <c>qs apply</c> of 0.3 wrote stays valid. Method: today's hub and <c>qs</c>, as processes, on the data and the files that
/// <c>Released/record-apply.sh</c> has recorded.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class ReleasedApplyTests
{
    private const string Common = "applied common --format appsettings", Prod = "applied prod --format appsettings --into prod/";
    private const string Flags = "applied flags --flags --into flags/";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Same_files_give_an_empty_plan_and_changed_files_change_only_their_keys()
    {
        await using var cluster = await ProcessCluster.StartAsync(Stop, hubs: 1, regions: [], prepare: nodes =>
        {
            ReleasedBuild.Unpack("04-afb51be3", "applied", Path.GetDirectoryName(nodes.DataOf("hub-0"))!);
            ReleasedBuild.ChangeRaftPort(nodes.DataOf("hub-0"));
            return Task.CompletedTask;
        });
        var files = cluster.Nodes.DataOf("files");
        foreach (var input in new[] { Common, Prod, Flags })
        {
            await QsAsync($"plan --check {input}");
        }

        Write("common", """{"Db":{"Host":"localhost"}}""");
        Assert.Equal("delete\tCache/Sizes.json\n", await ApplyAsync(Common));
        Write("prod", """{"Db":{"Host":"db2.example"}}""");
        Assert.Equal("update\tprod/Db/Host\n", await ApplyAsync(Prod));
        Write("flags/new.json", """{ "enabled": true }""");
        Assert.Equal("create\tflags/new\n", await ApplyAsync(Flags));

        void Write(string name, string text) => File.WriteAllText(Path.Combine(files, name), text);

        async Task<string> ApplyAsync(string input) => (await QsAsync($"apply {input} --keys-only")).Split("Plan ")[0];

        async Task<string> QsAsync(string line)
        {
            await using var qs = ChildProcess.StartFile(
                HostPrograms.Qs, [.. line.Split(' '), "-g", cluster.Nodes["hub-0"].Gateway, "--timeout", "60"], directory: files);
            Assert.True(await qs.WaitAsync(Stop) == 0, $"{line}: {qs.Output}{qs.Errors}");
            return qs.Output;
        }
    }
}
