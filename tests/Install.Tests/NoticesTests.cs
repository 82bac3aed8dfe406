using System.IO.Compression;
using System.Text.Json.Nodes;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: what is published has the notices of what it contains. Method: the check of the release script, on a published node and on the
/// package of a tool, and a search for what no list of packages shows.
/// </summary>
public sealed class NoticesTests(Installation installation)
{
    private const string Notices = "THIRD-PARTY-NOTICES.txt";

    [Fact]
    public async Task Published_node_has_the_notices_of_its_packages_and_of_what_is_inside_them()
    {
        Assert.Equal((0, ""), await CheckAsync(installation.Node));
        var notices = File.ReadAllText(Path.Combine(installation.Node, Notices));
        string[] expected =
        [
            $"DotNext {Pin.All["DotNext.Net.Cluster"].Newest}\n  Copyright © .NET Foundation and Contributors\n  License: MIT\n",
            "License MIT ========\n\nPermission is hereby granted", "License Zlib ====", "License Apache-2.0 ====",
            "\nLevelDB\n", "\nSnappy\n", "\nLZ4\n", "\nZstandard\n", "\nbzip2\n", "\nswagger-ui\n", "\npreact ",
        ];
        Assert.All(expected, text => Assert.Contains(text, notices));
    }

    [Fact]
    public async Task Package_of_a_tool_passes_the_check_until_a_notice_is_removed()
    {
        var folder = Directory.CreateDirectory(installation.Sub("notices")).FullName;
        using var package = Open("Cli");
        foreach (var name in new[] { Notices, "LICENSE", "qs.deps.json" })
        {
            package.GetEntry($"tools/net11.0/any/{name}")!.ExtractToFile(Path.Combine(folder, name));
        }

        Assert.Equal((0, ""), await CheckAsync(folder));

        var file = Path.Combine(folder, Notices);
        File.WriteAllLines(file, File.ReadAllLines(file).Where(line => !line.StartsWith("DiffPlex", StringComparison.Ordinal)));
        Assert.True(await CheckAsync(folder) is (1, var errors) && errors.Contains("does not list DiffPlex"));
        File.Delete(file);
        Assert.Contains("lacks LICENSE or", (await CheckAsync(folder)).Errors);
    }

    [Fact]
    public void Package_of_the_dashboard_has_the_licenses_of_its_bundle()
    {
        using var package = Open("Dashboard");
        using var reader = new StreamReader(package.GetEntry(Notices)!.Open());
        var notices = reader.ReadToEnd().Split('\n');
        var locked = JsonNode.Parse(File.ReadAllText(Repository.PathOf("src", "Dashboard", "page", "package-lock.json")))!["packages"]!;
        var bundled = locked.AsObject().Where(one => one.Key.Length > 0 && one.Value!["dev"] is null).ToList();

        Assert.NotEmpty(bundled);
        Assert.All(bundled, one => Assert.Contains($"{one.Key["node_modules/".Length..]} {one.Value!["version"]}", notices));
    }

    private ZipArchive Open(string name) =>
        ZipFile.OpenRead(Path.Combine(installation.Packages, $"Quicksilver.Orleans.{name}.{Release.Version}.nupkg"));

    private static async Task<(int Code, string Errors)> CheckAsync(string folder)
    {
        await using var check = ChildProcess.StartFile(Repository.PathOf("infra", "notices", "check.sh"), [folder]);
        return (await check.WaitAsync(TestContext.Current.CancellationToken), check.Errors.Trim());
    }
}
