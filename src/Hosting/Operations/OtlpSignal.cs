using System.Globalization;

namespace Quicksilver.Hosting;

/// <summary>
/// What the environment says of the export of one signal. The exporter reads only the variables that are for all signals, unless it is used for all of
/// them in one host (open-telemetry/opentelemetry-dotnet#4154). Source: the specification of the OTLP exporter.
/// </summary>
/// <param name="name"><c>LOGS</c>, <c>METRICS</c> or <c>TRACES</c>.</param>
internal sealed class OtlpSignal(string name, Func<string, string?> environment)
{
    private const string Prefix = "OTEL_EXPORTER_OTLP_";

    private static readonly string[] Options = ["ENDPOINT", "PROTOCOL", "HEADERS", "TIMEOUT", "COMPRESSION"];
    private static readonly string[] SharedOptions = ["CERTIFICATE", "CLIENT_KEY", "CLIENT_CERTIFICATE"];

    public bool IsOn => !"true".Equals(Read("OTEL_SDK_DISABLED"), StringComparison.OrdinalIgnoreCase) && (Read($"OTEL_{name}_EXPORTER") is { } exporters
        ? exporters.Split(',', StringSplitOptions.TrimEntries).Contains("otlp", StringComparer.OrdinalIgnoreCase)
        : (Own("ENDPOINT") ?? Valid(Prefix, "ENDPOINT")) is not null);

    /// <summary>The variables that are set and have no effect, with the reason. Without values: headers have secrets.</summary>
    public IEnumerable<(string Variable, string Why)> Ignored =>
        (from prefix in new[] { Prefix, $"{Prefix}{name}_" }
         from option in Options
         let why = Read(prefix + option) is { } value ? ProblemOf(option, value) : null
         where why is not null
         select (prefix + option, why))
        .Concat(SharedOptions.Where(option => Read($"{Prefix}{name}_{option}") is not null).Select(option => ($"{Prefix}{name}_{option}", $"use {Prefix}{option}")));

    /// <summary>The valid value of an option for this signal alone, or null.</summary>
    public string? Own(string option) => Valid($"{Prefix}{name}_", option);

    /// <summary>The valid value of an option for this signal, or else for all, or null.</summary>
    public string? Find(string option) => Own(option) ?? Valid(Prefix, option);

    private string? Valid(string prefix, string option) => Read(prefix + option) is { } value && ProblemOf(option, value) is null ? value : null;

    private string? Read(string variable) => environment(variable)?.Trim() is { Length: > 0 } value ? value : null;

    private static string? ProblemOf(string option, string value) => option switch
    {
        "ENDPOINT" when !Uri.TryCreate(value, UriKind.Absolute, out var uri) || uri.Scheme is not ("http" or "https") => "use a URL that starts with http:// or https://",
        "PROTOCOL" when value.ToUpperInvariant() is not ("GRPC" or "HTTP/PROTOBUF") => "use grpc or http/protobuf",
        "HEADERS" when !value.Split(',', StringSplitOptions.RemoveEmptyEntries).All(header => header.Contains('=')) => "write NAME=VALUE,NAME=VALUE",
        "TIMEOUT" when !int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds) || milliseconds == 0 => "use a positive number of milliseconds",
        "COMPRESSION" when value.ToUpperInvariant() is not ("GZIP" or "NONE") => "use gzip or none",
        _ => null,
    };
}
