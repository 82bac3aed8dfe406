using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests.Operations;

/// <summary>Goal: each method of a SignalR hub is an operation, and its connections never hang. Method: a real hub and callers.</summary>
public sealed class HubOperationTests
{
    private const string Socket = "GET /shop 1 0 0";
    private const string Connected = "ShopHub.OnConnectedAsync 1 0 0";

    private readonly Till _till = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Calls_count_for_their_methods_and_unknown_methods_for_nothing()
    {
        await using var app = await StartAsync();
        using var caller = await ConnectAsync(app);
        foreach (var method in (string[])["Invented", "Pay", "PAY", "Buy", "Refuse"])
        {
            await caller.CallAsync(method, Stop);
        }

        await app.CountedAsync(Socket, Connected, "ShopHub.Pay 2 0 0", "ShopHub.Buy 1 1 0", "ShopHub.Refuse 1 0 1");
        Assert.Null(_till.Activity);
    }

    [Fact]
    public async Task A_method_that_hangs_fails_but_streams_do_not()
    {
        await using var app = await StartAsync();
        using var caller = await ConnectAsync(app);
        for (var i = 0; i < 5; i++)
        {
            await caller.CallAsync("Pay", Stop);
            await caller.SendAsync($$"""{"type":4,"invocationId":"p{{i}}","target":"Prices","arguments":[]}""", Stop);
            await caller.SendAsync($$"""{"type":1,"target":"Upload","arguments":[],"streamIds":["u{{i}}"]}""", Stop);
            await caller.SendAsync($$"""{"type":3,"invocationId":"u{{i}}"}""", Stop);
        }

        string[] others = [Socket, Connected, "ShopHub.Prices 5 0 0", "ShopHub.Upload 5 0 0"];
        await app.CountedAsync([.. others, "ShopHub.Pay 5 0 0"]);
        app.ReportForAMinute();

        await caller.SendAsync("""{"type":1,"target":"Upload","arguments":[],"streamIds":["endless"]}""", Stop);
        _till.Payment = new TaskCompletionSource().Task;
        await caller.SendAsync("""{"type":1,"target":"Pay","arguments":[]}""", Stop);
        await _till.Entered.Task.WaitAsync(Stop);
        app.ReportForAMinute();
        await app.CountedAsync([.. others, "ShopHub.Pay 6 1 0"]);
    }

    [Fact]
    public async Task An_event_stream_that_stays_open_and_is_then_dropped_does_not_fail()
    {
        // The first poll of a connection is answered at once, as a WebSocket is.
        await using var app = await StartAsync();
        for (var i = 0; i < 5; i++)
        {
            await app.SendAsync($"GET /shop?id={await NegotiateAsync(app)}");
        }

        await app.CountedAsync("POST /shop/negotiate 5 0 0", "GET /shop 5 0 0");
        app.ReportForAMinute();

        using var request = new HttpRequestMessage(HttpMethod.Get, $"/shop?id={await NegotiateAsync(app)}");
        request.Headers.Accept.Add(new("text/event-stream"));
        using (await app.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Stop))
        {
            await app.CountedAsync("POST /shop/negotiate 6 0 0", "GET /shop 5 0 0");
            app.ReportForAMinute();
        }

        await app.CountedAsync("POST /shop/negotiate 6 0 0", "GET /shop 6 0 0");
    }

    private Task<CountedApp> StartAsync() =>
        CountedApp.StartAsync(services => services.AddSingleton(_till).AddSignalR(), app => app.MapHub<ShopHub>("/shop"));

    private static async Task<HubCaller> ConnectAsync(CountedApp app)
    {
        var caller = new HubCaller();
        await caller.ConnectAsync(new(app.Http.BaseAddress!, "/shop"), Stop);
        return caller;
    }

    private static async Task<string?> NegotiateAsync(CountedApp app)
    {
        using var response = await app.Http.PostAsync("/shop/negotiate", null, Stop);
        return (string?)JsonNode.Parse(await response.Content.ReadAsStringAsync(Stop))!["connectionId"];
    }
}
