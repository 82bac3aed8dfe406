namespace Quicksilver.Model;

/// <summary>
/// What <c>qs login</c> needs at one issuer, as the row <c>login/ISSUER</c> has it. Nodes tell all of it to callers without credentials.
/// </summary>
/// <param name="PublicSecret">The secret that some providers demand of installed programs, and do not treat as confidential.</param>
/// <param name="RedirectUri">Passes <see cref="IsLoopback"/>. Without a port, any free one is used.</param>
/// <param name="Scopes">Null for the default.</param>
internal sealed record LoginSettings(
    string? PublicSecret = null, string? RedirectUri = null, string[]? Scopes = null, bool NoDeviceFlow = false)
{
    public const string Prefix = "login/";

    public static LoginSettings None { get; } = new();

    public static bool IsLoopback(string uri) =>
        Uri.TryCreate(uri, UriKind.Absolute, out var url)
        && url is { Scheme: "http", Host: "127.0.0.1" or "localhost", UserInfo: "", Query: "", Fragment: "" };

    /// <summary>Null for an invalid row. Read at apply, so it does not parse the URI: runtimes could judge one differently.</summary>
    public static LoginSettings? Read(ReadOnlySpan<byte> row)
    {
        if (RowWords.Read(row) is not [_, ..] lines
            || !lines.TrueForAll(line => line is ["secret" or "redirect" or "scope", _] or ["device", "no"]))
        {
            return null;
        }

        var values = lines.ToLookup(line => line[0], line => line[1], StringComparer.Ordinal);
        return new(
            values["secret"].LastOrDefault(), values["redirect"].LastOrDefault(), values.Contains("scope") ? [.. values["scope"]] : null,
            values.Contains("device"));
    }

    /// <summary>Null if nothing is set.</summary>
    public string? ToRow()
    {
        static string Lines(string word, params IEnumerable<string?> values) =>
            string.Concat(values.OfType<string>().Select(value => $"{word} {RowWords.Escape(value)}\n"));
        var row = Lines("secret", [PublicSecret]) + Lines("redirect", [RedirectUri]) + Lines("scope", Scopes ?? [])
            + (NoDeviceFlow ? "device no\n" : "");
        return row == "" ? null : row;
    }
}
