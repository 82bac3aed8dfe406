using System.Text;

namespace Quicksilver.Testing;

/// <summary>Microsoft's emulator of Azure storage, from npm.</summary>
public static class Azurite
{
    public const string Account = "quicksilver";

    private const string Package = "azurite@3.38.0";

    private static readonly string s_directory = Repository.PathOf("artifacts", "azurite");

    /// <summary>What is missing to run it, or null.</summary>
    public static string? Missing => Needs.Find("npm") is null ? Needs.Package("npm") : null;

    /// <summary>The key of its only account.</summary>
    public static string Key { get; } = Convert.ToBase64String(Encoding.ASCII.GetBytes("not-a-secret"));

    /// <summary>Installs it where it is not there yet, and returns the command line of its service for blobs.</summary>
    public static async Task<string[]> InstallAsync(int port, string directory, CancellationToken stop)
    {
        var program = Path.Combine(s_directory, "node_modules", ".bin", "azurite-blob");
        if (!File.Exists(program))
        {
            await using var install = ChildProcess.StartFile("npm", ["install", "--no-audit", "--no-fund", "--prefix", s_directory, Package]);
            if (await install.WaitAsync(stop, TimeSpan.FromMinutes(10)) != 0)
            {
                throw new InvalidOperationException($"{Package} was not installed: {install.Errors}");
            }
        }

        return ["env", $"AZURITE_ACCOUNTS={Account}:{Key}", program, "--blobHost", "127.0.0.1", "--blobPort", $"{port}", "--location", directory, "--silent", "--skipApiVersionCheck", "--disableTelemetry"];
    }
}
