using Quicksilver.Api;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>The public API of the cluster. It is used as the caller, so nodes judge its keys.</summary>
internal sealed class ApiRoutes(DashboardOptions options, HttpApi http, FlagApi flags, RefusalLog refusals) : IRoutes
{
    public IEnumerable<Route> Routes =>
    [
        new(null, "/v1/*", AdminOperation.Connect, AnswerAsync) { IsChange = IsChange },

        // An evaluation only reads, although its method is POST.
        new(null, "/flags/*", AdminOperation.Connect, call => flags.RouteAsync(call.Context, call.Raw)),
        new(null, "/api/*", AdminOperation.Connect, _ => throw RouteCall.NotFound()),
    ];

    private static bool IsChange(RouteCall call) => !Guard.IsRead(call.Context.Request) && !HttpApi.IsGetMany(call.Target);

    private Task AnswerAsync(RouteCall call)
    {
        var context = call.Context;
        if (IsChange(call))
        {
            if (call.Target.Key is not null)
            {
                Guard.ThrowIfUnconditional(context.Request);
            }

            if (Guard.ProblemOfKeyspace(call.Target.Keyspace, options) is { } reserved)
            {
                refusals.Refused(context.Connection.RemoteIpAddress, context.Request.Method, $"'{call.By}': {reserved}");
                throw new QuicksilverException(QuicksilverErrorCode.AccessDenied, reserved, WriteOutcome.NotCommitted);
            }
        }

        return http.HandleAsync(context, call.Raw);
    }
}
