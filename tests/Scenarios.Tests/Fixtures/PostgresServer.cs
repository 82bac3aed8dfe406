using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>A real PostgreSQL server on a loopback port, in a directory of its own. Its user <c>postgres</c> needs no password.</summary>
internal sealed class PostgresServer(string directory) : IAsyncDisposable
{
    private const string Versions = "/usr/lib/postgresql";

    public int Port { get; } = Ports.Free();

    /// <summary>Of the newest version; null if there is none.</summary>
    private static string? Control => Directory.Exists(Versions)
        ? Directory.GetDirectories(Versions).Select(path => Path.Combine(path, "bin", "pg_ctl")).Where(File.Exists).Order().LastOrDefault()
        : null;

    /// <summary>Skips the test if PostgreSQL is not installed.</summary>
    public static async Task<PostgresServer> StartAsync(CancellationToken stop)
    {
        var control = Control ?? throw Needs.Skip(Needs.Package("postgresql"));

        // The server does not run as root, and its user must be able to enter the directory.
        var directory = (await RunAsync(["mktemp", "-d", "/tmp/quicksilver-postgres-XXXXXX"], stop)).Trim();
        var server = new PostgresServer(directory);
        try
        {
            await RunAsync([control, "initdb", "-D", directory, "-o", "-A trust -U postgres --no-sync"], stop);
            await RunAsync(
                [control, "start", "-D", directory, "-l", $"{directory}/log", "-o", $"-h 127.0.0.1 -p {server.Port} -k {directory}"], stop);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    private static async Task<string> RunAsync(string[] command, CancellationToken stop)
    {
        command = Environment.UserName == "root" ? ["runuser", "-u", "postgres", "--", .. command] : command;
        await using var process = ChildProcess.StartFile(command[0], command[1..], directory: "/");
        Assert.True(await process.WaitAsync(stop) == 0, $"{string.Join(' ', command)} failed: {process.Errors}");
        return process.Output;
    }

    public async ValueTask DisposeAsync()
    {
        if (File.Exists(Path.Combine(directory, "postmaster.pid")))
        {
            await RunAsync([Control!, "stop", "-D", directory, "-m", "immediate"], CancellationToken.None);
        }

        Directory.Delete(directory, recursive: true);
    }
}
