using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;
using Tearoom;

namespace Quicksilver.Configuration.Tests.Operations;

/// <summary>
/// Goal: an exception is reported by its type and its method, whichever framework hides it. Method: real applications, whose requests
/// all succeed.
/// </summary>
public sealed partial class ThrownExceptionTests
{
    private static readonly Dictionary<string, (Func<Task> Work, string? Kind)> s_places = new()
    {
        ["method"] = (Kitchen.Throw, "InvalidOperationException in Tearoom.Kitchen.Throw"),
        ["library"] = (Kitchen.Parse, "FormatException in Tearoom.Kitchen.Parse"),
        ["generic"] = (Kitchen.Generic<int>, "InvalidOperationException in Tearoom.Kitchen.Generic"),
        ["lambda"] = (Kitchen.Lambda, "InvalidOperationException in Tearoom.Kitchen.Lambda (lambda)"),
        ["local"] = (Kitchen.Local, "InvalidOperationException in Tearoom.Kitchen.Local.Boil"),
        ["timeout"] = (Kitchen.TimeOut, "TaskCanceledException in Tearoom.Kitchen.TimeOut"),
        ["cancellation"] = (Kitchen.Cancel, null),
    };

    public static TheoryData<string> Places => [.. s_places.Keys];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_stream_of_a_hub_that_throws_is_reported()
    {
        await using var app = await CountedApp.StartAsync(services => services.AddSignalR(), web => web.MapHub<PriceHub>("/prices"));
        using var caller = new HubCaller();
        await caller.ConnectAsync(new(app.Http.BaseAddress!, "/prices"), Stop);

        Assert.NotNull(await caller.CallAsync("Prices", Stop, isStream: true));

        Assert.Contains("InvalidOperationException in Tearoom.PriceHub.Prices", app.ReadExceptions());
    }

    [Fact]
    public async Task A_circuit_that_crashes_is_reported_whatever_writes_the_log()
    {
        await using var app = await CountedApp.StartAsync(
            services =>
            {
                services.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance).AddRazorComponents().AddInteractiveServerComponents();
                services.AddDataProtection().UseEphemeralDataProtectionProvider();
            },
            web => web.MapRazorComponents<TeaPage>().AddInteractiveServerRenderMode().DisableAntiforgery());
        using var visitor = new BlazorVisitor();

        Assert.False(await visitor.OpenAsync(app.Http, "/tea", Stop));

        Assert.Contains("InvalidOperationException in Tearoom.Pot.BuildRenderTree", app.ReadExceptions());
    }

    [Theory]
    [MemberData(nameof(Places))]
    public async Task A_handled_exception_is_reported_once_with_the_method_that_it_came_from(string place)
    {
        await using var app = await StartAsync();

        await app.SendAsync($"GET /{place}");

        Assert.Equal(s_places[place].Kind, app.ReadExceptions().Select(kind => NumberOfLambda().Replace(kind, ")")).SingleOrDefault());
        Assert.Empty(app.ReadExceptions());
    }

    [Fact]
    public async Task A_host_does_not_report_the_exceptions_of_another_host()
    {
        await using CountedApp one = await StartAsync(), other = await StartAsync();

        await one.SendAsync("GET /method");
        await Kitchen.HandleAsync(Kitchen.Parse);

        Assert.Equal([s_places["method"].Kind!], one.ReadExceptions());
        Assert.Empty(other.ReadExceptions());
    }

    [Fact]
    public void An_exception_that_stays_within_our_packages_has_no_kind()
    {
        try
        {
            KeyspaceName.Parse("not a name");
            Assert.Fail();
        }
        catch (Exception e) when (e is not Xunit.Sdk.XunitException)
        {
            Assert.Null(ExceptionKind.Of(e));
        }
    }

    [Fact]
    public void A_namespace_that_starts_like_a_framework_belongs_to_the_application() =>
        Assert.Equal("FormatException in OrleansShop.Till.Open", ExceptionKind.Of(Assert.Throws<FormatException>(OrleansShop.Till.Open)));

    [GeneratedRegex(@" [\d_]+\)")]
    private static partial Regex NumberOfLambda();

    /// <summary>With a second host in the process, each host reports only the exceptions of its requests, and none of other tests.</summary>
    private static async Task<CountedApp> StartAsync()
    {
        ExceptionListener.Start(new object(), new()).Dispose();
        return await CountedApp.StartAsync(_ => { }, web => web.MapGet("/{place}", (string place) => Kitchen.HandleAsync(s_places[place].Work)));
    }
}
