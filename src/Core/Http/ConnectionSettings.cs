using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;

namespace Quicksilver.Core;

/// <summary>A connection string. No message quotes it, as it may contain a secret.</summary>
internal sealed partial class ConnectionSettings
{
    public const string Name = "quicksilver";

    /// <summary>The connection string of an application that is to load nothing, as in its tests.</summary>
    public const string None = "none";

    private const string Form = "Write the URL of a node's HTTP port, such as http://127.0.0.1:8081, "
        + "or Endpoint=URL[,URL];Credentials=FILE;Secret=SECRET;Token=FILE;Authority=FILE. The .NET client also takes Gateway=HOST:PORT[,HOST:PORT];Certificate=FILE.";

    /// <summary>In the order of preference; each ends with a slash.</summary>
    public Uri[] Endpoints { get; private set; } = [];

    public string? Credentials { get; private set; }

    public string? Secret { get; private set; }

    /// <summary>The file with the token of an outside issuer.</summary>
    public string? Token { get; private set; }

    /// <summary>That the token is to stand for, if it may stand for several.</summary>
    public string? Principal { get; private set; }

    public string? Authority { get; private set; }

    /// <summary>The Orleans gateways, which only the .NET client uses.</summary>
    public string[] Gateways { get; private set; } = [];

    /// <summary>The file with the client's certificate for <see cref="Gateways"/>.</summary>
    public string? Certificate { get; private set; }

    public string? CertificateKey { get; private set; }

    public bool IsNone => Endpoints.Length == 0 && Gateways.Length == 0;

    /// <summary>For settings and flags, which need an endpoint.</summary>
    public static ConnectionSettings Parse(string? text) => ParseAny(text) is var settings && settings is { Endpoints: [], IsNone: false }
        ? throw Invalid("it has only Gateway, but settings and flags use the HTTP port of a node. Add Endpoint=URL.")
        : settings;

    /// <param name="key">The name of the connection string, for the message if it is missing.</param>
    public static ConnectionSettings ParseAny(string? text, string key = Name)
    {
        if (string.IsNullOrWhiteSpace(text))
        {
            throw new InvalidOperationException(
                $"The setting ConnectionStrings:{key} is missing. {Form} For a test without a cluster, write {None}.");
        }

        var settings = new ConnectionSettings();
        if (text.Trim().Equals(None, StringComparison.OrdinalIgnoreCase))
        {
            return settings;
        }

        foreach (var (name, value) in PartsOf(BeforeBareUrl().Replace(text, "Endpoint=")))
        {
            switch (name.ToUpperInvariant())
            {
                case "ENDPOINT":
                    settings.Endpoints = [.. settings.Endpoints, .. value.Split(',', StringSplitOptions.TrimEntries).Select(EndpointOf)];
                    break;
                case "GATEWAY":
                    settings.Gateways = [.. settings.Gateways, .. value.Split(',', StringSplitOptions.TrimEntries)];
                    break;
                case "CREDENTIALS" or "SECRET" or "AUTHORITY" or "TOKEN" or "PRINCIPAL" or "CERTIFICATE" or "CERTIFICATEKEY" when value.Length == 0:
                    throw Invalid($"its part {char.ToUpperInvariant(name[0])}{name[1..]} is empty.");
                case "CREDENTIALS":
                    settings.Credentials = Path.GetFullPath(value);
                    break;
                case "SECRET":
                    settings.Secret = value.All(c => c is > ' ' and <= '~') ? value : throw Invalid("Secret is not what qs access secret add printed.");
                    break;
                case "TOKEN":
                    settings.Token = value.StartsWith("eyJ", StringComparison.Ordinal)
                        ? throw Invalid("Token must name a file, because a token expires.")
                        : Path.GetFullPath(value);
                    break;
                case "PRINCIPAL":
                    settings.Principal = value.All(c => c is > ' ' and <= '~') ? value : throw Invalid("Principal is not a name.");
                    break;
                case "AUTHORITY":
                    settings.Authority = Path.GetFullPath(value);
                    break;
                case "CERTIFICATE":
                    settings.Certificate = Path.GetFullPath(value);
                    break;
                case "CERTIFICATEKEY":
                    settings.CertificateKey = Path.GetFullPath(value);
                    break;
                default:
                    throw Invalid($"it has an unknown part. {Form}");
            }
        }

        return settings switch
        {
            { IsNone: true } => throw Invalid($"it has no endpoint. {Form}"),
            { Gateways: [], Certificate: not null } => throw Invalid("Certificate needs Gateway=HOST:PORT. An endpoint takes Credentials."),
            { Endpoints: [] } when (settings.Credentials ?? settings.Secret ?? settings.Token) is not null =>
                throw Invalid("Credentials, Secret and Token need Endpoint=URL. A gateway takes a Certificate."),
            { Credentials: not null, Secret: not null } => throw Invalid("it has both Credentials and Secret. Remove one."),
            { Token: not null } when settings.ProblemWithToken() is { } problem => throw Invalid(problem),
            { Secret: not null } or { Authority: not null } when settings.Endpoints.Any(endpoint => endpoint.Scheme != Uri.UriSchemeHttps) =>
                throw Invalid("Secret and Authority need endpoints with https://."),
            _ => settings,
        };
    }

    /// <summary>Why the token of an outside issuer cannot be used with the other parts, or null.</summary>
    public string? ProblemWithToken() =>
        (Credentials ?? Secret) is not null ? "it has Credentials or Secret, and there is a token too. Remove one."
        : Endpoints.Any(endpoint => endpoint.Scheme != Uri.UriSchemeHttps) ? "a token needs endpoints with https://."
        : null;

    /// <summary>Quotes that do not pair are ignored: connection strings that have them are in use.</summary>
    private static List<(string Name, string Value)> PartsOf(string text) =>
        PartReader.TryRead(text) ?? PartReader.TryRead(text.Replace("\"", "", StringComparison.Ordinal))
        ?? throw Invalid($"a part is neither a URL nor NAME=VALUE. Put a value that has a semicolon in double quotes. {Form}");

    [GeneratedRegex("""(?<=^|;)(?=\s*"?\s*https?://)""", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex BeforeBareUrl();

    private static Uri EndpointOf(string text) =>
        Uri.TryCreate(text.TrimEnd('/') + "/", UriKind.Absolute, out var uri) && uri is { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" }
            ? uri
            : throw Invalid($"an endpoint is not a URL with http:// or https://, or has a user or a query. {Form}");

    private static InvalidOperationException Invalid(string problem) => new($"The connection string of Quicksilver is not valid: {problem}");

    /// <summary>
    /// Gets the parts in their order. The builder alone would keep only the last endpoint, and drop an empty secret
    /// silently.
    /// </summary>
    private sealed class PartReader : DbConnectionStringBuilder
    {
        private readonly List<(string Name, string Value)> _parts = [];

        /// <summary>Null if the syntax is wrong.</summary>
        public static List<(string Name, string Value)>? TryRead(string text)
        {
            try
            {
                return new PartReader { ConnectionString = text }._parts;
            }
            catch (ArgumentException)
            {
                return null;
            }
        }

        [AllowNull]
        public override object this[string keyword]
        {
            get => base[keyword];
            set => _parts.Add((keyword, value as string ?? ""));
        }

        public override bool Remove(string keyword)
        {
            _parts.Add((keyword, ""));
            return false;
        }
    }
}
