using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;
using Quicksilver.Configuration;

namespace Quicksilver.Settings;

/// <summary>What it costs to notice the use of a change: reads in a ring, before and after a change that is never read.</summary>
internal static class Reads
{
    private const int Calls = 100_000;

    public static async Task MeasureAsync(HttpClient node, string gateway, int rounds)
    {
        (await node.PutAsync("reads", null)).EnsureSuccessStatusCode();
        await QsAsync(gateway, "put reads settings/Shop/Title Shop");
        await QsAsync(gateway, "put reads flags/pay on");
        await QsAsync(gateway, "rollout set reads --ring hub");
        var (builder, url) = (Host.CreateEmptyApplicationBuilder(null), node.BaseAddress!.GetLeftPart(UriPartial.Authority));
        Action<QuicksilverSourceOptions> Source(string prefix) => options =>
        {
            options.ConnectionString = url;
            options.Prefixes.Add(prefix);
        };
        builder.AddQuicksilverConfiguration("reads", Source("settings/"));
        builder.AddQuicksilverFeatureManagement("reads", Source("flags/"));
        using var host = builder.Build();
        await host.StartAsync();
        await QsAsync(gateway, "readers reads --wait 60");
        await TimeAsync(host, "warm-up", rounds);
        await TimeAsync(host, "no unused change", rounds);

        await QsAsync(gateway, "put reads.next settings/Other 1 --now");
        await QsAsync(gateway, "flag on reads.next flags/other --now --wait 60");
        await TimeAsync(host, "an unused change", rounds);
    }

    private static async Task TimeAsync(IHost host, string label, int rounds)
    {
        var (settings, flags) = (host.Services.GetRequiredService<IConfiguration>(), host.Services.GetRequiredService<IFeatureManager>());
        var (time, reads, evaluations) = (TimeProvider.System, new double[rounds], new double[rounds]);
        for (var round = 0; round < rounds; round++)
        {
            var start = time.GetTimestamp();
            for (var i = 0; i < Calls; i++)
            {
                _ = settings["Shop:Title"];
            }

            (reads[round], start) = (time.GetElapsedTime(start).TotalNanoseconds / Calls, time.GetTimestamp());
            for (var i = 0; i < Calls; i++)
            {
                await flags.IsEnabledAsync("pay");
            }

            evaluations[round] = time.GetElapsedTime(start).TotalNanoseconds / Calls;
        }

        double Median(double[] all) => all.Order().ElementAt(rounds / 2);
        Console.WriteLine($"{label}: setting {Median(reads):F0} ns, flag {Median(evaluations):F0} ns (medians of {rounds} rounds)");
    }

    private static async Task QsAsync(string gateway, string line)
    {
        var path = Path.Combine(AppContext.BaseDirectory, "../../Quicksilver.Cli/release/qs.dll");
        using var qs = Process.Start(new ProcessStartInfo("dotnet", [path, .. line.Split(' '), "--gateway", gateway])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        var errors = await qs.StandardError.ReadToEndAsync();
        await qs.WaitForExitAsync();
        if (qs.ExitCode != 0)
        {
            throw new InvalidOperationException($"qs {line}: {errors}");
        }
    }
}
