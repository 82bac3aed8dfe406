using System.Security.Cryptography;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>The text of the unit in infra/systemd, and of the copy that a machine has.</summary>
internal static class UnitFile
{
    private const string Start = "[Unit]";
    private const string Command = "ExecStart=";

    /// <summary>The <see cref="HashOf"/> of each earlier unit. Add one when you change a unit that has been released.</summary>
    private static readonly string[] s_released =
        ["d4a41fda82e22687", "628cdcca9228320b", "d4d0d25ad1d4571d", "1791d6cdbf993943", "b60ec868dd84796b", "b40f2a8c9a333591"];

    /// <summary>Null if the machine has none.</summary>
    public static string? ReadInstalled() => File.Exists(SystemdHost.UnitFile) ? File.ReadAllText(SystemdHost.UnitFile) : null;

    /// <summary>For <c>install</c>. A running node is not restarted.</summary>
    public static async Task UpdateInstalledAsync(IEnumerable<InstalledNode> nodes, TextWriter output)
    {
        if (!SystemdHost.IsRunning || ReadInstalled() is not { } present)
        {
            return;
        }

        var dropIns = nodes.Where(node => node.Folders is { HasRun: true })
            .Select(node => (Path: ServiceFolders.DropInFileOf(node.Service.Node), Text: node.Folders!.DropIn));
        var written = dropIns.Where(file => File.Exists(file.Path)).Prepend((Path: SystemdHost.UnitFile, Text: Update(present)))
            .Where(file => Write(file.Path, file.Text)).ToList();
        written.ForEach(file => output.WriteLine($"Updated {file.Path}."));
        if (written.Count > 0 || (await Systemctl.ShowAsync("quicksilver@*", "NeedDaemonReload")).Split('\n').Contains("yes"))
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
    public static string Update(string present, string? program = null) => IsUnedited(present)
        ? present[..present.IndexOf(Start, StringComparison.Ordinal)] + Make(program ?? FindProgram(present)!)
        : present;

    /// <summary>Null unless the unit has exactly one command.</summary>
    public static string? FindProgram(string unit) =>
        Array.FindAll(unit.Split('\n'), IsCommand) is [var line] ? line[Command.Length..] : null;

    /// <summary>Writes a unit or a drop-in. Returns true if the file has changed. Null deletes it.</summary>
    public static bool Write(string path, string? text)
    {
        if ((File.Exists(path) ? File.ReadAllText(path) : null) == text)
        {
            return false;
        }

        if (text is null)
        {
            File.Delete(path);
            return true;
        }

        PublicFiles.CreateDirectory(Path.GetDirectoryName(path)!);
        PrivateFiles.Replace(path, text, isSecret: false);
        return true;
    }

    /// <summary>True if the text is that of this or an earlier version, whatever its heading and its command are.</summary>
    public static bool IsUnedited(string unit) =>
        unit.IndexOf(Start, StringComparison.Ordinal) is >= 0 and var start && FindProgram(unit) is not null
        && s_released.Append(HashOf(Make(""))).Contains(HashOf(unit[start..]));

    private static bool IsCommand(string line) => line.StartsWith(Command, StringComparison.Ordinal);

    private static string HashOf(string unit) => Convert.ToHexStringLower(
        SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', unit.Split('\n').Where(line => !IsCommand(line))))))[..16];

    /// <summary>One word of a unit, whose rules are not those of a shell.</summary>
    public static string Quoted(string path) => path.Contains(' ') ? $"\"{path}\"" : path;

    /// <summary>As <see cref="Quoted"/>, for a text in which a percent sign is no specifier.</summary>
    public static string Word(string text) => Quoted(text.Replace("%", "%%", StringComparison.Ordinal));
}
