using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Quicksilver.Testing;

/// <summary>Does what the script of Blazor Server does in a browser: it loads a page, starts a circuit, and sends clicks.</summary>
public sealed partial class BlazorVisitor : IDisposable
{
    private readonly ClientWebSocket _socket = new();

    /// <summary>Returns false if the circuit has crashed. The page must have one interactive component at its root.</summary>
    public async Task<bool> OpenAsync(HttpClient http, string path, CancellationToken stop)
    {
        var page = new Uri(http.BaseAddress!, path);
        var marker = JsonNode.Parse(Marker().Match(await http.GetStringAsync(page, stop)).Groups[1].Value);
        var operations = $$"""{"batchId":1,"operations":[{"type":"add","ssrComponentId":1,"marker":{{marker}}}]}""";
        await HubCaller.ConnectAsync(_socket, new(http.BaseAddress!, "/_blazor"), "blazorpack", stop);
        await SendAsync("StartCircuit", [$"{http.BaseAddress}", $"{page}", "[]", ""], stop);
        await SendAsync("UpdateRootComponents", [operations, ""], stop);
        return await ReceiveAsync("JS.RenderBatch", stop);
    }

    /// <summary>Returns when the handler has ended, and false if the circuit has crashed.</summary>
    /// <param name="handler">A circuit numbers its event handlers from 1, in the order of rendering.</param>
    public async Task<bool> ClickAsync(int handler, CancellationToken stop)
    {
        var click = $$"""[{"eventHandlerId":{{handler}},"eventName":"click","eventFieldInfo":null},{"type":"click"}]""";
        await SendAsync("BeginInvokeDotNetFromJS", ["1", null, "DispatchEventAsync", (byte)1, click], stop);
        return await ReceiveAsync("JS.EndInvokeDotNet", stop);
    }

    public void Dispose() => _socket.Dispose();

    private async Task<bool> ReceiveAsync(string wanted, CancellationToken stop)
    {
        while (true)
        {
            var text = Encoding.Latin1.GetString(await HubCaller.ReceiveAsync(_socket, stop));
            var hasCrashed = text.Contains("JS.Error", StringComparison.Ordinal);
            if (hasCrashed || text.Contains(wanted, StringComparison.Ordinal))
            {
                return !hasCrashed;
            }
        }
    }

    /// <summary>An invocation in MessagePack is an array of its type, headers, ID, method and arguments, after its length.</summary>
    private async Task SendAsync(string method, object?[] arguments, CancellationToken stop)
    {
        byte[] call = [0x95, 1, 0x80, .. Pack(null), .. Pack(method), (byte)(0x90 + arguments.Length), .. arguments.SelectMany(Pack)];
        using var message = new MemoryStream();
        await using var writer = new BinaryWriter(message);
        writer.Write7BitEncodedInt(call.Length);
        writer.Write(call);
        await _socket.SendAsync(message.ToArray(), WebSocketMessageType.Binary, endOfMessage: true, stop);
    }

    private static byte[] Pack(object? value) => value switch
    {
        string text when Encoding.UTF8.GetBytes(text) is var bytes => [0xda, (byte)(bytes.Length >> 8), (byte)bytes.Length, .. bytes],
        byte small => [small],
        _ => [0xc0],
    };

    [GeneratedRegex("""<!--Blazor:(\{"type":"server".*?)-->""")]
    private static partial Regex Marker();
}
