using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.OpenIdConnect;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Quicksilver.Api;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// The authorization code flow with PKCE at one issuer, by the handler of ASP.NET Core. It has services of its own, so that an application
/// that hosts the dashboard keeps its authentication, and its log gets no token.
/// </summary>
internal sealed class CodeFlow : IDisposable
{
    public const string CallbackPath = "/signin/callback";

    private const string Scheme = OpenIdConnectDefaults.AuthenticationScheme;

    private readonly ServiceProvider _services;
    private readonly HttpClient _http;
    private readonly ClientAuthentication _authentication;

    /// <summary>Of one callback. The token counts only once the handler has made all its checks.</summary>
    public sealed class Outcome
    {
        public string? Token { get; set; }

        public bool IsValid { get; set; }

        public string Problem { get; set; } = "the issuer has sent no token";
    }

    public CodeFlow(Issuer issuer, DashboardSignIn signIn, IDataProtectionProvider keys, TimeProvider time)
    {
        Row = issuer.ToString();
        _http = new IssuerClient(issuer).Open(new(issuer.Url), outer: _authentication = new(signIn));
        var services = new ServiceCollection().AddSingleton(keys).AddSingleton(time)
            .AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance).AddLogging();
        services.AddAuthentication().AddOpenIdConnect(options => Configure(options, issuer, signIn));
        _services = services.BuildServiceProvider();
    }

    /// <summary>Of the issuer that it was made for.</summary>
    public string Row { get; }

    private void Configure(OpenIdConnectOptions options, Issuer issuer, DashboardSignIn signIn)
    {
        (options.Authority, options.Backchannel) = (issuer.Url, _http);
        (options.ClientId, options.ClientSecret) = (signIn.ClientId, signIn.ClientSecret);
        (options.ResponseType, options.ResponseMode) = (OpenIdConnectResponseType.Code, OpenIdConnectResponseMode.Query);
        (options.CallbackPath, options.SignInScheme, options.DisableTelemetry) = (CallbackPath, "unused", true);
        options.PushedAuthorizationBehavior = PushedAuthorizationBehavior.Disable;
        signIn.Scopes.ToList().ForEach(options.Scope.Add);
        foreach (var cookie in new[] { options.CorrelationCookie, options.NonceCookie })
        {
            // Lax, because the browser comes back from another site.
            (cookie.SameSite, cookie.Path) = (SameSiteMode.Lax, "/");
            cookie.SecurePolicy =
                signIn.Address?.Scheme == Uri.UriSchemeHttps ? CookieSecurePolicy.Always : CookieSecurePolicy.SameAsRequest;
        }

        options.Events.OnRedirectToIdentityProvider = redirect =>
        {
            var message = redirect.ProtocolMessage;
            message.RedirectUri = signIn.Address is { } address ? address.AbsoluteUri.TrimEnd('/') + CallbackPath : message.RedirectUri;
            return Task.CompletedTask;
        };
        options.Events.OnAuthorizationCodeReceived = _authentication.ChooseAsync;
        options.Events.OnTokenValidated = validated =>
            Note(validated.HttpContext, outcome => outcome.Token = validated.TokenEndpointResponse?.IdToken);
        options.Events.OnTicketReceived = received =>
        {
            received.HandleResponse();
            return Note(received.HttpContext, outcome => outcome.IsValid = true);
        };
        options.Events.OnRemoteFailure = failed =>
        {
            failed.HandleResponse();
            return Note(failed.HttpContext, outcome => outcome.Problem = ProblemOf(failed.Failure) ?? outcome.Problem);
        };
    }

    private static string? ProblemOf(Exception? failure) => failure?.Data["error"] is string error
        ? $"the issuer answers '{error}'{(failure.Data["error_description"] is string { Length: > 0 } detail ? $": {detail}" : "")}"
        : failure?.Message;

    private static Task Note(HttpContext context, Action<Outcome> change)
    {
        change(context.Features.Get<Outcome>()!);
        return Task.CompletedTask;
    }

    /// <summary>Sends the browser to the issuer. Throws <see cref="InvalidOperationException"/> if that does not answer.</summary>
    /// <param name="path">Of the request, below the dashboard's root.</param>
    public Task StartAsync(HttpContext context, string path) =>
        RunAsync(context, path, () => context.ChallengeAsync(Scheme, new AuthenticationProperties { RedirectUri = "/" }));

    public async Task<Outcome> FinishAsync(HttpContext context)
    {
        var outcome = new Outcome();
        context.Features.Set(outcome);
        await RunAsync(context, CallbackPath, async () =>
        {
            var handlers = context.RequestServices.GetRequiredService<IAuthenticationHandlerProvider>();
            var handler = (IAuthenticationRequestHandler)(await handlers.GetHandlerAsync(context, Scheme).ConfigureAwait(false))!;
            await handler.HandleRequestAsync().ConfigureAwait(false);
        }).ConfigureAwait(false);
        return outcome;
    }

    /// <summary>Shows the handler its own services, and the dashboard's root as the base of the path.</summary>
    private async Task RunAsync(HttpContext context, string path, Func<Task> work)
    {
        var request = context.Request;
        var before = (context.RequestServices, request.PathBase, request.Path);
        using var scope = _services.CreateScope();
        (context.RequestServices, request.PathBase, request.Path) =
            (scope.ServiceProvider, (request.PathBase + request.Path).Value![..^path.Length], path);
        try
        {
            await work().ConfigureAwait(false);
        }
        finally
        {
            (context.RequestServices, request.PathBase, request.Path) = before;
        }
    }

    public void Dispose()
    {
        _services.Dispose();
        _http.Dispose();
        _authentication.Dispose();
    }
}
