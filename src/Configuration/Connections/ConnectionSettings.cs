namespace Quicksilver.Configuration;

/// <summary>A connection string. No message quotes it, as it may contain a secret.</summary>
internal sealed class ConnectionSettings
{
    public const string Name = "quicksilver";

    private const string Form = "Write the URL of a node's HTTP port, such as http://127.0.0.1:8081, or Endpoint=URL[,URL];Credentials=FILE;Secret=SECRET;Authority=FILE.";

    /// <summary>In the order of preference; each ends with a slash.</summary>
    public Uri[] Endpoints { get; private set; } = [];

    public string? Credentials { get; private set; }

    public string? Secret { get; private set; }

    public string? Authority { get; private set; }

    public static ConnectionSettings Parse(string? text)
    {
        if (string.IsNullOrWhiteSpace(text))
        {
            throw new InvalidOperationException($"The setting ConnectionStrings:{Name} is missing. {Form}");
        }

        var settings = new ConnectionSettings();
        foreach (var part in text.Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            var pair = part.Split('=', 2, StringSplitOptions.TrimEntries);
            var value = pair[^1].Trim('"');
            switch (pair.Length == 1 ? "ENDPOINT" : pair[0].ToUpperInvariant())
            {
                case "ENDPOINT":
                    settings.Endpoints = [.. settings.Endpoints, .. value.Split(',', StringSplitOptions.TrimEntries).Select(EndpointOf)];
                    break;
                case "CREDENTIALS" or "SECRET" or "AUTHORITY" when value.Length == 0:
                    throw Invalid($"its part {pair[0]} is empty.");
                case "CREDENTIALS":
                    settings.Credentials = Path.GetFullPath(value);
                    break;
                case "SECRET":
                    settings.Secret = value.All(c => c is > ' ' and <= '~') ? value : throw Invalid("Secret is not what qs access secret add printed.");
                    break;
                case "AUTHORITY":
                    settings.Authority = Path.GetFullPath(value);
                    break;
                default:
                    throw Invalid($"it has an unknown part. {Form}");
            }
        }

        return settings switch
        {
            { Endpoints: [] } => throw Invalid($"it has no endpoint. {Form}"),
            { Credentials: not null, Secret: not null } => throw Invalid("it has both Credentials and Secret. Remove one."),
            { Secret: not null } or { Authority: not null } when settings.Endpoints.Any(endpoint => endpoint.Scheme != Uri.UriSchemeHttps) =>
                throw Invalid("Secret and Authority need endpoints with https://."),
            _ => settings,
        };
    }

    private static Uri EndpointOf(string text) =>
        Uri.TryCreate(text.TrimEnd('/') + "/", UriKind.Absolute, out var uri) && uri is { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" }
            ? uri
            : throw Invalid($"an endpoint is not a URL with http:// or https://, or has a user or a query. {Form}");

    private static InvalidOperationException Invalid(string problem) => new($"The connection string of Quicksilver is not valid: {problem}");
}
