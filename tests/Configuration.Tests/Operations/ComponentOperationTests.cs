using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests.Operations;

/// <summary>
/// Goal: each event of a Blazor component is an operation, and the traces of the application stay as they are.
/// Method: a real circuit, and a visitor that speaks its protocol.
/// </summary>
public sealed class ComponentOperationTests
{
    private const string Click = "onclick Quicksilver.Configuration.Tests.Operations.Basket";

    private static readonly string[] s_visit = ["GET / 1 0 0", "GET /_blazor 1 0 0"];

    private readonly Till _till = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(Basket.PayButton, $"{Click}.Pay 1 0 0")]
    [InlineData(Basket.BuyButton, $"{Click}.Buy 1 1 0")]
    [InlineData(Basket.BreakMarkupButton, $"{Click} 1 0 0")]
    public async Task A_click_counts_for_its_handler(int button, string click)
    {
        await using var app = await StartAsync();
        using var visitor = await VisitAsync(app);
        await visitor.ClickAsync(button, Stop);
        await app.CountedAsync([.. s_visit, click]);
    }

    [Fact]
    public async Task An_event_that_hangs_fails()
    {
        await using var app = await StartAsync();
        using var visitor = await VisitAsync(app);
        for (var i = 0; i < 5; i++)
        {
            await visitor.ClickAsync(Basket.PayButton, Stop);
        }

        await app.CountedAsync([.. s_visit, $"{Click}.Pay 5 0 0"]);
        app.ReportForAMinute();

        var payment = new TaskCompletionSource();
        _till.Payment = payment.Task;
        var click = visitor.ClickAsync(Basket.PayButton, Stop);
        await _till.Entered.Task.WaitAsync(Stop);
        app.ReportForAMinute();
        await app.CountedAsync([.. s_visit, $"{Click}.Pay 6 1 0"]);
        payment.SetResult();
        await click;
    }

    [Theory]
    [InlineData(null)]
    [InlineData(ActivitySamplingResult.PropagationData)]
    [InlineData(ActivitySamplingResult.AllDataAndRecorded)]
    public async Task A_handler_has_an_activity_only_if_the_application_traces_events(ActivitySamplingResult? sampled)
    {
        using var tracing = new ActivityListener
        {
            ShouldListenTo = source => sampled is not null && source.Name == "Microsoft.AspNetCore.Components",
            Sample = (ref _) => sampled!.Value,
        };
        ActivitySource.AddActivityListener(tracing);
        await using var app = await StartAsync();
        using var visitor = await VisitAsync(app);

        await visitor.ClickAsync(Basket.PayButton, Stop);

        await app.CountedAsync([.. s_visit, $"{Click}.Pay 1 0 0"]);
        Assert.Equal(sampled is null ? null : sampled == ActivitySamplingResult.AllDataAndRecorded, _till.Activity?.Recorded);
    }

    private Task<CountedApp> StartAsync() => CountedApp.StartAsync(
        services =>
        {
            services.AddSingleton(_till).AddRazorComponents().AddInteractiveServerComponents();
            services.AddDataProtection().UseEphemeralDataProtectionProvider();
        },
        app => app.MapRazorComponents<ShopRoot>().AddInteractiveServerRenderMode().DisableAntiforgery());

    private static async Task<BlazorVisitor> VisitAsync(CountedApp app)
    {
        var visitor = new BlazorVisitor();
        Assert.True(await visitor.OpenAsync(app.Http, "/", Stop));
        return visitor;
    }
}
