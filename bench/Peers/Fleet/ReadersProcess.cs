using System.Diagnostics;
using System.Text.Json;

namespace Quicksilver.Peers.Fleet;

/// <summary>Drives a process of <see cref="FleetReaders"/>.</summary>
internal sealed class ReadersProcess(Process process) : IAsyncDisposable
{
    public int Id => process.Id;

    public static ReadersProcess Start(string program, FleetJob job)
    {
        var start = new ProcessStartInfo(program, [FleetReaders.CommandName]) { RedirectStandardInput = true, RedirectStandardOutput = true };
        var process = Process.Start(start) ?? throw new InvalidOperationException($"{program} did not start.");
        process.StandardInput.WriteLine(JsonSerializer.Serialize(job));
        return new(process);
    }

    public Task ReadyAsync(CancellationToken stop) => NextAsync<bool>(stop);

    /// <summary>Starts the readers, and returns the error of each one that failed.</summary>
    public Task<string[]> LoadAsync(CancellationToken stop) => NextAsync<string[]>(stop);

    /// <summary>
    /// Returns when the last reader got each put of the next phase, or 0. All processes of a machine share the clock of these timestamps.
    /// </summary>
    public Task<long[]> ArrivalsAsync(CancellationToken stop) => NextAsync<long[]>(stop);

    public Task<int> CountWrongMapsAsync(CancellationToken stop) => NextAsync<int>(stop);

    private async Task<T> NextAsync<T>(CancellationToken stop)
    {
        await process.StandardInput.WriteLineAsync();
        var line = await process.StandardOutput.ReadLineAsync(stop) ?? throw new InvalidOperationException("The readers' process has ended.");
        return JsonSerializer.Deserialize<T>(line)!;
    }

    public async ValueTask DisposeAsync() => await Servers.StopAsync([process]);
}
