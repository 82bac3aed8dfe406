using System.Collections.Concurrent;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// Exchanges the key of a user for a cookie, and knows him by that. Needs no node, and keeps nothing: a cookie is good until it expires, also after a restart
/// with the same keys.
/// </summary>
internal sealed class SignIn(DashboardOptions options, KeyUsers users, RefusalLog refusals, TimeProvider time) : IRoutes
{
    /// <summary>How long somebody stays signed in.</summary>
    private static readonly TimeSpan Life = TimeSpan.FromHours(12);

    /// <summary>How long a browser may take to start.</summary>
    private static readonly TimeSpan TicketLife = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, (DashboardUser User, long At)> _tickets = new();

    public IEnumerable<Route> Routes => [Route.Public("POST", "/signin", EnterAsync)];

    /// <summary>
    /// A ticket that is good once, and soon: for the command line of a browser, which others on the machine can read. Throws where there is nobody of that name.
    /// </summary>
    public string NewTicket(string name)
    {
        var ticket = DashboardUser.NewKey();
        _tickets[ticket] = (options.Users.First(user => user.Name == name), time.GetTimestamp());
        return ticket;
    }

    /// <summary>Sets the cookie for whoever has a key or a ticket.</summary>
    private async Task EnterAsync(HttpContext context)
    {
        var ticket = await JsonBody.ReadAsync(context, fields => fields.Text("ticket")).ConfigureAwait(false);
        if (ticket is null || FindUser(ticket) is not { } user)
        {
            Log(context, "A sign-in to the dashboard has a wrong key.");
            throw Refuse("This address is not good any more");
        }

        var content = $"{user.Name}.{(time.GetUtcNow() + Life).ToUnixTimeSeconds()}";
        context.Response.Cookies.Append(CookieOf(context.Request), $"{content}.{Sign(user, content)}", new()
        {
            HttpOnly = true, SameSite = SameSiteMode.Strict, Secure = context.Request.IsHttps, IsEssential = true,
        });
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private DashboardUser? FindUser(string ticket)
    {
        if (_tickets.TryRemove(ticket, out var once))
        {
            return time.GetElapsedTime(once.At) < TicketLife ? once.User : null;
        }

        // All are compared, each in the same time whatever is wrong.
        var given = SHA256.HashData(Encoding.UTF8.GetBytes(ticket));
        return users.Current.Where(user => CryptographicOperations.FixedTimeEquals(given, SHA256.HashData(Encoding.UTF8.GetBytes(user.Key)))).ToList().FirstOrDefault();
    }

    /// <summary>Who sent a request; null for nobody.</summary>
    public string? NameOf(HttpRequest request)
    {
        if (request.Cookies[CookieOf(request)] is not { } cookie || cookie.LastIndexOf('.') is not (var end and > 0))
        {
            return null;
        }

        var content = cookie[..end];
        var middle = content.LastIndexOf('.');
        return middle > 0 && long.TryParse(content.AsSpan(middle + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var expires) && time.GetUtcNow().ToUnixTimeSeconds() < expires
            && users.Current.Any(user => user.Name == content[..middle] && IsSigned(user, content, cookie[(end + 1)..]))
                ? content[..middle]
                : null;
    }

    /// <summary>The answer to a request without a valid sign-in.</summary>
    public QuicksilverException RefuseStranger(HttpContext context)
    {
        // A page that asks before its user has signed in is not worth a line.
        if (context.Request.Cookies.ContainsKey(CookieOf(context.Request)))
        {
            Log(context, "A request to the dashboard has a cookie that has expired, or was made with a wrong key.");
        }

        return options.SignIn is null
            ? Refuse("You are not signed in")
            : new(QuicksilverErrorCode.CredentialsNeeded, "You are not signed in. Load the page again.");
    }

    private void Log(HttpContext context, string why) => refusals.Refused(context.Connection.RemoteIpAddress, context.Request.Method, why);

    private QuicksilverException Refuse(string why) => new(QuicksilverErrorCode.CredentialsNeeded, users.IsUnreadable
        ? "The dashboard cannot read its users file, so it accepts no key. Ask its administrator to look at its log."
        : $"{why}. Open the dashboard with the address that it has printed.");

    /// <summary>Browsers send the cookies of one port to all others of the same host.</summary>
    public static string CookieOf(HttpRequest request) => $"quicksilver-{request.Host.Port ?? (request.IsHttps ? 443 : 80)}";

    private static bool IsSigned(DashboardUser user, string content, string signature) =>
        CryptographicOperations.FixedTimeEquals(Encoding.ASCII.GetBytes(Sign(user, content)), Encoding.UTF8.GetBytes(signature));

    private static string Sign(DashboardUser user, string content) =>
        Convert.ToHexStringLower(HMACSHA256.HashData(Encoding.UTF8.GetBytes(user.Key), Encoding.UTF8.GetBytes(content)));
}
