using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Quicksilver.Core;

/// <summary>Reads public members of ASP.NET Core by reflection, because the packages also run without that framework.</summary>
/// <remarks>Each type and member is named by a constant in one expression, which makes the trimmer and the AOT compiler keep it.</remarks>
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "The analyzer cannot find these types, but the trimmer can.")]
internal static class AspNetCoreMembers
{
    private const string Http = ", Microsoft.AspNetCore.Http.Abstractions";
    private const string Action = "Microsoft.AspNetCore.Mvc.Abstractions.ActionDescriptor, Microsoft.AspNetCore.Mvc.Abstractions";
    private const string Handler =
        "Microsoft.AspNetCore.Mvc.RazorPages.Infrastructure.HandlerMethodDescriptor, Microsoft.AspNetCore.Mvc.RazorPages";

    private static readonly Func<object, object?>? s_endpoint =
        BoundGetter.For<object?>(Type.GetType("Microsoft.AspNetCore.Http.EndpointHttpContextExtensions" + Http)?.GetMethod("GetEndpoint"));

    private static readonly Func<object, object?>? s_response =
        BoundGetter.For<object?>(Type.GetType("Microsoft.AspNetCore.Http.HttpContext" + Http)?.GetMethod("get_Response"));

    private static readonly Func<object, int>? s_status =
        BoundGetter.For<int>(Type.GetType("Microsoft.AspNetCore.Http.HttpResponse" + Http)?.GetMethod("get_StatusCode"));

    private static Func<object, string?>? s_handlerName;

    public static object? FindEndpoint(object httpContext) => s_endpoint?.Invoke(httpContext);

    public static int StatusOf(object httpContext) =>
        s_response?.Invoke(httpContext) is { } response && s_status?.Invoke(response) is int status ? status : 0;

    public static object[] MetadataOf(object endpoint) =>
        Read(Type.GetType("Microsoft.AspNetCore.Http.Endpoint" + Http)?.GetMethod("get_Metadata"), [endpoint]) is IEnumerable<object> all
            ? [.. all]
            : [];

    /// <summary>The template that the metrics of ASP.NET Core show.</summary>
    public static string? FindRoute(object[] metadata) =>
        Read(Type.GetType("Microsoft.AspNetCore.Http.Metadata.IRouteDiagnosticsMetadata" + Http)?.GetMethod("get_Route"), metadata)
            as string;

    /// <summary>The values have the area, controller, action and page as the code spells them.</summary>
    public static (IDictionary<string, string?> Values, bool HasAttributeRoute)? FindAction(object[] metadata) =>
        Read(Type.GetType(Action)?.GetMethod("get_RouteValues"), metadata) is IDictionary<string, string?> values
            ? (values, Read(Type.GetType(Action)?.GetMethod("get_AttributeRouteInfo"), metadata) is not null)
            : null;

    /// <summary>Returns null for a handler without a name, such as <c>OnGet</c>.</summary>
    /// <param name="choice">The data of the event with which Razor Pages publishes the handler that it has chosen.</param>
    public static string? FindHandlerName(object choice)
    {
        // It is looked up late, so that an application without pages does not load their assembly.
        s_handlerName ??= BoundGetter.For<string?>(Type.GetType(Handler)?.GetMethod("get_Name"));
        var handler = (choice as IEnumerable<KeyValuePair<string, object>>)?.FirstOrDefault(one => one.Key == "HandlerMethodDescriptor");
        return handler?.Value is { } descriptor ? s_handlerName?.Invoke(descriptor) : null;
    }

    /// <summary>Reads the last candidate that has the property, because later metadata overrides earlier metadata.</summary>
    private static object? Read(MethodInfo? getter, object[] candidates) =>
        getter is not null && candidates.LastOrDefault(getter.DeclaringType!.IsInstanceOfType) is { } owner
            ? getter.Invoke(owner, null)
            : null;
}
