using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// Renews, narrows and ends a sign-in. Invariant: no other route uses the refresh token, and the page calls these under one lock for all
/// its tabs. So parallel requests at several dashboards never use a rotating token twice.
/// </summary>
internal sealed class PersonRenewal(
    DashboardOptions options, PersonIssuer issuer, NodeVerdicts nodes, PersonCookie cookie, SignOuts signOuts, RefusalLog refusals,
    TimeProvider time) : IRoutes
{
    /// <summary>Says why other dashboards do not know of a sign-out yet, escaped as in a URL.</summary>
    private const string PendingHeader = "Quicksilver-Pending";

    public IEnumerable<Route> Routes =>
        [Post("/signin/renew", RenewAsync), Post("/signin/as", ChooseAsync), Post("/signin/out", SignOutAsync)];

    private Route Post(string path, Func<HttpContext, Person?, Task> answer) => Route.Public("POST", path, async context =>
    {
        try
        {
            await answer(context, cookie.Find(context)).ConfigureAwait(false);
        }
        catch (SignInException e)
        {
            refusals.Refused(context.Connection.RemoteIpAddress, context.Request.Method, $"A sign-in was not renewed. {e.Message}");
            throw new BadRequestException(e.Message, e.Status);
        }
    });

    /// <summary>Answers whether the cookie is valid now, and if not, where the browser may get a new one without a question.</summary>
    private async Task RenewAsync(HttpContext context, Person? person)
    {
        var verdict = person is null ? null : await JudgeAsync(person).ConfigureAwait(false);
        var isValid = person?.HasEnded(verdict!) == false && await TryRenewAsync(context, person, verdict!).ConfigureAwait(false);
        string? redirect = null;
        if (!isValid && options.SignIn is not null && PersonCookie.IsSent(context))
        {
            cookie.Remove(context);
            redirect = person?.Began <= verdict?.SignedOut ? null : $"signin/start?prompt=none&as={person?.As}";
        }

        await HttpApi.WriteJsonAsync(context, HttpApi.Json, json =>
        {
            json.WriteBoolean("isValid", isValid);
            json.WriteString("redirect", redirect);
        }).ConfigureAwait(false);
    }

    private async Task<bool> TryRenewAsync(HttpContext context, Person person, PersonVerdict verdict)
    {
        var flow = await issuer.FlowAsync(context.RequestAborted).ConfigureAwait(false);
        if (issuer.RefreshTokenOf(flow.Issuer, person) is not { } token)
        {
            return Keep(context, person, verdict);
        }

        if (await flow.Backchannel.RefreshAsync(token).ConfigureAwait(false) is { } tokens)
        {
            if (tokens.Id is null)
            {
                // Without new claims, a lost group would count for days.
                return Keep(context, person with { Refresh = null }, verdict);
            }

            person = person with { Refresh = issuer.Protect(flow.Issuer, tokens.Refresh ?? token) };
            try
            {
                var renewed = await ReadAgainAsync(flow, tokens, person).ConfigureAwait(false);
                if (Keep(context, renewed, await JudgeAsync(renewed).ConfigureAwait(false)))
                {
                    return true;
                }
            }
            catch (Exception e) when (e is SignInException or QuicksilverException)
            {
                // The next attempt needs the new refresh token.
                cookie.Set(context, person, verdict.UsedValues);
                throw;
            }
        }

        if (person.IsConfirmedAt(time.GetUtcNow()))
        {
            // Copies of the cookie would still count.
            await signOuts.EndAsync(person, person.Began).ConfigureAwait(false);
        }

        return false;
    }

    private async Task<Person> ReadAgainAsync(CodeFlow flow, IssuerTokens tokens, Person before)
    {
        var (person, problem) = await issuer.ReadAsync(flow, tokens).ConfigureAwait(false);
        return person.SignOutKey() != before.SignOutKey() ? throw new SignInException("The issuer has sent the token of another user.")
            : problem is not null && before.NeedsUserInfo ? throw SignInException.Unavailable(problem)
            : person with { Began = before.Began, As = before.As, Refresh = before.Refresh };
    }

    /// <summary>Sets the cookie if the sign-in counts. The choice of a principal that no longer matches is dropped.</summary>
    private bool Keep(HttpContext context, Person person, PersonVerdict verdict)
    {
        if (verdict.Principals.Length == 0 || person.HasEnded(verdict) || !person.IsConfirmedAt(time.GetUtcNow()))
        {
            return false;
        }

        cookie.Set(context, person with { As = Array.Find(verdict.Principals, one => one == person.As) }, verdict.UsedValues);
        return true;
    }

    /// <summary>The principal <c>*</c> stands for all.</summary>
    private async Task ChooseAsync(HttpContext context, Person? person)
    {
        var principal = await JsonBody.ReadAsync(context, fields => fields.Text("principal")).ConfigureAwait(false);
        var verdict = person is null ? null : await JudgeAsync(person).ConfigureAwait(false);
        if (verdict is null || (principal != "*" && !verdict.Principals.Contains(principal))
            || !Keep(context, person! with { As = principal }, verdict))
        {
            throw new QuicksilverException(QuicksilverErrorCode.AccessDenied, "You cannot act as this principal. Sign in again.");
        }

        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private async Task SignOutAsync(HttpContext context, Person? person)
    {
        if (person is not null && !await HasEndedAsync(person).ConfigureAwait(false))
        {
            var ending = signOuts.EndAsync(person, Math.Max(person.Began, time.GetUtcNow().ToUnixTimeMilliseconds()));

            // The sign-out does not depend on the issuer.
            await RevokeAsync(person).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (await ending.ConfigureAwait(false) is { } problem)
            {
                context.Response.Headers[PendingHeader] = Uri.EscapeDataString(problem);
            }
        }

        cookie.Remove(context);
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    /// <summary>A cookie that has ended must not end the later sign-ins of its person.</summary>
    private async Task<bool> HasEndedAsync(Person person)
    {
        try
        {
            return person.HasEnded(await JudgeAsync(person).ConfigureAwait(false));
        }
        catch (QuicksilverException)
        {
            return false;
        }
    }

    private async Task RevokeAsync(Person person)
    {
        var flow = await issuer.FlowAsync(CancellationToken.None).ConfigureAwait(false);
        if (issuer.RefreshTokenOf(flow.Issuer, person) is { } token)
        {
            await flow.Backchannel.RevokeAsync(token).ConfigureAwait(false);
        }
    }

    private Task<PersonVerdict> JudgeAsync(Person person) => nodes.JudgeAsync(person, mayBeOld: true, CancellationToken.None);
}
