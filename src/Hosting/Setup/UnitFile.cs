using System.Security.Cryptography;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Hosting;

/// <summary>The text of the unit in infra/systemd, and of the copy that a machine has.</summary>
internal static class UnitFile
{
    private const string Start = "[Unit]";
    private const string Command = "ExecStart=";

    /// <summary>The <see cref="HashOf"/> of each earlier unit. Add one when you change a unit that has been released.</summary>
    private static readonly string[] s_released =
        ["d4a41fda82e22687", "628cdcca9228320b", "d4d0d25ad1d4571d", "1791d6cdbf993943", "b60ec868dd84796b"];

    /// <summary>Null if the machine has none.</summary>
    public static string? ReadInstalled() => File.Exists(SystemdHost.UnitFile) ? File.ReadAllText(SystemdHost.UnitFile) : null;

    /// <summary>For <c>install</c>. A running node is not restarted.</summary>
    public static async Task UpdateInstalledAsync(TextWriter output)
    {
        if (!SystemdHost.IsRunning || ReadInstalled() is not { } present)
        {
            return;
        }

        if (Update(present) is var updated && updated != present)
        {
            PrivateFiles.Replace(SystemdHost.UnitFile, updated, isSecret: false);
            await output.WriteLineAsync($"Updated {SystemdHost.UnitFile}.");
        }

        if (updated != present || (await Systemctl.ShowAsync("quicksilver@*", "NeedDaemonReload")).Split('\n').Contains("yes"))
        {
            await SystemdService.RequireAsync("systemctl", "daemon-reload");
        }
    }

    public static string Make(string program)
    {
        using var reader = new StreamReader(typeof(UnitFile).Assembly.GetManifestResourceStream("quicksilver.service")!);
        var unit = reader.ReadToEnd().ReplaceLineEndings("\n");
        return unit[unit.IndexOf(Start, StringComparison.Ordinal)..]
            .Replace(SystemdService.ProgramOfUnit, Command + program, StringComparison.Ordinal);
    }

    /// <summary>Returns today's unit, or the given one if an operator has edited more than its heading and its command.</summary>
    /// <param name="program">Null keeps the command.</param>
    public static string Update(string present, string? program = null)
    {
        var start = present.IndexOf(Start, StringComparison.Ordinal);
        return start >= 0 && FindProgram(present) is { } kept && s_released.Append(HashOf(Make(""))).Contains(HashOf(present[start..]))
            ? present[..start] + Make(program ?? kept)
            : present;
    }

    /// <summary>Null unless the unit has exactly one command.</summary>
    public static string? FindProgram(string unit) =>
        Array.FindAll(unit.Split('\n'), IsCommand) is [var line] ? line[Command.Length..] : null;

    /// <summary>A drop-in that lets the node write to its folders; null if the unit permits that already.</summary>
    public static string? MakeDropIn(IEnumerable<string> folders)
    {
        var state = $"{ServiceUser.Resolve(SystemdHost.StateDirectory).Path}/";
        var outside = string.Join(' ', folders.Select(folder => ServiceUser.Resolve(folder).Path)
            .Where(folder => !$"{folder}/".StartsWith(state, StringComparison.Ordinal))
            .Select(folder => Quoted(folder.Replace("%", "%%", StringComparison.Ordinal))));
        return outside.Length == 0
            ? null
            : "# quicksilver init and join rewrite this file.\n"
                + $"[Unit]\nRequiresMountsFor={outside}\n\n[Service]\nReadWritePaths={outside}\n";
    }

    private static bool IsCommand(string line) => line.StartsWith(Command, StringComparison.Ordinal);

    private static string HashOf(string unit) => Convert.ToHexStringLower(
        SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', unit.Split('\n').Where(line => !IsCommand(line))))))[..16];

    /// <summary>One word of a unit, whose rules are not those of a shell.</summary>
    public static string Quoted(string path) => path.Contains(' ') ? $"\"{path}\"" : path;
}
