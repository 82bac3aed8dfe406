using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Restarts the nodes of a machine, and does some work between their stop and their start. Throws <see cref="SetupException"/>.
/// Invariant: no node starts during that work, because a temporary drop-in makes each start wait for a file lock of this process.
/// If this process dies, the kernel releases the lock, and systemd completes the restart.
/// </summary>
internal sealed class PausedRestart(List<SystemdService> services, TextWriter output, TimeProvider time)
{
    private const string LockFile = "/run/quicksilver-restart.lock";
    private const string DropIn = "/run/systemd/system/quicksilver@.service.d/quicksilver-install.conf";
    private const string Pause = $"[Service]\nExecStartPre=+flock --shared {LockFile} true\nTimeoutStartSec=infinity\n";

    private static readonly TimeSpan s_poll = TimeSpan.FromMilliseconds(100);

    /// <summary>The units that require a node may stop first, and systemd gives each of them 90 s.</summary>
    private static readonly TimeSpan s_patience = TimeSpan.FromMinutes(5);

    public async Task RunAsync(Action work)
    {
        if (services.Count == 0)
        {
            work();
            return;
        }

        PublicFiles.CreateDirectory(Path.GetDirectoryName(DropIn)!);
        try
        {
            File.Delete(DropIn);
            PublicFiles.Create(DropIn, Encoding.UTF8.GetBytes(Pause), isProgram: false);
            await SystemdService.RequireAsync("systemctl", "daemon-reload");
            using (PrivateFiles.Open(LockFile, new() { Mode = FileMode.OpenOrCreate, Access = FileAccess.Write, Share = FileShare.None }))
            {
                await StopAsync();
                work();
            }

            foreach (var service in services)
            {
                await service.ResumeAsync();
            }
        }
        finally
        {
            File.Delete(DropIn);
            await SystemdService.RequireAsync("systemctl", "daemon-reload");
        }
    }

    private async Task StopAsync()
    {
        foreach (var service in services)
        {
            await service.BeginRestartAsync();
            await output.WriteLineAsync($"Restarting the service {service.Unit}.");
        }

        var start = time.GetTimestamp();
        foreach (var service in services)
        {
            while (await Systemctl.ShowAsync(service.Unit, "MainPID") != "0")
            {
                if (time.GetElapsedTime(start) > s_patience)
                {
                    throw new SetupException(
                        $"Nothing was installed, because {service.Unit} has not stopped. 'systemctl list-jobs' shows what it waits for.",
                        ExitCode.Error);
                }

                await Task.Delay(s_poll, time);
            }
        }
    }
}
