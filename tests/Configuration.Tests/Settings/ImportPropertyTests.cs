using System.Text.Json;
using CsCheck;
using Microsoft.Extensions.Configuration;
using Quicksilver.Cli.Import;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: an imported appsettings.json gives an application what the file gave it. Method: random files through the reader
/// of qs import and the provider's map, compared with Microsoft's JSON provider: every setting, and bound options. A
/// failure prints its seed for CsCheck_Seed.
/// </summary>
public sealed class ImportPropertyTests
{
    private static readonly Gen<string> Names = Gen.OneOf(
        "a", "A", "b", "Shop", "0", "1", "a:b", ":a", "b:", "", "/api", "a/b", "a__b", "_", "x.json", ".JSON", "a.b", " ", "ü",
            "😀", "\"", "\n");

    private static readonly Gen<string> Texts = Gen.OneOf(
        "", " x ", "true", "null", "[1]", "Café", "a\nb \r\n", "\0", "a\0b\0", "\uFEFFa", "C:\\new", "\"", "😀", "// no", "\u2028")
            .Select(Quote);

    private static readonly Gen<string> Numbers = Gen.OneOf("0", "-1", "443");
    private static readonly Gen<string> Booleans = Gen.OneOf("true", "false");
    private static readonly Gen<string> Scalars = Gen.OneOf(Texts, Numbers, Booleans, Gen.OneOf("null", "0.190", "1E+3"));
    private static readonly Gen<string> Commas = Gen.OneOf(",", ",\n", ", /* c */ ", ", // c\r\n");

    [Fact]
    public void Every_setting_equals_that_of_the_json_provider() => ObjectOf(Any(3)).Where(IsValid).Sample(
        json =>
        {
            if (IsRejectedAsAmbiguous(json))
            {
                return;
            }

            var imported = new Imported(ImportFormat.AppSettings, json, "base/");
            Assert.Empty(imported.Problems);
            Assert.Equal(Listed(Imported.ByMicrosoft(json)), Listed(imported.Settings("base/")));
        },
        iter: Soak.Rounds(1) * 1000, threads: 1);

    [Fact]
    public void Bound_options_equal_those_of_the_json_provider() =>
        Options(2).Where(json => IsValid(json) && !IsRejectedAsAmbiguous(json)).Sample(
        json => Assert.Equal(
            JsonSerializer.Serialize(Imported.ByMicrosoft(json).Get<Gate>()),
            JsonSerializer.Serialize(new Imported(ImportFormat.AppSettings, json).Settings().Get<Gate>())),
        iter: Soak.Rounds(1) * 300, threads: 1);

    private static Gen<string> Any(int depth) =>
        depth == 0 ? Scalars : Gen.OneOf(Scalars, ArrayOf(Any(depth - 1)), ObjectOf(Any(depth - 1)));

    private static Gen<string> Options(int depth)
    {
        var inner = depth == 0 ? Gen.Const("{}") : Options(depth - 1);

        // If a name occurs in two spellings, either can be the key of a dictionary.
        var routes = ObjectOf(Scalars).Where(json => !json.Contains("\"A\""));
        return Gen.Select(
            Gen.Select(
                Member("Name", Scalars), Member("open", Booleans), Member("Port", Numbers), Member("Allowed", ArrayOf(Scalars)),
                (a, b, c, d) => a + b + c + d),
            Member("Ports", ArrayOf(Numbers)), Member("Routes", routes), Member("Inner", inner), Member("Gates", ArrayOf(inner)),
            (a, b, c, d, e) => $"{{{a}{b}{c}{d}{e}}}");
    }

    private static Gen<string> Member(string name, Gen<string> value) =>
        Gen.Frequency((2, Gen.Const("")), (1, Gen.Const($"\"{name}\":null,")), (4, value.Select(text => $"\"{name}\":{text},")));

    private static Gen<string> ArrayOf(Gen<string> item) =>
        Gen.Select(item.Array[0, 3], Commas, (items, comma) => $"[{string.Join(comma, items)}]");

    private static Gen<string> ObjectOf(Gen<string> value) => Gen.Select(
        Gen.Select(Names, value, (name, text) => $"{Quote(name)}: {text}").Array[0, 4], Commas, (members, comma) =>
            $"{{{string.Join(comma, members)}}}");

    private static string Quote(string text) => JsonSerializer.Serialize(text);

    private static bool IsValid(string json) => Record.Exception(() => Imported.ByMicrosoft(json)) is null;

    /// <summary>
    /// .NET takes some files that have a path twice, such as an array and an object. An import may reject those, with the
    /// line.
    /// </summary>
    private static bool IsRejectedAsAmbiguous(string json)
    {
        var root = JsonElement.Parse(json, new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        var paths = PathsOf(root, "").ToList();
        return paths.Distinct(StringComparer.OrdinalIgnoreCase).Count() < paths.Count
            && Record.Exception(() => new Imported(ImportFormat.AppSettings, json)) is FormatException error
            && error.Message.Contains("twice, once in line");
    }

    private static IEnumerable<string> PathsOf(JsonElement value, string path) =>
        Core.JsonFile.Children(value).SelectMany(child => PathsOf(child.Value, $"{path}:{child.Name}")).Append(path);

    private static List<(string, string?)> Listed(IConfiguration settings) =>
        [.. settings.AsEnumerable().Select(pair => (pair.Key.ToUpperInvariant(), pair.Value))
            .OrderBy(pair => pair.Item1, StringComparer.Ordinal)];

    public sealed class Gate
    {
        public string? Name { get; set; } = "default";

        public bool? Open { get; set; }

        public int? Port { get; set; } = 80;

        public string?[]? Allowed { get; set; }

        public List<int>? Ports { get; set; } = [1];

        public Dictionary<string, string?>? Routes { get; set; }

        public Gate? Inner { get; set; }

        public List<Gate>? Gates { get; set; }
    }
}
