using System.Diagnostics;
using System.Globalization;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Hosting;

namespace Quicksilver.Peers.Reads;

/// <summary>Kestrel with a handler that does nothing: the most that a node could reach over HTTP.</summary>
internal static class EmptyServer
{
    public const string Command = "empty-server";

    /// <summary>Starts it in a process of its own, with the runtime settings of a node.</summary>
    public static Process Start(int port) => Servers.Start(
        "env", "DOTNET_EnableDiagnostics=0", "dotnet", "exec", "--runtimeconfig", $"{Programs.Node}.runtimeconfig.json", typeof(EmptyServer).Assembly.Location,
        Command, port.ToString(CultureInfo.InvariantCulture));

    public static async Task RunAsync(int port, CancellationToken stop)
    {
        var builder = WebApplication.CreateEmptyBuilder(new() { ContentRootPath = AppContext.BaseDirectory });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Listen(IPAddress.Loopback, port);
        });
        await using var server = builder.Build();
        server.Run(_ => Task.CompletedTask);
        await server.StartAsync(stop);
        await server.WaitForShutdownAsync(stop);
    }
}
