using System.Globalization;

namespace Quicksilver.Testing;

/// <summary>
/// A control group with a limit of memory, as that of a container: the system kills a process in it that needs more. Needs root, and the memory
/// controller of either version of control groups.
/// </summary>
public sealed class MemoryGroup : IDisposable
{
    private const string Root = "/sys/fs/cgroup";

    private readonly string _directory;
    private readonly bool _isUnified;

    private MemoryGroup(string directory, bool isUnified) => (_directory, _isUnified) = (directory, isUnified);

    /// <summary>What is missing for such a group, for people; null where nothing is.</summary>
    public static string? Missing => !Environment.IsPrivilegedProcess ? Needs.Root : Parent is null ? "a control group with the memory controller" : null;

    /// <summary>
    /// Where a group can be made, and whether it is one of version 2: below that of this process, so that what holds for the tests holds for it. In version 2
    /// only a group without processes passes the controller on, which one above may do.
    /// </summary>
    private static (string Directory, bool IsUnified)? Parent
    {
        get
        {
            foreach (var line in File.ReadLines("/proc/self/cgroup").Select(line => line.Split(':', 3)))
            {
                if (line[1].Split(',').Contains("memory"))
                {
                    return Directory.Exists($"{Root}/memory{line[2]}") ? ($"{Root}/memory{line[2]}", false) : null;
                }

                for (var path = line[2]; line[0] == "0" && path.Length > 0; path = path[..path.LastIndexOf('/')])
                {
                    var passedOn = $"{Root}{path}/cgroup.subtree_control";
                    if (File.Exists(passedOn) && File.ReadAllText(passedOn).Split().Contains("memory"))
                    {
                        return ($"{Root}{path}", true);
                    }
                }
            }

            return null;
        }
    }

    /// <summary>Makes a group whose processes may have so much memory together, and no swap.</summary>
    public static MemoryGroup Create(string name, long bytes)
    {
        var (parent, isUnified) = Parent ?? throw new InvalidOperationException($"There is no {Missing}.");
        var group = new MemoryGroup(Path.Combine(parent, $"quicksilver-{Environment.ProcessId}-{name}"), isUnified);
        Directory.CreateDirectory(group._directory);
        group.Write(isUnified ? "memory.max" : "memory.limit_in_bytes", bytes);
        group.Write(isUnified ? "memory.swap.max" : "memory.memsw.limit_in_bytes", isUnified ? 0 : bytes);
        return group;
    }

    /// <summary>The beginning of a command that is to run in this group.</summary>
    public IEnumerable<string> Under => ["sh", "-c", "echo $$ > \"$0\" && exec \"$@\"", Path.Combine(_directory, "cgroup.procs")];

    /// <summary>Memory of the processes themselves, bytes. The rest is files, which the system gives up when there is too little.</summary>
    public long UsedBytes => Read("memory.stat", _isUnified ? "anon" : "rss");

    /// <summary>How many processes were killed because there was too little.</summary>
    public long Kills => Read(_isUnified ? "memory.events" : "memory.oom_control", "oom_kill");

    private long Read(string file, string name) => long.Parse(
        File.ReadLines(Path.Combine(_directory, file)).First(line => line.StartsWith(name + " ", StringComparison.Ordinal)).Split(' ')[1], CultureInfo.InvariantCulture);

    private void Write(string file, long value)
    {
        // Without accounting of swap there is no such limit.
        if (File.Exists(Path.Combine(_directory, file)))
        {
            File.WriteAllText(Path.Combine(_directory, file), value.ToString(CultureInfo.InvariantCulture));
        }
    }

    /// <summary>The processes must have ended.</summary>
    public void Dispose() => Directory.Delete(_directory);
}
