using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;

namespace Quicksilver.Testing;

/// <summary>Calls the methods of a SignalR hub over a WebSocket, one at a time.</summary>
public sealed class HubCaller : IDisposable
{
    private const int Completion = 3;
    private const int Close = 7;

    private readonly ClientWebSocket _socket = new();

    public Task ConnectAsync(Uri hub, CancellationToken stop) => ConnectAsync(_socket, hub, "json", stop);

    /// <summary>Returns the error of the call, or null if it has succeeded.</summary>
    public async Task<string?> CallAsync(string method, CancellationToken stop, bool isStream = false)
    {
        await SendAsync($$"""{"type":{{(isStream ? 4 : 1)}},"invocationId":"1","target":"{{method}}","arguments":[]}""", stop);
        while (true)
        {
            var messages = Encoding.UTF8.GetString(await ReceiveAsync(_socket, stop)).Split('\x1e', StringSplitOptions.RemoveEmptyEntries);
            if (messages.Select(text => JsonNode.Parse(text)!).FirstOrDefault(one => (int?)one["type"] is Completion or Close) is { } end)
            {
                return (string?)end["error"];
            }
        }
    }

    public Task SendAsync(string json, CancellationToken stop) => SendAsync(_socket, json, stop);

    public void Dispose() => _socket.Dispose();

    internal static async Task ConnectAsync(ClientWebSocket socket, Uri hub, string protocol, CancellationToken stop)
    {
        await socket.ConnectAsync(new UriBuilder(hub) { Scheme = "ws" }.Uri, stop);
        await SendAsync(socket, $$"""{"protocol":"{{protocol}}","version":1}""", stop);
        await ReceiveAsync(socket, stop);
    }

    internal static async Task<byte[]> ReceiveAsync(ClientWebSocket socket, CancellationToken stop)
    {
        var (message, buffer) = (new List<byte>(), new byte[4096]);
        while (true)
        {
            var part = await socket.ReceiveAsync(buffer, stop);
            message.AddRange(buffer.AsSpan(0, part.Count));
            if (part.EndOfMessage)
            {
                return part.MessageType == WebSocketMessageType.Close ? throw new WebSocketException("The hub has closed.") : [.. message];
            }
        }
    }

    private static Task SendAsync(ClientWebSocket socket, string json, CancellationToken stop) =>
        socket.SendAsync(Encoding.UTF8.GetBytes(json + '\x1e'), WebSocketMessageType.Text, endOfMessage: true, stop);
}
