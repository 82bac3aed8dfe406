namespace Quicksilver.Testing;

/// <summary>Skips a test if the machine lacks something that it needs. Each reason says how to get it; <c>test.sh</c> lists them.</summary>
public static class Needs
{
    /// <summary>xunit skips a test whose exception has a message with this prefix. This project does not refer to xunit.</summary>
    private const string SkipPrefix = "$XunitDynamicSkip$";

    /// <summary>What a test lacks if it does not run as root, to complete "this needs".</summary>
    public const string Root = "root (sudo ./test.sh --soak)";

    /// <summary>A Debian package, to complete "this needs".</summary>
    public static string Package(string name) => $"the Debian package {name} (apt-get install {name})";

    /// <summary>The path of a program on the <c>PATH</c>, or null.</summary>
    public static string? Find(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
        .Select(directory => Path.Combine(directory, program))
        .FirstOrDefault(File.Exists);

    /// <summary>Returns the path of a program on the <c>PATH</c>, which that Debian package has.</summary>
    public static string Program(string program, string package) => Find(program) ?? throw Skip($"{program}, from {Package(package)}");

    /// <summary>The rules that the sample PublicSuffix imports.</summary>
    public static string PublicSuffixList()
    {
        const string List = "/usr/share/publicsuffix/public_suffix_list.dat";
        return File.Exists(List) ? List : throw Skip($"{List}, from {Package("publicsuffix")}");
    }

    /// <summary>strace, and the right to attach it to a process that is not its child.</summary>
    public static void Tracing()
    {
        Program("strace", "strace");
        Program("kill", "procps");

        // Source: the kernel's documentation of Yama. With 1 and 2 only root may attach, with 3 no user.
        const string Setting = "/proc/sys/kernel/yama/ptrace_scope";
        var scope = File.Exists(Setting) ? File.ReadAllText(Setting).Trim() : "0";
        if (scope == "3" || (scope != "0" && !Environment.IsPrivilegedProcess))
        {
            throw Skip("the right to trace processes (sysctl kernel.yama.ptrace_scope=0)");
        }
    }

    /// <summary>The exception that skips the test.</summary>
    /// <param name="what">What is missing and how to get it, in one line, to complete "this needs".</param>
    public static Exception Skip(string what) => new InvalidOperationException($"{SkipPrefix}This needs {what}.");
}
