using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>A feature with routes. Each class of this assembly that implements it becomes a service, and its routes are served.</summary>
internal interface IRoutes
{
    IEnumerable<Route> Routes { get; }
}

/// <summary>One route of the dashboard, with what it needs.</summary>
/// <param name="Method">GET includes HEAD. Null if the handler checks the method.</param>
/// <param name="Path">
/// A root, alone or followed by <c>/{first}</c>, by <c>/{first}/{rest}</c>, or by <c>/*</c> for all three. The routing of ASP.NET Core is
/// not used, because it would change keys.
/// </param>
/// <param name="Operation">What the caller must be permitted; null for a route that needs no sign-in.</param>
internal sealed record Route(string? Method, string Path, AdminOperation? Operation, Func<RouteCall, Task> Answer)
{
    public string Root { get; } = Path.Split(["/{", "/*"], StringSplitOptions.None)[0];

    /// <summary>A change needs a dashboard that writes, the header of the page, and a current verdict of a node.</summary>
    public Func<RouteCall, bool> IsChange { get; init; } = static _ => false;

    /// <summary>Whether another site may send the browser here.</summary>
    public bool IsForOtherSites { get; init; }

    public static Route Get(string path, AdminOperation operation, Func<RouteCall, Task> answer) => new("GET", path, operation, answer);

    /// <param name="answer">Returns what is sent as JSON; null for 404.</param>
    public static Route Json<T>(string path, AdminOperation operation, Func<RouteCall, Task<T>> answer) => Get(
        path, operation,
        async call => await call.WriteAsync(PageQuery.ToJson(await answer(call).ConfigureAwait(false))).ConfigureAwait(false));

    public static Route Events(string path, AdminOperation operation, Func<RouteCall, Task> answer) =>
        Get(path, operation, call => call.StreamAsync(() => answer(call)));

    /// <summary>A <see cref="PageQuery"/>. It reads as the caller, so nodes judge its keys.</summary>
    public static Route Query(string root, ClusterClients clients, Func<PageQuery, Task<object?>> answer) => new(
        "POST", root + "/{keyspace}/{query}", AdminOperation.Connect,
        call => PageQuery.RunAsync(call.Context, clients, call.Target, answer));

    public static Route Change(string path, AdminOperation operation, Func<RouteCall, Task> answer) =>
        new("POST", path, operation, answer) { IsChange = static _ => true };

    public static Route Public(string method, string path, Func<HttpContext, Task> answer) =>
        new(method, path, null, call => answer(call.Context));

    /// <param name="path">Of a request, as it was sent, without the query.</param>
    public bool Matches(string path) => RequestTarget.IsBelow(path, Root)
        && (Path.EndsWith('*') || Path.AsSpan().Count('{') == PartsOf(path.AsSpan(Root.Length)));

    private static int PartsOf(ReadOnlySpan<char> below) => below.Length <= 1 ? 0 : Math.Min(2, below.Count('/'));
}
