using System.Net;
using System.Security.Cryptography;
using Duende.IdentityModel.Client;
using Duende.IdentityModel.OidcClient;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Login;

/// <summary>The authorization code flow with PKCE, whose answer a browser brings to a port on loopback (RFC 8252).</summary>
internal static class BrowserFlow
{
    public const string DefaultRedirect = "http://127.0.0.1/callback";

    private static readonly TimeSpan s_limit = TimeSpan.FromMinutes(10);

    /// <param name="port">Null for that of the redirect URI, or any free one.</param>
    public static async Task<TokenResponse> RunAsync(IssuerCalls issuer, string scope, int? port, Invocation run)
    {
        var registered = issuer.Issuer.Settings?.RedirectUri ?? DefaultRedirect;
        var callback = LoginSettings.IsLoopback(registered)
            ? new Uri(registered)
            : throw new LoginException("The stored redirect URI of the issuer is not on this machine. Name one with --redirect-uri.");
        AuthorizeState? asked = null;
        var answered = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var builder = WebApplication.CreateEmptyBuilder(new() { ContentRootPath = AppContext.BaseDirectory });
        builder.Services.AddSingleton<IHostLifetime, OwnedHostLifetime>();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(
            IPAddress.Loopback, port ?? (callback.IsDefaultPort ? 0 : callback.Port)));
        await using var server = builder.Build();
        server.Run(async context =>
        {
            // Any page can send a request to this port, and must not end the sign-in by it.
            var isOurs = context.Request.Path == callback.AbsolutePath && asked is not null
                && context.Request.Query["state"] == asked.State;
            context.Response.StatusCode = isOurs ? StatusCodes.Status200OK : StatusCodes.Status404NotFound;
            context.Response.ContentType = "text/plain";
            _ = isOurs && answered.TrySetResult(context.Request.QueryString.Value!);
            await context.Response.WriteAsync(
                isOurs ? "You can close this page. Your terminal shows the result." : "This is not the awaited sign-in.", run.Cancellation);
        });
        try
        {
            await server.StartAsync(run.Cancellation);
        }
        catch (IOException e)
        {
            throw new LoginException($"{e.Message} End the program that uses this port, such as another 'qs login', or use --device.");
        }

        // Providers compare the text, so a URI that was registered without a path gets none.
        var path = callback.AbsolutePath == "/" && !registered.EndsWith('/') ? "" : callback.AbsolutePath;
        var redirect = $"http://{callback.Host}:{new Uri(server.Urls.Single()).Port}{path}";
        var client = ClientOf(issuer, scope, redirect);

        // The standard makes a nonce optional in this flow, but Glewlwyd demands one.
        var (parameters, nonce) = (ParametersOf(issuer, scope), RandomNumberGenerator.GetHexString(32));
        parameters.Add("nonce", nonce);
        asked = await client.PrepareLoginAsync(parameters, run.Cancellation);
        await run.Errors.WriteLineAsync("Sign in with a browser:");
        await run.Errors.WriteLineAsync(asked.StartUrl);
        await run.Errors.WriteLineAsync($"Waiting at {redirect}. If the provider rejects that redirect URI, name the registered one with --redirect-uri.");
        if (run.Around.InputIsTyped && !HasBrowser(run))
        {
            await run.Errors.WriteLineAsync("A browser on another machine ends at a page that cannot be opened. Paste its address here.");
            _ = Task.Run(() => ReadPasted(run, asked.State, answered), CancellationToken.None);
        }

        if (run.Around.ErrorsAreSeen)
        {
            Desktop.TryOpen(new(asked.StartUrl));
        }

        try
        {
            var query = await answered.Task.WaitAsync(s_limit, TimeProvider.System, run.Cancellation);

            // The browser gets its page, but its idle connections do not delay the command.
            using var grace = new CancellationTokenSource(TimeSpan.FromSeconds(1));
            await server.StopAsync(grace.Token);
            var result = await client.ProcessResponseAsync(query, asked, cancellationToken: run.Cancellation);
            if (result.IsError)
            {
                throw issuer.Refusal(result.Error, result.ErrorDescription);
            }

            // PKCE ties the code to this sign-in, so a provider that leaves the nonce out is accepted.
            return Api.Jwt.ClaimsOf(result.IdentityToken ?? "")?.ValuesOf("nonce").Any(given => given != nonce) == true
                ? throw new LoginException("The issuer has answered with the token of another sign-in. Run 'qs login' again.")
                : result.TokenResponse;
        }
        catch (TimeoutException)
        {
            throw issuer.Refusal("expired_token", null);
        }
    }

    public static bool HasBrowser(Invocation run) =>
        run.Around.ErrorsAreSeen && ThisProcess.HasDesktop && Variables.Find("SSH_CONNECTION") is null;

    /// <summary>A read of a terminal cannot be cancelled, so it ends with the process.</summary>
    private static void ReadPasted(Invocation run, string state, TaskCompletionSource<string> answered)
    {
        var input = new StreamReader(run.Around.Input());
        while (!answered.Task.IsCompleted && input.ReadLine() is { } line)
        {
            if (Uri.TryCreate(line.Trim(), UriKind.Absolute, out var pasted) && pasted.IsLoopback
                && QueryHelpers.ParseQuery(pasted.Query).GetValueOrDefault("state") == state)
            {
                answered.TrySetResult(pasted.Query);
            }
            else
            {
                run.Errors.WriteLine("That is not the address at which this sign-in ends. Paste all of it, from http:// on.");
            }
        }
    }

    private static Parameters ParametersOf(IssuerCalls issuer, string scope) =>
        Api.OfflineAccess.NeedsConsent(issuer.Issuer.Url, scope.Split(' ')) ? new() { { "prompt", "consent" } } : [];

    private static OidcClient ClientOf(IssuerCalls issuer, string scope, string redirect) => new(new()
    {
        ClientId = issuer.Issuer.ClientId, Scope = scope, RedirectUri = redirect, LoadProfile = false, HttpClientFactory = _ => issuer.Http,
        ClientSecret = issuer.Issuer.Settings?.PublicSecret, TokenClientCredentialStyle = ClientCredentialStyle.PostBody,

        // A node checks the signature before the token is saved.
        Policy = { RequireIdentityTokenSignature = false, Discovery = { RequireKeySet = false } },
        ProviderInformation = new()
        {
            IssuerName = issuer.Issuer.Url, KeySet = new(), TokenEndpoint = IssuerCalls.HttpsUrl(issuer.Document.TokenEndpoint).AbsoluteUri,
            AuthorizeEndpoint = IssuerCalls.HttpsUrl(
                issuer.Document.AuthorizeEndpoint ?? throw new LoginException("The issuer offers only --device.")).AbsoluteUri,
        },
    });
}
