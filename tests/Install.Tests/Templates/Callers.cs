using System.Net;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Templates;

/// <summary>Calls an operation once, and returns whether it has served its caller.</summary>
internal delegate Task<bool> Caller(HttpClient http, string operation, CancellationToken stop);

/// <summary>The callers for each protocol.</summary>
internal static class Callers
{
    private static readonly string[] s_buttons = [Fault.HealthyOperation, "Pay", "Ship"];

    /// <param name="start">The path up to the name of the operation.</param>
    public static Caller Get(string start) => (http, operation, stop) => SendAsync(http, new(HttpMethod.Get, start + operation), stop);

    public static string HostOf(string operation) => $"{operation.ToLowerInvariant()}.example";

    public static Task<bool> GetFromHostAsync(HttpClient http, string operation, CancellationToken stop) =>
        SendAsync(http, new(HttpMethod.Get, "/") { Headers = { Host = HostOf(operation) } }, stop);

    public static async Task<bool> CallGrpcAsync(HttpClient http, string operation, CancellationToken stop)
    {
        // The frame of an empty message is five zeros.
        using var request = new HttpRequestMessage(HttpMethod.Post, $"/Store/{operation}")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(new byte[5]) { Headers = { ContentType = new("application/grpc") } },
        };
        using var response = await http.SendAsync(request, stop);
        return response.TrailingHeaders.TryGetValues("grpc-status", out var status) && status.Single() == "0";
    }

    public static Task<bool> CallHubAsync(HttpClient http, string operation, CancellationToken stop) =>
        CallHubAsync(http, operation, isStream: false, stop);

    public static Task<bool> ReadStreamAsync(HttpClient http, string operation, CancellationToken stop) =>
        CallHubAsync(http, operation, isStream: true, stop);

    public static async Task<bool> ClickAsync(HttpClient http, string operation, CancellationToken stop)
    {
        using var visitor = new BlazorVisitor();
        return await visitor.OpenAsync(http, "/basket", stop) && await visitor.ClickAsync(Array.IndexOf(s_buttons, operation) + 1, stop);
    }

    private static async Task<bool> CallHubAsync(HttpClient http, string operation, bool isStream, CancellationToken stop)
    {
        using var caller = new HubCaller();
        await caller.ConnectAsync(new(http.BaseAddress!, "/shop"), stop);
        return await caller.CallAsync(operation, stop, isStream) is null;
    }

    private static async Task<bool> SendAsync(HttpClient http, HttpRequestMessage request, CancellationToken stop)
    {
        using (request)
        {
            using var response = await http.SendAsync(request, stop);
            return response.IsSuccessStatusCode && await response.Content.ReadAsStringAsync(stop) != "failed";
        }
    }
}
