using System.Globalization;

namespace Quicksilver.Testing;

/// <summary>How long the long tests are, those marked explicit.</summary>
public static class Soak
{
    public const string SlownessVariable = "QS_HOSTS_SLOW";

    /// <summary>The factor for time limits on a machine that has other work. It is 1 unless <see cref="SlownessVariable"/> is set.</summary>
    public static double Slowness { get; } =
        double.Parse(Environment.GetEnvironmentVariable(SlownessVariable) ?? "1", CultureInfo.InvariantCulture);

    /// <summary>Rounds from the environment variable <c>QS_SOAK</c>, which <c>./test.sh --soak N</c> sets; without it, the test's own number.</summary>
    public static int Rounds(int otherwise) =>
        Environment.GetEnvironmentVariable("QS_SOAK") is { } rounds ? int.Parse(rounds, CultureInfo.InvariantCulture) : otherwise;
}
