using System.Buffers;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Server-sent events of one response. One caller at a time.</summary>
internal sealed class EventStream(HttpContext context)
{
    /// <summary>Proxies end a response that is silent for long.</summary>
    public static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(15);

    public Task WriteAsync(Action<Utf8JsonWriter> write) => WriteAsync(JsonText.Of(write));

    /// <param name="name">Null for an event that goes by no name.</param>
    public async Task WriteAsync(ReadOnlyMemory<byte> json, string? name = null)
    {
        Start();
        await ServerEvents.WriteAsync(context.Response, output => output.Write(json.Span), name).ConfigureAwait(false);
        await context.Response.BodyWriter.FlushAsync(context.RequestAborted).ConfigureAwait(false);
    }

    /// <summary>The last event, by which a browser knows that it need not connect again.</summary>
    public Task EndAsync() => WriteAsync("{}"u8.ToArray(), "end");

    /// <summary>Says only that it is still there.</summary>
    public Task BeatAsync()
    {
        Start();
        context.Response.BodyWriter.Write(ServerEvents.Heartbeat);
        return context.Response.BodyWriter.FlushAsync(context.RequestAborted).AsTask();
    }

    private void Start()
    {
        if (!context.Response.HasStarted)
        {
            context.Response.ContentType = "text/event-stream";
            context.Response.Headers.CacheControl = "no-store";

            // A proxy that gathers responses, as nginx does, would hold the events back.
            context.Response.Headers["X-Accel-Buffering"] = "no";
        }
    }
}

/// <summary>JSON of one object, in one line.</summary>
internal static class JsonText
{
    public static ReadOnlyMemory<byte> Of(Action<Utf8JsonWriter> write)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, JsonBytes.Options))
        {
            json.WriteStartObject();
            write(json);
            json.WriteEndObject();
        }

        return bytes.WrittenMemory;
    }

    /// <summary>A number, or null for none.</summary>
    public static void WriteFigure(this Utf8JsonWriter json, string name, double? value)
    {
        json.WritePropertyName(name);
        json.WriteFigure(value);
    }

    /// <inheritdoc cref="WriteFigure(Utf8JsonWriter, string, double?)"/>
    public static void WriteFigure(this Utf8JsonWriter json, double? value)
    {
        if (value is { } number)
        {
            json.WriteNumberValue(Math.Round(number, 3));
        }
        else
        {
            json.WriteNullValue();
        }
    }

    public static void WriteNames(this Utf8JsonWriter json, string name, IEnumerable<string> values)
    {
        json.WriteStartArray(name);
        foreach (var value in values)
        {
            json.WriteStringValue(value);
        }

        json.WriteEndArray();
    }
}
