using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs archive</c>: works on the local disk, also beside a running node, which never reads its archives.</summary>
internal static class ArchiveCommands
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var data = new Argument<string>("data") { Description = "The data directory of a node on this machine" };
        var name = new Argument<string>("name") { Description = "The archive, as 'qs archive list' names it" };
        var list = new Verb("list", Needs.Local, "Lists the archives with their sizes and contents", "qs archive list /data/node") { data };
        var yes = Confirmation.YesOption();
        var delete = new Verb(
            "delete", Needs.Local, "Deletes one archive. This cannot be undone",
            "qs archive delete /data/node set-aside-20260131T120000000") { data, name, yes };
        return new("archive", "Lists and deletes the old data that a node has archived in its data directory")
        {
            add(list, (parsed, run) => Task.FromResult(List(run, Checked(parsed.GetRequiredValue(data))))),
            add(delete, async (parsed, run) =>
            {
                var directory = Checked(parsed.GetRequiredValue(data));
                await Confirmation.RequireAsync(run, parsed.GetValue(yes), "This cannot be undone.", "delete");
                return Delete(run, directory, parsed.GetRequiredValue(name));
            }),
        };
    }

    private static string Checked(string data) => data.Length > 0 && File.Exists(Path.Combine(data, DataArchives.LockName))
        ? Path.GetFullPath(data)
        : throw new ArgumentException(
            $"'{data}' is not the data directory of a node: it has no readable {DataArchives.LockName}. "
            + "Name the Quicksilver:DataDirectory of the node, and run this command as its user.");

    private static int List(Invocation run, string data)
    {
        var archives = DataArchives.In(data).ToList();
        if (run.Json)
        {
            archives.ForEach(archive => WriteJson(run, archive, DataArchives.BytesOf(archive)));
            return ExitCodes.Ok;
        }

        var table = new TextTable(("name", 0), ("size", 0), ("content", 0));
        archives.ForEach(archive => table.Add(archive.Name, StatusCommand.Size(DataArchives.BytesOf(archive)), ContentOf(archive)));
        run.WriteLines(archives.Count == 0 ? $"no archives in {Terminal.Line(data)}" : table.Render(width: null).TrimEnd('\n'));
        return ExitCodes.Ok;
    }

    private static int Delete(Invocation run, string data, string name)
    {
        // Invariant: the name is only compared, and never becomes part of a path.
        if (DataArchives.In(data).FirstOrDefault(found => found.Name == name) is not { } archive)
        {
            run.Errors.WriteLine(
                $"qs: '{name}' is not an archive in {data}. Use a name from 'qs archive list': paths, links and other data are not deleted.");
            return ExitCodes.NotFound;
        }

        RequireUnused(archive);
        var bytes = DataArchives.BytesOf(archive);
        ServiceUser.Use(archive.FullName, () => archive.Delete(recursive: true));
        if (run.Json)
        {
            WriteJson(run, archive, bytes);
        }
        else
        {
            run.WriteLine($"deleted {archive.Name} ({StatusCommand.Size(bytes)}): {ContentOf(archive)}");
        }

        return ExitCodes.Ok;
    }

    /// <summary>An operator may have put an archive back into use, to read what it has.</summary>
    private static void RequireUnused(DirectoryInfo archive)
    {
        foreach (var entry in archive.Parent!.EnumerateFileSystemInfos().Where(entry => entry.LinkTarget is not null))
        {
            var target = entry.ResolveLinkTarget(returnFinalTarget: true)!.FullName;
            if (target.Split(Path.DirectorySeparatorChar).Contains(archive.Name))
            {
                throw new IOException($"{archive.Name} may be in use: the link '{entry.FullName}' leads into it. Remove the link first.");
            }
        }

        if (DataArchives.IsHeld(archive.FullName))
        {
            throw new IOException($"{archive.Name} is the data directory of a running node. Stop that node first.");
        }
    }

    private static string ContentOf(DirectoryInfo archive)
    {
        if (archive.Name.StartsWith(DataArchives.Quarantined, StringComparison.Ordinal))
        {
            return "data of a replica that diverged, or with writes that a restore dropped; it may be their only copy";
        }

        return archive.Name.StartsWith($"{DataArchives.SetAside}restore-", StringComparison.Ordinal)
            ? "data of a hub member before a restore; it may be the only copy of the writes after the backup"
            : "data of a hub member before it was rebuilt; the other members have its committed writes";
    }

    private static void WriteJson(Invocation run, DirectoryInfo archive, long bytes) => run.WriteJson(json =>
    {
        json.WriteString("name", archive.Name);
        json.WriteNumber("bytes", bytes);
        json.WriteString("content", ContentOf(archive));
    });
}
