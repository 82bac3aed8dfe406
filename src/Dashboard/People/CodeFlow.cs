using System.Text;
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
    private const string AsItem = "as", PromptItem = "prompt";

    private readonly ServiceProvider _services;
    private readonly DashboardSignIn _signIn;

    /// <summary>The state of a flow is encrypted with a key that its browser keeps, so any dashboard can finish it.</summary>
    private readonly AsyncLocal<string?> _browserKey = new();

    /// <summary>Of one callback. The token counts only once the handler has made all its checks.</summary>
    public sealed class Outcome
    {
        public IssuerTokens? Tokens { get; set; }

        public AuthenticationProperties? State { get; set; }

        public string? As => State?.GetString(AsItem);

        public bool IsSilent => State?.GetString(PromptItem) == OpenIdConnectPrompt.None;

        public bool IsValid { get; set; }

        public string Problem { get; set; } = "The issuer has sent no token.";
    }

    public CodeFlow(Issuer issuer, DashboardSignIn signIn, TimeProvider time)
    {
        (Issuer, _signIn, Backchannel) = (issuer, signIn, new(issuer, signIn, time));
        var keys = new SecretBox(() => Encoding.UTF8.GetBytes($"{_browserKey.Value} {signIn.ClientSecret}"), "quicksilver code flow");
        var services = new ServiceCollection().AddSingleton<IDataProtectionProvider>(keys).AddSingleton(time)
            .AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance).AddLogging();
        services.AddAuthentication().AddOpenIdConnect(options => Configure(options, issuer, signIn));
        _services = services.BuildServiceProvider();
    }

    public Issuer Issuer { get; }

    public Backchannel Backchannel { get; }

    private void Configure(OpenIdConnectOptions options, Issuer issuer, DashboardSignIn signIn)
    {
        (options.Authority, options.Backchannel, options.ConfigurationManager) = (issuer.Url, Backchannel.Http, Backchannel.Discovery);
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
        options.Events.OnAuthorizationCodeReceived = async received => Backchannel.Authentication.Prepare(
            await Backchannel.Discovery.GetConfigurationAsync().ConfigureAwait(false), received.TokenEndpointRequest!);
        options.Events.OnMessageReceived = received => Note(received.HttpContext, outcome => outcome.State = received.Properties);
        options.Events.OnTokenValidated = validated => Note(validated.HttpContext, outcome => outcome.Tokens =
            validated.TokenEndpointResponse is { } sent ? new(sent.IdToken, sent.AccessToken, sent.RefreshToken) : null);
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
        ? $"The issuer answers '{error}'{(failure.Data["error_description"] is string { Length: > 0 } detail ? $": {detail}" : "")}"
        : failure is AuthenticationFailureException { InnerException: null }
            ? $"This sign-in was finished already, has taken too long, or was started in another browser ({failure.Message.TrimEnd('.')})"
        : failure?.Message;

    private static Task Note(HttpContext context, Action<Outcome> change)
    {
        change(context.Features.Get<Outcome>()!);
        return Task.CompletedTask;
    }

    /// <summary>Sends the browser to the issuer. Throws <see cref="SignInException"/> if that does not answer.</summary>
    /// <param name="path">Of the request, below the dashboard's root.</param>
    /// <param name="prompt">As in OpenID Connect.</param>
    /// <param name="principal">Comes back as <see cref="Outcome.As"/>.</param>
    public async Task StartAsync(HttpContext context, string path, string? prompt = null, string? principal = null)
    {
        // Flows in several tabs share it.
        var key = _browserKey.Value = context.Request.Cookies[KeyCookieOf(context)] ?? DashboardUser.NewKey();
        context.Response.Cookies.Append(KeyCookieOf(context), key, PersonCookie.OptionsFor(context, _signIn, SameSiteMode.Lax));
        var asksConsent = prompt != OpenIdConnectPrompt.None && OfflineAccess.NeedsConsent(Issuer.Url, _signIn.Scopes);
        var state = new OpenIdConnectChallengeProperties { RedirectUri = "/", Prompt = asksConsent ? $"{prompt} consent".Trim() : prompt };
        state.SetString(AsItem, principal);
        state.SetString(PromptItem, prompt);
        try
        {
            await RunAsync(context, path, () => context.ChallengeAsync(Scheme, state)).ConfigureAwait(false);
        }
        catch (InvalidOperationException e)
        {
            throw SignInException.Unavailable($"The issuer does not answer: {e.GetBaseException().Message}");
        }
    }

    private static string KeyCookieOf(HttpContext context) => $"{SignIn.CookieOf(context.Request)}-flow";

    public async Task<Outcome> FinishAsync(HttpContext context)
    {
        var outcome = new Outcome();
        _browserKey.Value = context.Request.Cookies[KeyCookieOf(context)] ?? DashboardUser.NewKey();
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
        Backchannel.Dispose();
    }
}
