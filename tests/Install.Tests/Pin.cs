using System.Xml.Linq;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>The two ends of the versions of a dependency, from Directory.Packages.props.</summary>
internal sealed record Pin(string Newest, string? Oldest, string? OldestOnNet8)
{
    public static Dictionary<string, Pin> All { get; } = XDocument.Load(Repository.PathOf("Directory.Packages.props"))
        .Descendants("PackageVersion")
        .Where(pin => pin.Attribute("Include") is not null)
        .ToDictionary(
            pin => pin.Attribute("Include")!.Value,
            pin => new Pin(
                pin.Attribute("Version")!.Value.Trim('[', ']'), pin.Attribute("Oldest")?.Value.Trim('[', ']'),
                pin.Attribute("OldestOnNet8")?.Value));

    public static Pin Orleans => All["Microsoft.Orleans.Client"];
}
