namespace Quicksilver.Install.Tests.Templates;

/// <summary>A way to break an application. Each has its own operation, so that its first try has no earlier failures behind it.</summary>
/// <param name="Name">The value of the setting that causes it.</param>
internal sealed record Fault(string Name, string Operation)
{
    /// <summary>The operation that always works, and has most of the traffic.</summary>
    public const string HealthyOperation = "Browse";

    public static Fault Throws { get; } = new("throws", "Pay");

    public static Fault Refuses { get; } = new("refuses", "Book");

    public static Fault[] All { get; } = [Throws, new("hangs", "Ship"), Refuses];
}
