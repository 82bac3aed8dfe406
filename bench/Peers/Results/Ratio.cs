using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quicksilver.Peers.Results;

/// <summary>A figure of Quicksilver divided by that of a peer in the same round, over all rounds. One line of a file of results.</summary>
/// <param name="IsTime">True where less is better; else it is a ratio of rates.</param>
internal sealed record Ratio(string What, string Against, double Median, double Lowest, double Highest, bool IsTime = false)
{
    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault, RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true,
    };

    /// <param name="rounds">The ratio of each round; one at least.</param>
    public static Ratio Of(string what, string against, IEnumerable<double> rounds, bool isTime = false)
    {
        var sorted = rounds.Select(ratio => Math.Round(ratio, 4)).Order().ToList();
        return new(what, against, MedianOf(sorted), sorted[0], sorted[^1], isTime);
    }

    /// <summary>Of an even number of values, the mean of the two in the middle.</summary>
    public static double MedianOf(IEnumerable<double> values)
    {
        var sorted = values.Order().ToList();
        return (sorted[(sorted.Count - 1) / 2] + sorted[sorted.Count / 2]) / 2;
    }

    public string Range() => string.Create(CultureInfo.InvariantCulture, $"{Median:0.00} ({Lowest:0.00} to {Highest:0.00})");

    public override string ToString() => $"{What}, to {Against}: {Range()}";

    public static void Append(string file, IEnumerable<Ratio> ratios) =>
        File.AppendAllLines(file, ratios.Select(ratio => JsonSerializer.Serialize(ratio, Json)));

    /// <summary>Throws <see cref="JsonException"/>.</summary>
    public static Ratio Parse(string line) => JsonSerializer.Deserialize<Ratio>(line, Json) ?? throw new JsonException("The line is null.");
}
