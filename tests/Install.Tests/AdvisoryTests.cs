using System.Net;
using System.Text;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: a new advisory does not break the build of a clone, and does stop a release. Method: an empty project with the build files of
/// this repository, and a database on loopback with advisories of all levels for the analyzer that every project has.
/// </summary>
public sealed class AdvisoryTests : IDisposable
{
    private readonly TempDirectory _root = new();
    private readonly string _url = $"http://127.0.0.1:{Ports.Free()}/";

    [Fact]
    public async Task Advisory_is_a_warning_in_a_build_and_an_error_in_the_check_of_a_release()
    {
        WriteRepository();
        using var database = new HttpListener { Prefixes = { _url } };
        database.Start();
        using var stop = new CancellationTokenSource();
        var serving = ServeAsync(database, stop.Token);

        var build = await RunAsync("dotnet", "restore", "Quicksilver.Orleans.sln");
        var check = await RunAsync("bash", "infra/release/check.sh", "--advisories");
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => serving);

        Assert.True(build.Code == 0 && check.Code == 1, build.Output + check.Output);
        foreach (var code in new[] { "NU1901", "NU1902", "NU1903", "NU1904" })
        {
            Assert.Contains($"warning {code}", build.Output);
            Assert.Contains($"error {code}", check.Output);
        }
    }

    public void Dispose() => _root.Dispose();

    private void WriteRepository()
    {
        Directory.CreateDirectory(_root.Sub("infra/release"));
        foreach (var file in new[] { "Directory.Build.props", "Directory.Packages.props", "infra/release/check.sh" })
        {
            File.Copy(Repository.PathOf(file), _root.Sub(file));
        }

        File.WriteAllText(_root.Sub("Empty.csproj"), """<Project Sdk="Microsoft.NET.Sdk" />""");
        File.WriteAllText(_root.Sub("Quicksilver.Orleans.sln"), """
            Microsoft Visual Studio Solution File, Format Version 12.00
            Project("{FAE04EC0-301F-11D3-BF4B-00C04F79EFBC}") = "Empty", "Empty.csproj", "{00000000-0000-0000-0000-000000000001}"
            EndProject
            Global
              GlobalSection(SolutionConfigurationPlatforms) = preSolution
                Debug|Any CPU = Debug|Any CPU
              EndGlobalSection
              GlobalSection(ProjectConfigurationPlatforms) = postSolution
                {00000000-0000-0000-0000-000000000001}.Debug|Any CPU.ActiveCfg = Debug|Any CPU
                {00000000-0000-0000-0000-000000000001}.Debug|Any CPU.Build.0 = Debug|Any CPU
              EndGlobalSection
            EndGlobal
            """);
        File.WriteAllText(_root.Sub("nuget.config"), $"""
            <configuration>
              <packageSources><clear /><add key="none" value="infra" /></packageSources>
              <auditSources><clear /><add key="database" value="{_url}index.json" allowInsecureConnections="true" /></auditSources>
            </configuration>
            """);
    }

    private async Task ServeAsync(HttpListener database, CancellationToken stop)
    {
        var advisories = Enumerable.Range(0, 4).Select(level => $$"""{"url":"{{_url}}{{level}}","severity":{{level}},"versions":"0.1"}""");
        while (true)
        {
            var call = await database.GetContextAsync().WaitAsync(stop);
            var answer = call.Request.RawUrl switch
            {
                "/index.json" => $$"""{"version":"3.0.0","resources":[{"@id":"{{_url}}pages","@type":"VulnerabilityInfo/6.7.0"}]}""",
                "/pages" => $$"""[{"@name":"base","@id":"{{_url}}base","@updated":"2026-01-01T00:00:00Z"}]""",
                _ => $$"""{"microsoft.codeanalysis.bannedapianalyzers":[{{string.Join(',', advisories)}}]}""",
            };
            call.Response.Close(Encoding.UTF8.GetBytes(answer), willBlock: true);
        }
    }

    private async Task<(int Code, string Output)> RunAsync(string program, params string[] args)
    {
        var settings = new Dictionary<string, string>
        {
            ["NUGET_HTTP_CACHE_PATH"] = _root.Sub("cache"), ["NuGetAudit"] = "true", ["no_proxy"] = "127.0.0.1",
            ["MSBUILDDISABLENODEREUSE"] = "1", ["DOTNET_CLI_TELEMETRY_OPTOUT"] = "1",
        };
        await using var process = ChildProcess.StartFile(program, args, settings, _root.Path);
        return (await process.WaitAsync(TestContext.Current.CancellationToken), process.Output + process.Errors);
    }
}
