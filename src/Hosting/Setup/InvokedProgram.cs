using System.Reflection;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// The command that runs this program. The runtime resolves links, but an upgrade may switch one, so the typed path
/// counts.
/// </summary>
internal static class InvokedProgram
{
    public static string ForShell() => string.Join(' ', Words().Select(Shell.Word));

    public static string ForUnit() => string.Join(' ', Words().Select(ForService).Select(UnitFile.Quoted));

    /// <summary>The command without any links, as version 0.6 wrote it.</summary>
    public static string Resolved() => string.Join(' ', ResolvedWords().Select(UnitFile.Quoted));

    private static string[] ResolvedWords() => Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "dotnet"
        ? [Environment.ProcessPath!, Assembly.GetEntryAssembly()!.Location]
        : [Environment.ProcessPath!];

    private static IEnumerable<string> Words()
    {
        var typed = ProcessFacts.ReadOwnCommandLine();
        return ResolvedWords().Select((resolved, i) => i < typed.Length ? AsTyped(typed[i], resolved) : resolved);
    }

    private static string AsTyped(string word, string resolved)
    {
        // The shell's PWD keeps the links in the current directory.
        var path = word.Contains('/') ? null : Environment.GetEnvironmentVariable("PATH");
        string[] folders = [.. path?.Split(':') ?? [], Environment.GetEnvironmentVariable("PWD") ?? ".", "."];
        return folders.Select(folder => Path.GetFullPath(Path.Combine(folder, word))).FirstOrDefault(
            file => File.Exists(file) && RunningPrograms.WithoutLinks(file) == RunningPrograms.WithoutLinks(resolved), resolved);
    }

    /// <summary>Follows a link that the service cannot see, or that only puts /opt/quicksilver on the PATH.</summary>
    private static string ForService(string path)
    {
        List<string> steps = [path];
        while (File.ResolveLinkTarget(steps[^1], returnFinalTarget: false) is { Exists: true } next)
        {
            steps.Add(next.FullName);
        }

        var visible = steps[(steps.FindLastIndex(SystemdHost.IsHiddenFromService) + 1)..];
        return visible.Find(step => step.StartsWith("/opt/quicksilver/", StringComparison.Ordinal))
            ?? visible.FirstOrDefault(RunningPrograms.WithoutLinks(path));
    }
}
