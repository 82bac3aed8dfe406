using System.Collections.Concurrent;
using System.Runtime.InteropServices;

namespace Quicksilver.Testing.Hosts;

/// <summary>A program under a supervisor, with its output in a file. One caller at a time may start, stop or pause it.</summary>
/// <param name="command">Program and arguments. Each wrapper in it must replace itself by the next one, so that signals arrive.</param>
/// <param name="environment">Is read at each start.</param>
/// <param name="say">Gets a line for each exit that no caller asked for.</param>
public sealed partial class Service(
    IReadOnlyList<string> command, IReadOnlyDictionary<string, string> environment, string log, ServiceRules rules, Action<string> say)
{
    private const int SigKill = 9;
    private const int SigTerm = 15;
    private const int SigCont = 18;
    private const int SigStop = 19;

    private readonly ConcurrentQueue<int> _exits = new();
    private CancellationTokenSource? _wanted;
    private Task _supervisor = Task.CompletedTask;
    private volatile int _pid;
    private volatile int _stopSignal;

    /// <summary>Whether it was started and not stopped since. The process may have ended by itself.</summary>
    public bool IsStarted => _wanted is not null;

    /// <summary>Whether it has a process. That is not so while the supervisor waits to restart it.</summary>
    public bool IsRunning => _pid != 0;

    public bool IsPaused { get; private set; }

    /// <summary>Codes of the exits that no caller asked for, oldest first.</summary>
    public IReadOnlyCollection<int> Exits => _exits;

    /// <summary>The output of all its processes.</summary>
    public string[] Log => File.Exists(log) ? File.ReadAllLines(log) : [];

    /// <summary>Starts it as a boot does: earlier starts do not count for the start limit.</summary>
    public void Start()
    {
        if (IsStarted)
        {
            throw new InvalidOperationException($"{Path.GetFileName(log)}: the service is already started.");
        }

        _wanted = new();
        _supervisor = SuperviseAsync(_wanted.Token);
    }

    /// <summary>SIGKILL. It stays down.</summary>
    public Task KillAsync() => EndAsync(SigKill);

    /// <summary>SIGTERM, as <c>systemctl stop</c>.</summary>
    public Task StopAsync() => EndAsync(SigTerm);

    public void Pause() => IsPaused = Signal(_pid, SigStop);

    public void Resume()
    {
        Signal(_pid, SigCont);
        IsPaused = false;
    }

    private async Task EndAsync(int signal)
    {
        if (_wanted is null)
        {
            return;
        }

        _stopSignal = signal;
        await _wanted.CancelAsync();
        await _supervisor;
        _wanted.Dispose();
        (_wanted, IsPaused) = (null, false);
    }

    private async Task SuperviseAsync(CancellationToken unwanted)
    {
        var starts = new List<long>();
        while (!unwanted.IsCancellationRequested)
        {
            starts.Add(TimeProvider.System.GetTimestamp());
            if (await RunAsync(unwanted) is not { } code)
            {
                return;
            }

            _exits.Enqueue(code);
            var why = rules.WhyNoRestart(code, starts.Select(start => TimeProvider.System.GetElapsedTime(start)));
            say($"exited with {code}; {why ?? "restarting"}");
            if (why is not null)
            {
                return;
            }

            await Task.Delay(rules.Delay, unwanted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Runs one process. Returns its exit code, or null if a caller ended it.</summary>
    private async Task<int?> RunAsync(CancellationToken unwanted)
    {
        // In a session of its own, as under systemd: the kernel shares the cores among sessions, so a busy node cannot starve the others.
        string[] logged = ["sh", "-c", "exec \"$@\" >> \"$0\" 2>&1", log, .. command];
        await using var process = ChildProcess.StartFile("setsid", logged, environment);
        _pid = process.Id;
        try
        {
            return await process.WaitAsync(unwanted, Timeout.InfiniteTimeSpan);
        }
        catch (OperationCanceledException)
        {
            if (!process.HasExited)
            {
                await process.SignalAsync(_stopSignal, CancellationToken.None);
            }

            return null;
        }
        finally
        {
            _pid = 0;
        }
    }

    private static bool Signal(int pid, int signal) => pid != 0 && Kill(pid, signal) == 0;

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int pid, int signal);
}
