using Serilog;
using Serilog.Events;

internal static class ShopLog
{
    /// <summary>Serilog replaces the host's factory of loggers with one that ignores other providers.</summary>
    public static void AddLog(this WebApplicationBuilder builder) =>
        builder.Services.AddSerilog(log => log.MinimumLevel.Override("Microsoft.AspNetCore", LogEventLevel.Warning).WriteTo.Console());
}
