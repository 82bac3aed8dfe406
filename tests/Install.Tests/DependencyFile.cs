using System.Text.Json.Nodes;

namespace Quicksilver.Install.Tests;

/// <summary>The deps.json of a program.</summary>
internal static class DependencyFile
{
    /// <summary>The version of each package that the program runs with.</summary>
    public static Dictionary<string, string> PackagesOf(string path) => JsonNode.Parse(File.ReadAllText(path))!["libraries"]!.AsObject()
        .Where(library => (string?)library.Value!["type"] == "package")
        .Select(library => library.Key.Split('/'))
        .ToDictionary(parts => parts[0], parts => parts[1]);
}
