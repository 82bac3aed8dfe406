using System.Reflection;
using Xunit.MicrosoftTestingPlatform;
using Xunit.Runner.InProc.SystemConsole;

namespace Quicksilver.Testing;

/// <summary>The entry point of every test project. It lets <c>dotnet test</c> run the quick tier, unless it is given a filter.</summary>
internal static class TestProgram
{
    /// <summary>The exit code of a project in which no test is selected. <c>dotnet test</c> still fails if all projects have none.</summary>
    private const string NoTests = "8";

    public static Task<int> Main(string[] args)
    {
        // No qs of a test uses the developer's own sign-in.
        Environment.SetEnvironmentVariable("QUICKSILVER_LOGIN", "off");
        if (!args.Contains("--server") && !args.Contains("--internal-msbuild-node"))
        {
            return ConsoleRunner.Run(args);
        }

        // An editor uses another kind of server, and shows all tests.
        if (args.Contains("dotnettestcli") && !args.Any(word => word.StartsWith("--filter", StringComparison.Ordinal)))
        {
            args = [.. args, .. QuickFilter()];
        }

        return TestPlatformTestFramework.RunAsync(args, TestExtensions.AddSelfRegisteredExtensions);
    }

    private static string[] QuickFilter()
    {
        var tier = typeof(TestProgram).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(data => data.Key == Tier.Name);
        return tier.Value == Tier.Quick
            ? ["--filter-not-trait", $"{Tier.Name}={Tier.Integration}"]
            : ["--filter-trait", $"{Tier.Name}={Tier.Quick}", "--ignore-exit-code", NoTests];
    }
}
