namespace Quicksilver.Testing;

/// <summary>
/// The trait that puts a test into another tier of <c>test.sh</c> than that of its project: <c>[Trait(Tier.Name, Tier.Quick)]</c>.
/// </summary>
public static class Tier
{
    public const string Name = "Tier";

    /// <summary><c>./test.sh</c> runs the test, which needs only the SDK.</summary>
    public const string Quick = "Quick";

    /// <summary><c>./test.sh --integration</c> runs the test, which needs another program.</summary>
    public const string Integration = "Integration";

    /// <summary>The test is a soak test that proves a guarantee. <c>./test.sh --integration</c> runs one round of it.</summary>
    public const string Proof = "Proof";
}
