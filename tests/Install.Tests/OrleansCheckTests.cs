using System.Xml.Linq;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: an application whose versions of Orleans would crash does not build, and the error has the fix. Method: a real restore, and the
/// check alone with lists of versions, which need no download.
/// </summary>
public sealed class OrleansCheckTests(Installation installation)
{
    [Fact]
    public async Task Mixture_fails_the_build_of_a_silo_that_has_the_client_through_a_class_library()
    {
        Write("mixture/Directory.Packages.props", $"""
            <Project>
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework>
                <ManagePackageVersionsCentrally>true</ManagePackageVersionsCentrally>
              </PropertyGroup>
              <ItemGroup>
                <PackageVersion Include="Quicksilver.Orleans.Client" Version="{Release.Version}" />
                <PackageVersion Include="Microsoft.Orleans.Sdk" Version="{Pin.Orleans.Newest}" />
                <PackageVersion Include="Microsoft.Orleans.Server" Version="{Pin.Orleans.Oldest}" />
              </ItemGroup>
            </Project>
            """);
        Write("mixture/Grains/Grains.csproj", """
            <Project Sdk="Microsoft.NET.Sdk">
              <ItemGroup><PackageReference Include="Quicksilver.Orleans.Client;Microsoft.Orleans.Sdk" /></ItemGroup>
            </Project>
            """);
        var silo = Write("mixture/Silo/Silo.csproj", """
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup><OutputType>Exe</OutputType></PropertyGroup>
              <ItemGroup>
                <PackageReference Include="Microsoft.Orleans.Server" />
                <ProjectReference Include="../Grains/Grains.csproj" />
              </ItemGroup>
            </Project>
            """);

        var output = await BuildAsync(silo, "-restore", "-p:BuildProjectReferences=false");

        Assert.Contains($"error QS1002: This application mixes Orleans {Pin.Orleans.Newest} with Microsoft.Orleans.Runtime ", output);
        Assert.Contains($"to version {Pin.Orleans.Newest} in Directory.Packages.props", output);
    }

    [Fact]
    public async Task Only_old_versions_and_mixtures_that_share_internals_are_reported()
    {
        const string New = "Core.Abstractions/10.4.2 Core/10.4.2";
        const string Old = "Core.Abstractions/10.2.2 Core/10.2.2";
        (string Packages, string Expected)[] cases =
        [
            ($"{Old} Runtime/10.2.2 Journaling/10.2.2-alpha.1 Serialization/10.4.2", "^$"),
            ($"{New} Runtime/10.4.2 Client/10.2.2 Clustering.Redis/10.2.2 Streaming.AzureStorage/10.3.0", "^$"),
            ("Core.Abstractions/10.10.0 Core/10.10.0", "^$"),
            ($"{Old} Runtime/9.2.1", $"error QS1001: .* needs Orleans {Pin.Orleans.Oldest} .*Runtime 9.2.1. Set all .* 10.2.2"),
            ($"{New} Persistence.Redis/10.2.1", "error QS1001: .*Persistence.Redis 10.2.1. Set all .* 10.4.2"),
            ($"{New} Runtime/10.4.0 Sdk/10.4.2", "error QS1002: .*Runtime 10.4.0.* reference to Microsoft.Orleans.Server 10.4.2"),
            ("Core.Abstractions/10.4.2 Core/10.2.2", "error QS1002: .*Core 10.2.2.* reference to Microsoft.Orleans.Client 10.4.2"),
            ($"{New} Reminders/10.3.1 Streaming/10.2.2", "warning QS1003: .*Reminders 10.3.1, Microsoft.Orleans.Streaming 10.2.2"),
        ];
        var projects = cases.Select((one, index) => Write($"versions/{index}.proj", ProjectWith(one.Packages))).ToList();
        var all = $"""<Project><Target Name="All"><MSBuild Projects="{string.Join(';', projects)}" /></Target></Project>""";

        var lines = (await BuildAsync(Write("versions/all.proj", all))).Split('\n');

        Assert.All(cases, (one, index) => Assert.Matches(one.Expected, string.Concat(lines.Where(line => line.Contains(projects[index])))));
    }

    private static string ProjectWith(string packages)
    {
        var files = packages.Split(' ').Select(package => package.Split('/')).Select(parts => new XElement(
            "RuntimeCopyLocalItems",
            new XAttribute("Include", $"{parts[0]}.dll"),
            new XAttribute("NuGetPackageId", $"Microsoft.Orleans.{parts[0]}"),
            new XAttribute("NuGetPackageVersion", parts[1])));
        return $"""
            <Project>
              <PropertyGroup><HasRuntimeOutput>true</HasRuntimeOutput></PropertyGroup>
              <Target Name="CoreCompile" />
              <Target Name="ResolvePackageAssets">{new XElement("ItemGroup", files)}</Target>
              <Import Project="{Repository.PathOf("src", "Client", "Build", "OrleansVersions.targets")}" />
            </Project>
            """;
    }

    private string Write(string file, string text)
    {
        var path = installation.Sub(file);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
        return path;
    }

    private async Task<string> BuildAsync(params string[] args)
    {
        await using var build = installation.Start("dotnet", installation.Sub(), ["msbuild", "-v:q", .. args]);
        Assert.True(await build.WaitAsync(TestContext.Current.CancellationToken) == 1, build.Output);
        return build.Output;
    }
}
