using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Dashboard;

/// <summary>Answers the routes below <c>/signin/</c>, by which people sign in at the issuer, choose a principal, and sign out.</summary>
internal sealed class PersonSignIn(DashboardOptions options, AccessView view, PersonCookie cookie, RefusalLog refusals, TimeProvider time)
    : IDisposable, IRoutes
{
    private readonly Lock _gate = new();
    private CodeFlow? _flow;

    public IEnumerable<Route> Routes =>
    [
        Route.Public(
            "GET", "/signin/issuer",
            context => HttpApi.WriteJsonAsync(context, HttpApi.Json, json => json.WriteString("issuer", options.SignIn?.Issuer))),
        FlowRoute("/signin/start"),
        FlowRoute(CodeFlow.CallbackPath) with { IsForOtherSites = true },
        Route.Public("POST", "/signin/as", ChooseAsync),
        Route.Public("POST", "/signin/out", SignOutAsync),
    ];

    private Route FlowRoute(string path) =>
        Route.Public("GET", path, context => RunFlowAsync(context, path, options.SignIn ?? throw RouteCall.NotFound()));

    private Task SignOutAsync(HttpContext context)
    {
        cookie.Remove(context);
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.CompletedTask;
    }

    private async Task ChooseAsync(HttpContext context)
    {
        var principal = await JsonBody.ReadAsync(context, fields => fields.Text("principal")).ConfigureAwait(false);
        if (cookie.Find(context) is not { } person || !Array.Exists(person.Matches, match => match.Principal == principal))
        {
            throw new QuicksilverException(QuicksilverErrorCode.AccessDenied, "You cannot act as this principal. Sign in again.");
        }

        cookie.Set(context, person with { Matches = [.. person.Matches.OrderBy(match => match.Principal != principal)] });
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    /// <summary>The browser shows a failure as it is, so that is plain text.</summary>
    private async Task RunFlowAsync(HttpContext context, string path, DashboardSignIn signIn)
    {
        (int Status, string Why)? failure;
        try
        {
            var policy = await view.GetAsync(mayBeOld: true, context.RequestAborted).ConfigureAwait(false);
            failure = policy.Trust.Issuers.TryGetValue(signIn.Issuer, out var issuer)
                ? await StepAsync(context, path, policy, FlowOf(issuer, signIn)).ConfigureAwait(false)
                : (StatusCodes.Status503ServiceUnavailable, $"there is no issuer '{signIn.Issuer}'. Add it with qs access issuer add");
        }
        catch (Exception e) when (e is QuicksilverException or InvalidOperationException)
        {
            var cause = e.GetBaseException().Message;
            failure = (StatusCodes.Status503ServiceUnavailable, $"the cluster or the issuer does not answer. {cause}");
        }

        if (failure is var (status, why))
        {
            var text = $"The sign-in has failed: {(why.Length > 1_000 ? why[..1_000] : why).TrimEnd('.')}.";
            refusals.Refused(context.Connection.RemoteIpAddress, context.Request.Method, text);
            (context.Response.StatusCode, context.Response.ContentType) = (status, "text/plain; charset=utf-8");
            await context.Response.WriteAsync(text, context.RequestAborted).ConfigureAwait(false);
        }
    }

    private CodeFlow FlowOf(Issuer issuer, DashboardSignIn signIn)
    {
        lock (_gate)
        {
            // The one before is not disposed, as a sign-in may still use it. Its idle connections close by themselves.
            return _flow = _flow?.Row == issuer.ToString() ? _flow : new(issuer, signIn, cookie.Keys, time);
        }
    }

    private async Task<(int, string)?> StepAsync(HttpContext context, string path, AccessPolicy policy, CodeFlow flow)
    {
        if (path != CodeFlow.CallbackPath)
        {
            await flow.StartAsync(context, path).ConfigureAwait(false);
            return null;
        }

        var outcome = await flow.FinishAsync(context).ConfigureAwait(false);
        var problem = outcome is { IsValid: true, Token: { } token }
            ? Enter(context, TokenClaims.Read(token), policy)
            : $"{outcome.Problem.TrimEnd('.')}. Open the dashboard, and start again";
        return problem is null ? null : (StatusCodes.Status403Forbidden, problem);
    }

    /// <summary>Returns why the user does not get in, or null.</summary>
    private string? Enter(HttpContext context, TokenClaims? claims, AccessPolicy policy)
    {
        var (name, now) = (options.SignIn!.Issuer, time.GetUtcNow());
        var issuer = policy.Trust.Issuers[name];
        if (claims is null || claims.Issuer != issuer.Url)
        {
            return claims is null
                ? $"the token is longer than {RenewedToken.MaxLength} characters. Let the issuer leave out groups that no rule needs"
                : $"the token is of {claims.Describe("iss")}, not of {issuer.Url}";
        }

        if (claims.ProblemWith(issuer, now) is { } problem)
        {
            return $"the token is refused: {problem}";
        }

        if (policy.Match(name, claims) is not [_, ..] matches)
        {
            return $"no trust rule of issuer '{name}' matches you. Your claim 'sub' is {claims.Describe("sub")}, 'roles' is "
                + $"{claims.Describe("roles")}, and 'groups' is {claims.Describe("groups")}.{claims.AdviceOnRules} "
                + "An administrator adds one with qs access trust";
        }

        var user = string.Concat(claims.UserOf(issuer).EnumerateRunes().Take(PersonCookie.MaxNameLength));
        cookie.Set(context, new(user, [.. matches.Take(PersonCookie.MaxMatches)], now + PersonCookie.Life));

        // The browser sends no strict cookie with this request, but the page needs none. Its own requests then have it.
        context.Response.Redirect("../");
        return null;
    }

    public void Dispose() => _flow?.Dispose();
}
