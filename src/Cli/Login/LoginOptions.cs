using System.CommandLine;
using Quicksilver.Cli.Trust;
using Quicksilver.Model;

namespace Quicksilver.Cli.Login;

/// <summary>The options for <see cref="LoginSettings"/>. An administrator stores them, and one sign-in can override them.</summary>
internal sealed class LoginOptions
{
    public Option<string?> Secret { get; } = IssuerCommands.Text(
        "--public-secret", "TEXT", "The secret of a desktop client, which Google demands. Nodes tell a stored one to every caller");

    public Option<string?> Redirect { get; } = IssuerCommands.Text(
        "--redirect-uri", "URI", $"Registered redirect URI of qs login. Without a port, any free one is used. Default: {BrowserFlow.DefaultRedirect}");

    public Option<string[]> Scopes { get; } = new("--scope")
    {
        Description = "Scope for qs login; repeat it for more. Default: those of profile, email, groups and offline_access that the issuer offers",
    };

    /// <summary>Throws <see cref="FormatException"/>.</summary>
    public LoginSettings Override(LoginSettings stored, ParseResult parsed) => stored with
    {
        PublicSecret = parsed.GetValue(Secret)?.Trim() is [_, ..] secret ? secret : stored.PublicSecret,
        RedirectUri = parsed.GetValue(Redirect) is not { } uri ? stored.RedirectUri
            : LoginSettings.IsLoopback(uri) ? uri
            : throw new FormatException("--redirect-uri must be at http://127.0.0.1 or http://localhost, as http://localhost:8400/callback."),
        Scopes = parsed.GetValue(Scopes) is [_, ..] scopes
            ? [.. scopes.SelectMany(scope => scope.Split([' ', ','], StringSplitOptions.RemoveEmptyEntries))]
            : stored.Scopes,
    };
}
