using System.Text.Json;
using Quicksilver.Cli.Commands;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: backups and restores read the right nodes and files. Method: a real backup with damaged files.</summary>
public sealed class BackupCommandTests
{
    [Fact]
    public async Task A_corrupted_old_file_stops_only_the_verification_and_the_restore_that_need_it()
    {
        using var directory = new TempDirectory();
        await using var node = new LiveNode();
        await node.InitializeAsync();
        var backup = directory.Sub("backup");
        async Task<JsonElement> BackUpAsync(params string[] options)
        {
            await node.KeyspaceAsync();
            return JsonElement.Parse((await node.QsAsync(["backup", backup, "--json", .. options])).Output);
        }

        async Task ExpectAsync(string at, int code, string errors = "")
        {
            var verified = await Testing.QsRun.StartAsync("backup", "verify", backup, "--at", at);
            var restored = await Testing.QsRun.StartAsync("restore", "--accept-loss", backup, directory.Sub("data"), "--at", at);
            Assert.Equal((at, code, code), (at, verified.ExitCode, restored.ExitCode));
            Assert.Contains(errors, verified.Errors, StringComparison.Ordinal);
        }

        var (old, state, changes) = (await BackUpAsync(), await BackUpAsync("--full"), await BackUpAsync());
        var name = Corrupt(old);
        Assert.Equal(ExitCodes.Error, (await Testing.QsRun.StartAsync("backup", "verify", backup)).ExitCode);
        await ExpectAsync("end", ExitCodes.Ok);
        await ExpectAsync($"{TimeProvider.System.GetUtcNow():O}", ExitCodes.Ok);
        await ExpectAsync($"{old.GetProperty("revision")}", ExitCodes.Error, name);
        await ExpectAsync("999", ExitCodes.Error, "does not have revision 999");
        await ExpectAsync("30d", ExitCodes.Error);
        await ExpectAsync("soon", ExitCodes.Usage);
        await ExpectAsync("end", ExitCodes.Error, Corrupt(changes));
        await ExpectAsync($"{state.GetProperty("revision")}", ExitCodes.Ok);
    }

    [Fact]
    public void The_newest_node_has_the_highest_revision_of_the_history_that_counts()
    {
        static SourceDescription At(HistoryId history, long revision) =>
            new(NodeId.Parse("eu"), default, new(default, history, new(revision)), default, null, []);
        var first = new HistoryId(1, 1);
        var (behind, ahead, restored) = (At(first, 8), At(first, 9), At(first.Restored(DateTimeOffset.UnixEpoch, 1), 5));
        Assert.Same(ahead, NewestSource.Choose([behind, ahead]));
        Assert.Same(restored, NewestSource.Choose([ahead, restored]));
        Assert.Same(ahead, NewestSource.Choose([restored, behind with { Dismissed = [restored.Position.History] }, ahead]));
    }

    private static string Corrupt(JsonElement run)
    {
        var path = run.GetProperty("file").GetString()!;
        var bytes = File.ReadAllBytes(path);
        bytes[bytes.Length / 2] ^= 0xff;
        File.WriteAllBytes(path, bytes);
        return Path.GetFileName(path);
    }
}
