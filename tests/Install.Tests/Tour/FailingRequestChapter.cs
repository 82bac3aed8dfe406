using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Tour;

/// <summary>A flag makes a quarter of the requests of a web application throw. The application has one line for flags, and no health check.</summary>
internal sealed class FailingRequestChapter(Company company)
{
    private const string Eu = "http://127.0.0.1:5020";
    private const string Us = "http://127.0.0.1:5021";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async Task RunAsync()
    {
        var manual = company.Manual;
        Directory.CreateDirectory(company.PathOf("samples/Cart"));
        await File.WriteAllTextAsync(company.PathOf("samples/Cart/Cart.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk.Web">
              <ItemGroup><PackageReference Include="Quicksilver.Orleans.FeatureManagement" Version="{Release.Version}" /></ItemGroup>
            </Project>
            """, Stop);
        await File.WriteAllTextAsync(company.PathOf("samples/Cart/Program.cs"), """
            var builder = WebApplication.CreateBuilder(args);
            builder.AddQuicksilverFeatureManagement("cart");
            var app = builder.Build();
            app.MapGet("/{number}", async (int number, Microsoft.FeatureManagement.IFeatureManager flags) =>
                await flags.IsEnabledAsync("coupons") ? $"new {1 / (number % 4)}" : "old");
            app.Run();
            """, Stop);
        await company.Operator.RunAsync(
            "qs keyspace create cart", "qs flag off cart coupons", "qs access add cart --read cart > cart.key",
            "qs rollout set cart --ring eu --ring us --bake 30s --quiet 0", "dotnet build samples/Cart -o cart");
        foreach (var (url, node) in new[] { (Eu, "10.1.0.2"), (Us, "10.2.0.1") })
        {
            var command = $"cart/Cart --urls {url} --Logging:LogLevel:Microsoft.AspNetCore=None "
                + $"--ConnectionStrings:quicksilver='Endpoint=https://{node}:8080;Credentials=cart.key'";
            await company.KeepAsync($"cart-{node}", company.OpenTerminal().Start(manual.Localize(command)), "Now listening");
        }

        // The requests before the change are those to compare with.
        await company.Operator.RunAsync("qs flag off cart.next other");
        await UseAsync("qs rollout wait cart");
        await company.Operator.RunAsync("qs flag on cart.next coupons");
        var (code, failures) = await UseAsync("qs rollout wait cart");

        Assert.Equal(4, code);
        Assert.NotEqual(0, failures);
        await company.Operator.SeeAsync("qs rollout status cart", @"2\d(\.\d)? % of");
        await company.SeeAsync($"{Eu}/0", "old");
        await company.Operator.RunAsync("qs rollout discard cart");
        await company.KillAsync("cart-10.1.0.2", "cart-10.2.0.1");
    }

    /// <summary>Sends requests to both regions until a command ends. Returns its exit code, and how many have failed at the canary.</summary>
    private async Task<(int Code, int Failures)> UseAsync(string command)
    {
        var (running, number, failures) = (company.Operator.TryAsync(command), 0, 0);
        await Eventually.TrueAsync(
            async () =>
            {
                Assert.Equal("old", await company.GetAsync($"{Us}/{++number}"));
                failures += await company.GetAsync($"{Eu}/{number}") == "" ? 1 : 0;
                return running.IsCompleted;
            },
            command, Stop, TimeSpan.FromMinutes(6));
        return ((await running).Code, failures);
    }
}
