using Microsoft.AspNetCore.Http;
using Quicksilver.Api;

namespace Quicksilver.Dashboard;

/// <summary>Answers everything below the dashboard's root: a <see cref="Route"/> once its needs are met, or a file of the page.</summary>
internal sealed class DashboardSite(
    DashboardOptions options, RouteTable routes, Page page, HttpApi http, SignIn signIn, PersonGate gate, RefusalLog refusals)
{
    /// <param name="raw">Path and query as the browser sent them, without the root.</param>
    public Task AnswerAsync(HttpContext context, string raw)
    {
        Guard.Secure(context.Response.Headers);
        return http.AnswerAsync(context, () => RouteAsync(context, raw));
    }

    private async Task RouteAsync(HttpContext context, string raw)
    {
        var request = context.Request;
        if (!Guard.IsForUs(request, options.AllHosts))
        {
            throw new BadRequestException(
                $"This dashboard does not answer to the name '{request.Host.Host}'. Use the address that it has printed, or add the name to its hosts. "
                + "A proxy can send the header 'Host: localhost' instead.",
                StatusCodes.Status421MisdirectedRequest);
        }

        HttpRules.ThrowIfTooLong(raw);
        var path = raw.Split('?')[0];
        if (routes.Find(path) is not { } route)
        {
            if (await HasMethodAsync(context, "GET").ConfigureAwait(false))
            {
                await page.AnswerAsync(context, path[1..]).ConfigureAwait(false);
            }

            return;
        }

        if (!route.IsForOtherSites && BrowserGuard.IsForeign(request))
        {
            throw new BadRequestException($"Pages of other sites cannot use the dashboard.{BrowserGuard.AdviceForProxies(request)}", StatusCodes.Status403Forbidden);
        }

        var call = new RouteCall(context, route, raw);
        if (route.Operation is null)
        {
            await RunAsync(call).ConfigureAwait(false);
        }
        else if (!await gate.TryRunWithKeyAsync(call, RunAsync).ConfigureAwait(false) && !await gate.TryRunAsync(call, RunAsync).ConfigureAwait(false))
        {
            throw signIn.RefuseStranger(context);
        }
    }

    private async Task RunAsync(RouteCall call)
    {
        var (context, route) = (call.Context, call.Route);
        if (route.Method is { } method && !await HasMethodAsync(context, method).ConfigureAwait(false))
        {
            return;
        }

        if (route.IsChange(call) && Guard.ProblemOfChange(context.Request, options.MayWrite) is { } problem)
        {
            refusals.Refused(context.Connection.RemoteIpAddress, context.Request.Method, $"'{call.By}': {problem}");
            throw new BadRequestException(problem, StatusCodes.Status403Forbidden);
        }

        await route.Answer(call).ConfigureAwait(false);
    }

    /// <summary>False where the response is written. Throws for another method, and for a body that a read would drop.</summary>
    private static async ValueTask<bool> HasMethodAsync(HttpContext context, string method)
    {
        if (method == "GET" && HttpRules.IsRead(context.Request))
        {
            await RequestBody.ThrowIfAnyAsync(context).ConfigureAwait(false);
            return true;
        }

        if (context.Request.Method == method)
        {
            return true;
        }

        await HttpRules.AnswerOtherMethodAsync(context, method == "GET" ? "GET, HEAD" : method).ConfigureAwait(false);
        return false;
    }
}
