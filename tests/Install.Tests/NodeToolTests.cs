using System.IO.Compression;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>Goal: a node runs without a clone. Method: its tool package, installed and started outside of the repository.</summary>
public sealed class NodeToolTests(Installation installation)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Node_tool_installs_and_runs_a_cluster()
    {
        using (var package = ZipFile.OpenRead(await installation.PackNodeToolAsync()))
        {
            // Packed on one platform, and installed on any.
            using var reader = new StreamReader(package.Entries.Single(entry => entry.Name == "Quicksilver.Orleans.Silo.deps.json").Open());
            var dependencies = await reader.ReadToEndAsync(Stop);
            foreach (var library in new[] { "win-x64/native/rocksdb.dll", "osx-arm64/native/librocksdb.dylib", "linux-arm64/native/librocksdb.so" })
            {
                Assert.Contains(package.Entries, entry => entry.FullName.EndsWith(library, StringComparison.Ordinal));
                Assert.Contains(library, dependencies, StringComparison.Ordinal);
            }
        }

        await installation.DotnetAsync(installation.Sub(), Stop, "tool", "install", "Quicksilver.Orleans.Node", "--tool-path", "node-tools");
        var tool = installation.Sub("node-tools", "quicksilver");
        Assert.Contains("quicksilver --config", await installation.RunAsync(tool, installation.Sub(), Stop, "--help"), StringComparison.Ordinal);

        await using var cluster = installation.StartCluster(tool, installation.Sub("tool-data"), Ports.FreeRange(3), Ports.FreeRange(3));
        await cluster.WaitForOutputAsync("  qs put flags checkout on", Stop);
        Assert.Equal(0, await cluster.SignalAsync(15, Stop));
    }
}
