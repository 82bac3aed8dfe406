using System.Globalization;

namespace Quicksilver.Simulation;

/// <summary>A seed is a history: how one is told again, in a process of its own.</summary>
internal static class Replay
{
    public const string SeedVariable = "QS_SIM_SEED";

    /// <summary>Before the hash of all that happened, in the output of a test that tells a history.</summary>
    public const string HashLine = "trace hash ";

    /// <summary>From this seed on, the histories of a hub and of a sharded region also have bulk transactions.</summary>
    public const int FirstBulkSeed = 1_000_000;

    /// <summary>The seed that was asked for, or 1.</summary>
    public static int Seed => int.TryParse(Environment.GetEnvironmentVariable(SeedVariable), CultureInfo.InvariantCulture, out var seed) ? seed : 1;

    /// <param name="test">The test that tells one history of this kind.</param>
    public static string Command(int seed, string test) =>
        $"Replay: {SeedVariable}={seed} dotnet run -c Release --project tests/Simulation -- -explicit only -method '*.{test}'";
}
