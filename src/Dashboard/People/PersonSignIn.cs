using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Sends people to the issuer, and gives those who come back their cookie or a <see cref="RefusalPage"/>.</summary>
internal sealed class PersonSignIn(
    DashboardOptions options, PersonIssuer issuer, NodeVerdicts nodes, PersonCookie cookie, RefusalLog refusals) : IRoutes
{
    private const string StartPath = "/signin/start";

    public IEnumerable<Route> Routes =>
    [
        Route.Public("GET", "/signin/issuer", DescribeAsync),
        Route.Public("GET", StartPath, context => RunAsync(context, StartAsync)),
        Route.Public("GET", CodeFlow.CallbackPath, context => RunAsync(context, FinishAsync)) with { IsForOtherSites = true },
    ];

    private Task DescribeAsync(HttpContext context) => HttpApi.WriteJsonAsync(context, HttpApi.Json, json =>
    {
        json.WriteString("issuer", options.SignIn?.Issuer);
        json.WriteBoolean("hasKeys", options.Users.Count > 0);
    });

    private async Task RunAsync(HttpContext context, Func<HttpContext, CodeFlow, Task> step)
    {
        try
        {
            await step(context, await issuer.FlowAsync(context.RequestAborted).ConfigureAwait(false)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SignInException or QuicksilverException)
        {
            var page = new RefusalPage(e as SignInException ?? SignInException.Unavailable(e.Message), options.SignIn!);
            refusals.Refused(context.Connection.RemoteIpAddress, context.Request.Method, page.Text);
            await page.WriteAsync(context).ConfigureAwait(false);
        }
    }

    private static Task StartAsync(HttpContext context, CodeFlow flow)
    {
        var (prompt, principal) = ($"{context.Request.Query["prompt"]}", $"{context.Request.Query["as"]}");
        return flow.StartAsync(
            context, StartPath, prompt is "none" or "login" ? prompt : null, Names.IsValid(principal) ? principal : null);
    }

    private async Task FinishAsync(HttpContext context, CodeFlow flow)
    {
        var outcome = await flow.FinishAsync(context).ConfigureAwait(false);
        if (outcome is { IsValid: true, Tokens: { } tokens })
        {
            await EnterAsync(context, flow, tokens, outcome.As).ConfigureAwait(false);
        }
        else if (!outcome.IsSilent)
        {
            throw new SignInException(outcome.Problem);
        }

        // The browser sends no strict cookie with this request, but the page needs none. Its own requests then have it.
        context.Response.Redirect("../");
    }

    private async Task EnterAsync(HttpContext context, CodeFlow flow, IssuerTokens tokens, string? principal)
    {
        var (person, problem) = await issuer.ReadAsync(flow, tokens).ConfigureAwait(false);
        var verdict = await nodes.JudgeAsync(person, mayBeOld: true, context.RequestAborted).ConfigureAwait(false);
        if (verdict.Principals.Length == 0)
        {
            var advice = TokenClaims.OfJson(person.Claims).AdviceOnRules;
            throw new SignInException(
                $"The issuer knows you, but no trust rule of issuer '{options.SignIn!.Issuer}' matches you.{advice} {problem}")
            {
                Person = person,
            };
        }

        // The last sign-out may have been at a dashboard whose clock is ahead.
        person = person with
        {
            Began = Math.Max(person.Began, verdict.SignedOut + 1), As = Array.Find(verdict.Principals, one => one == principal),
        };
        cookie.Set(context, person, verdict.UsedValues);
    }
}
