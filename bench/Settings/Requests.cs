using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Quicksilver.Settings;

/// <summary>What the count of failing requests costs: two web applications with the README's line, of which one has a staged keyspace.</summary>
internal static class Requests
{
    private const string Action = "/Banner/Show";

    private const string Throwing = "/throwing";

    /// <summary>Runs one application until its input ends.</summary>
    public static async Task ServeAsync(string node, string keyspace)
    {
        using var http = new HttpClient { BaseAddress = new(node) };
        await using var app = await StartAsync(http, keyspace);
        Console.WriteLine(app.Urls.Single());
        await Console.In.ReadToEndAsync();
    }

    public static async Task MeasureAsync(HttpClient node, string gateway, int pairs)
    {
        foreach (var keyspace in (string[])["plain", "staged"])
        {
            (await node.PutAsync(keyspace, null)).EnsureSuccessStatusCode();
            (await node.PutAsync($"{keyspace}/Banner", new StringContent("tea"))).EnsureSuccessStatusCode();
        }

        await RunAsync("artifacts/bin/Quicksilver.Cli/release/qs", $"rollout set staged --ring hub --gateway {gateway}");
        await CompareThrowingAsync(node, pairs);
        await using WebApplication plainApp = await StartAsync(node, "plain"), stagedApp = await StartAsync(node, "staged");
        var (plain, staged) = (plainApp.Urls.Single(), stagedApp.Urls.Single());
        await RateAsync(plain, seconds: 10);
        await RateAsync(staged, seconds: 10);
        await CompareAsync(plain, staged, pairs, "staged to plain");
        await RateAsync(plain, seconds: 5, Action);
        await RateAsync(staged, seconds: 5, Action);
        await CompareAsync(plain, staged, pairs, "the same for an action of MVC", Action);

        // As an application that exports its metrics.
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == "http.server.request.duration")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.Start();
        await CompareAsync(plain, staged, pairs, "the same if both have ASP.NET Core's metric turned on");
    }

    /// <summary>Each application has its own process, because the runtime raises the event for all exceptions of a process.</summary>
    private static async Task CompareThrowingAsync(HttpClient node, int pairs)
    {
        Process Start(string keyspace) => Process.Start(new ProcessStartInfo(Environment.ProcessPath!, $"--serve {node.BaseAddress} {keyspace}")
        {
            RedirectStandardInput = true, RedirectStandardOutput = true,
        })!;

        using Process one = Start("plain"), other = Start("staged");
        var (plain, staged) = ((await one.StandardOutput.ReadLineAsync())!, (await other.StandardOutput.ReadLineAsync())!);
        await Task.WhenAll(RateAsync(plain, seconds: 15, Throwing), RateAsync(staged, seconds: 15, Throwing));
        await CompareAsync(plain, staged, pairs, "staged to plain if each request throws and handles an exception", Throwing);
        one.StandardInput.Close();
        other.StandardInput.Close();
        await Task.WhenAll(one.WaitForExitAsync(), other.WaitForExitAsync());
    }

    private static async Task CompareAsync(string plain, string staged, int pairs, string what, string path = "/")
    {
        List<(double Plain, double Staged)> rates = [];
        for (var pair = 0; pair < pairs; pair++)
        {
            var (one, other) = pair % 2 == 0 ? (plain, staged) : (staged, plain);
            var (first, second) = (await RateAsync(one, seconds: 1, path), await RateAsync(other, seconds: 1, path));
            rates.Add(pair % 2 == 0 ? (first, second) : (second, first));
        }

        var ratios = rates.Select(rate => rate.Staged / rate.Plain).Order().ToList();
        Console.WriteLine(
            $"Requests, {what}: {ratios[pairs / 2]:F3} ({ratios[pairs / 4]:F2} to {ratios[pairs * 3 / 4]:F2}) "
            + $"of {rates.Average(rate => rate.Plain):F0}/s");
    }

    private static async Task<WebApplication> StartAsync(HttpClient node, string keyspace)
    {
        var builder = WebApplication.CreateBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.AddQuicksilverConfiguration(keyspace, options => options.ConnectionString = node.BaseAddress!.GetLeftPart(UriPartial.Authority));
        builder.Services.AddControllers();
        var app = builder.Build();
        app.MapControllerRoute("actions", "{controller}/{action}");
        app.MapGet("/", (IConfiguration settings) => settings["Banner"]);
        app.MapGet(Throwing, (IConfiguration settings) =>
        {
            try
            {
                return int.Parse(settings["Banner"]!, CultureInfo.InvariantCulture);
            }
            catch (FormatException)
            {
                return 0;
            }
        });
        await app.StartAsync();
        return app;
    }

    private static async Task<double> RateAsync(string url, int seconds, string path = "/")
    {
        var output = await RunAsync("wrk", $"--threads 1 --connections 64 --duration {seconds}s {url}{path}");
        return double.Parse(Regex.Match(output, @"Requests/sec:\s*(\S+)").Groups[1].Value, CultureInfo.InvariantCulture);
    }

    private static async Task<string> RunAsync(string program, string arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return process.ExitCode == 0 ? output : throw new InvalidOperationException($"{program} has exited with {process.ExitCode}.");
    }
}
