using Quicksilver.Cli;
using Quicksilver.Core;

namespace Quicksilver.Operator;

/// <summary>What the Jobs of a restore do on the volume of a hub member that does not run. Each step can be repeated after a crash.</summary>
/// <param name="id">Of this attempt.</param>
internal sealed class RestoreVolume(string volume, string id)
{
    /// <summary>The name of an archive, so that <c>qs</c> can list and delete what a cancelled restore has left.</summary>
    private const string FetchedPrefix = "set-aside-fetched-";

    private string Data => Path.Combine(volume, "node");

    private string Fetched => Path.Combine(Data, FetchedPrefix + id);

    /// <summary>Copies the backup beside the node's data, which it does not touch. Returns the exit code of <c>qs restore</c>.</summary>
    public async Task<int> FetchAsync(string backup, string[] options, Stream output, TextWriter errors)
    {
        PrivateFiles.CreateDirectory(Data);
        foreach (var cancelled in Directory.GetDirectories(Data, $"{FetchedPrefix}*").Where(directory => directory != Fetched))
        {
            Directory.Delete(cancelled, recursive: true);
        }

        var code = await QsCommand.RunAsync(["restore", backup, Fetched, .. options], output, errors);
        if (code != ExitCodes.Ok && Directory.Exists(Fetched))
        {
            // The old hub starts again, and needs the space.
            Directory.Delete(Fetched, recursive: true);
        }

        return code;
    }

    /// <summary>
    /// Makes the fetched backup the data directory, or an empty one on the other members. The old data ends up inside of it as an
    /// archive, where <c>qs</c> can list and delete it.
    /// </summary>
    public void Switch()
    {
        var name = $"set-aside-restore-{id}";
        var (aside, archive) = (Path.Combine(volume, name), Path.Combine(Data, name));
        if (Directory.Exists(archive))
        {
            return;
        }

        MoveOrCreate(Data, aside);
        MoveOrCreate(Path.Combine(aside, FetchedPrefix + id), Data);
        DurableNames.FlushStrictly(aside);
        Directory.Move(aside, archive);
        DurableNames.FlushStrictly(Data);
        DurableNames.FlushStrictly(volume);
    }

    private void MoveOrCreate(string source, string target)
    {
        if (!Directory.Exists(target) && Directory.Exists(source))
        {
            Directory.Move(source, target);
        }

        PrivateFiles.CreateDirectory(target);
        DurableNames.FlushStrictly(volume);
    }
}
