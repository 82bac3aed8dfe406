using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Trust;
using Quicksilver.Model;

namespace Quicksilver.Cli.Login;

/// <summary>The options for <see cref="LoginSettings"/>. An administrator stores them, and one sign-in can override them.</summary>
internal sealed class LoginOptions
{
    public Option<string?> Secret { get; } = IssuerCommands.Text(
        "--public-secret", "TEXT", "The secret of a desktop client, which Google demands, or none. Nodes tell a stored one to every caller");

    public Option<string?> Redirect { get; } = IssuerCommands.Text(
        "--redirect-uri", "URI", $"Registered redirect URI of qs login. Without a port, any free one is used. Default: the stored one; none for {BrowserFlow.DefaultRedirect}");

    public Option<string[]> Scopes { get; } = new("--scope")
    {
        Description = "Scope for qs login; repeat it for more. Default: the stored ones; none for those of profile, email, groups and offline_access that the issuer offers",
    };

    /// <summary>Throws <see cref="FormatException"/>.</summary>
    public LoginSettings Override(LoginSettings stored, ParseResult parsed) => stored with
    {
        PublicSecret = parsed.Choose(Secret, stored.PublicSecret, text => text.Trim() is [_, ..] secret ? secret : stored.PublicSecret),
        RedirectUri = parsed.Choose(Redirect, stored.RedirectUri, uri => LoginSettings.IsLoopback(uri)
            ? uri
            : throw new FormatException("--redirect-uri must be at http://127.0.0.1 or http://localhost, as http://localhost:8400/callback.")),
        Scopes = parsed.GetValue(Scopes) switch
        {
            null or [] => stored.Scopes,
            [KeptOptions.None] => null,
            var scopes => [.. scopes.SelectMany(scope => scope.Split([' ', ','], StringSplitOptions.RemoveEmptyEntries))],
        },
    };
}
