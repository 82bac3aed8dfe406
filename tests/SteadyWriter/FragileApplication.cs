using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Primitives;

/// <summary>
/// An application with the defaults of the configuration package. The setting <c>CrashAfter</c> kills it after so many seconds, without a
/// last report. It prints the setting <c>Title</c> whenever its settings change.
/// </summary>
internal static class FragileApplication
{
    public static async Task RunAsync(string node, string keyspace)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration["ConnectionStrings:quicksilver"] = node;
        builder.AddQuicksilverConfiguration(keyspace);
        using var host = builder.Build();
        IConfiguration settings = builder.Configuration;
        using var crash = TimeProvider.System.CreateTimer(
            static _ => Process.GetCurrentProcess().Kill(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        void Apply()
        {
            Console.WriteLine($"title {settings["Title"]}");
            var after = settings["CrashAfter"] is { } seconds
                ? TimeSpan.FromSeconds(int.Parse(seconds, CultureInfo.InvariantCulture))
                : Timeout.InfiniteTimeSpan;
            crash.Change(after, Timeout.InfiniteTimeSpan);
        }

        using var following = ChangeToken.OnChange(settings.GetReloadToken, Apply);
        Apply();
        await host.RunAsync();
    }
}
