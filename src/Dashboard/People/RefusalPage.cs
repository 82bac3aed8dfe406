using Microsoft.AspNetCore.Http;
using Quicksilver.Model;
using static System.Net.WebUtility;

namespace Quicksilver.Dashboard;

/// <summary>A sign-in or its renewal has failed. The message is for the person, and has no token.</summary>
internal sealed class SignInException(string why, int status = StatusCodes.Status403Forbidden) : Exception(why)
{
    public int Status => status;

    /// <summary>Set if the issuer knows the person, and no rule matches.</summary>
    public Person? Person { get; init; }

    public static SignInException Unavailable(string why) => new(why, StatusCodes.Status503ServiceUnavailable);
}

/// <summary>Tells a person who they are, why they are not signed in, and whom to ask. It names only their own claims.</summary>
internal sealed class RefusalPage(SignInException failure, DashboardSignIn signIn)
{
    private const int MaxWhyLength = 1_000, MaxValues = 30;

    private static readonly string[] s_shown = ["sub", "roles", "groups"];

    private readonly TokenClaims? _claims = failure.Person is { } person ? TokenClaims.OfJson(person.Claims) : null;

    /// <summary>For the log, and for clients that are not browsers.</summary>
    public string Text => $"The sign-in has failed: {Why}" + (_claims is null
        ? ""
        : string.Concat(s_shown.Select(name => $" Your claim '{name}' is {_claims.Describe(name)}."))
            + " An administrator adds a rule with qs access trust.");

    private string Why => failure.Message[..Math.Min(failure.Message.Length, MaxWhyLength)].TrimEnd('.', ' ') + ".";

    private string Contact => HtmlEncode(signIn.Contact ?? "an administrator of this cluster");

    public Task WriteAsync(HttpContext context)
    {
        var isBrowser = $"{context.Request.Headers.Accept}".Contains("text/html", StringComparison.OrdinalIgnoreCase);
        context.Response.StatusCode = failure.Status;
        context.Response.ContentType = $"text/{(isBrowser ? "html" : "plain")}; charset=utf-8";
        return context.Response.WriteAsync(isBrowser ? Html : Text, context.RequestAborted);
    }

    private string Html => $"""
        <!doctype html>
        <html lang="en">
        <head>
        <meta charset="utf-8">
        <meta name="viewport" content="width=device-width">
        <title>Not signed in · Quicksilver</title>
        <link rel="icon" href="data:,">
        <link rel="stylesheet" href="../dashboard.css">
        </head>
        <body><main class="signin"><p class="brand">Quicksilver</p>{(_claims is null ? Failure : Refusal)}</main></body>
        </html>
        """;

    private string Failure => $"""
        <h1>The sign-in has failed</h1>
        <p class="notice failed">{HtmlEncode(Why)}</p>
        <p>If it fails again, send this message to {Contact}.</p>
        <a class="button main" href="start">Try again</a>
        <a class="button" href="../">Back to the dashboard</a>
        """;

    private string Refusal => $"""
        <h1>You have no access to this dashboard</h1>
        <p>You are <b><bdi>{HtmlEncode(failure.Person!.Name)}</bdi></b>. {HtmlEncode(Why)}</p>
        <p>Ask <b>{Contact}</b> for access, and send them these details:</p>
        <dl>{string.Concat(s_shown.Select(Row))}</dl>
        <a class="button main" href="start">Try again</a>
        <a class="button" href="start?prompt=login">Use another account</a>
        <details><summary>For administrators</summary>
        <p>This command gives all people with a claim the rights of a principal:</p>
        <code>qs access trust PRINCIPAL --issuer {HtmlEncode(signIn.Issuer)} --claim NAME=VALUE</code>
        </details>
        """;

    private string Row(string name)
    {
        var values = _claims!.ValuesOf(name);
        var shown = values.Count == 0 ? "<i>none</i>" : HtmlEncode(string.Join(", ", values.Take(MaxValues)));
        return $"<dt>{name}</dt><dd>{shown}{(values.Count > MaxValues ? $" and {values.Count - MaxValues} more" : "")}</dd>";
    }
}
