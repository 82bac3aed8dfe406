using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Gives each HTTP request the operation of the endpoint that routing has chosen. The metrics of ASP.NET Core have only the template of
/// a route, which all actions of a conventional route share, and all routes of a proxy that differ by host.
/// </summary>
internal sealed class RoutingListener(RequestCounter counter, AsyncLocal<OpenRequest?> current) : IObserver<KeyValuePair<string, object?>>
{
    private const string Matched = "Microsoft.AspNetCore.Routing.EndpointMatched";
    private const string PageHandlerChosen = "Microsoft.AspNetCore.Mvc.BeforeHandlerMethod";

    /// <summary>The keys are weak, because a proxy can get new routes for as long as it runs.</summary>
    private readonly ConditionalWeakTable<object, KnownEndpoint> _endpoints = [];

    /// <summary>Returns null for a host without ASP.NET Core.</summary>
    public static IDisposable? Start(DiagnosticListener? host, RequestCounter counter, AsyncLocal<OpenRequest?> current) =>
        // Without the predicate, ASP.NET Core would write all its events, and create an activity for each request.
        host?.Subscribe(new RoutingListener(counter, current), static name => name is Matched or PageHandlerChosen);

    public void OnNext(KeyValuePair<string, object?> value)
    {
        // The events that other subscribers have asked for arrive here too.
        if (value is { Key: Matched, Value: { } context } && current.Value is { } request)
        {
            OnMatched(request, context);
        }
        else if (value is { Key: PageHandlerChosen, Value: { } choice } && current.Value is { Endpoint: { } page } handled
            && AspNetCoreMembers.FindHandlerName(choice) is { } handler)
        {
            handled.Operation = counter.Find($"{handled.Method} {page.Name}?handler={handler}");
        }
    }

    public void OnError(Exception error)
    {
    }

    public void OnCompleted()
    {
    }

    private void OnMatched(OpenRequest request, object context)
    {
        // An error page runs the request again with the status of the error. The request may have had no route, or never reached routing.
        if (request.Operation is not null || AspNetCoreMembers.StatusOf(context) >= 400)
        {
            request.Endpoint = null;
            return;
        }

        if (AspNetCoreMembers.FindEndpoint(context) is not { } endpoint)
        {
            return;
        }

        var (name, operations) = _endpoints.GetValue(endpoint, static one => new(EndpointName.Of(one), new(StringComparer.Ordinal)));
        switch (name.Kind)
        {
            case EndpointKind.Probe:
                request.TryClaim();
                return;
            case EndpointKind.Rejection:
                // For a gRPC method that does not exist, the HTTP status is 200 and no failure is published.
                request.Outcome = RequestOutcome.ClientError;
                return;
            case EndpointKind.Connection:
                request.MarkLongLived();
                break;
        }

        if (!operations.TryGetValue(request.Method, out var operation))
        {
            operation = operations[request.Method] = counter.Find($"{request.Method} {name.Name}");
        }

        (request.Endpoint, request.Operation) = (name, operation);
    }

    private sealed record KnownEndpoint(EndpointName Name, ConcurrentDictionary<string, OperationCounter> ByMethod);
}
