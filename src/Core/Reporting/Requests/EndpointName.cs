namespace Quicksilver.Core;

internal enum EndpointKind
{
    Operation,

    /// <summary>Probes would hide the failures of a few real requests, and they fail while an instance starts.</summary>
    Probe,

    /// <summary>The framework's answer to a request that no operation accepts, such as one with the wrong method.</summary>
    Rejection,

    /// <summary>The transport of a SignalR hub: WebSockets, event streams and long polls share this endpoint.</summary>
    Connection,
}

/// <summary>What the developer of an application calls an endpoint of ASP.NET Core.</summary>
/// <remarks>Invariant: a name comes from the code or the configuration of the application, never from a request.</remarks>
internal sealed record EndpointName(string Name, EndpointKind Kind = EndpointKind.Operation)
{
    public static EndpointName Of(object endpoint)
    {
        var metadata = AspNetCoreMembers.MetadataOf(endpoint);
        bool Has(string type) => metadata.Any(item => item.GetType().FullName == type);

        var displayName = $"{endpoint}";
        var template = AspNetCoreMembers.FindRoute(metadata);
        var path = template is null ? null : $"/{template.TrimStart('/')}";
        if (path is not null && (IsProbe(path) || displayName == "Health checks"))
        {
            return new(path, EndpointKind.Probe);
        }

        return path switch
        {
            _ when Has("Yarp.ReverseProxy.Model.RouteModel") => new($"route {displayName}"),

            // Each file has several endpoints, and together they would use up the limit of operations.
            _ when Has("Microsoft.AspNetCore.StaticAssets.StaticAssetDescriptor") => new("static assets"),
            _ when FindAction(metadata, path) is { } action => new(action),
            null when displayName is "405 HTTP Method Not Supported" or "415 HTTP Unsupported Media Type" =>
                new(displayName, EndpointKind.Rejection),
            null => new(displayName),
            _ when path.Contains("{unimplementedMethod", StringComparison.Ordinal) => new(path, EndpointKind.Rejection),
            _ when Has("Microsoft.AspNetCore.SignalR.HubMetadata") && !Has("Microsoft.AspNetCore.Http.Connections.NegotiateMetadata") =>
                new(path, EndpointKind.Connection),
            _ => new(path),
        };
    }

    /// <summary>Returns null if the endpoint is not an action or a page, or if it has a route of its own, which then names it.</summary>
    /// <param name="path">Null if a fallback or a dynamic route has chosen the endpoint.</param>
    private static string? FindAction(object[] metadata, string? path)
    {
        if (AspNetCoreMembers.FindAction(metadata) is not var (values, hasAttributeRoute)
            || (hasAttributeRoute && path is not null && !HasParameter(path, "controller") && !HasParameter(path, "action")))
        {
            return null;
        }

        string? Find(string key) => values.TryGetValue(key, out var value) && !string.IsNullOrEmpty(value) ? value : null;
        if (Find("page") is { } page)
        {
            return Find("area") is { } area ? $"/{area}{page}" : page;
        }

        return string.Join('.', new[] { Find("area"), Find("controller"), Find("action") }.OfType<string>());
    }

    private static bool HasParameter(string path, string name) =>
        path.Split('{').Skip(1).Any(parameter => parameter.Split('}', '=', ':', '?')[0].Equals(name, StringComparison.OrdinalIgnoreCase));

    /// <summary>Only whole routes: an application can have operations below or beside them, such as /health/quote.</summary>
    private static bool IsProbe(string path) => path.TrimEnd('/')
        is "/health" or "/healthz" or "/alive" or "/livez" or "/readyz" or "/ready" or "/live" or "/api/health" or "/metrics";
}
