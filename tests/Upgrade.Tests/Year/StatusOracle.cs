using System.Text.RegularExpressions;
using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Upgrade.Tests.Year;

/// <summary>Compares <c>qs status</c> on every hub machine with what happens to real writes.</summary>
internal sealed class StatusOracle(Site site, Application application)
{
    private static readonly TimeSpan s_deadline = 1.5 * Eventually.Deadline;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>Every node takes a write and has all acknowledged ones, and each status is green and lists exactly these nodes.</summary>
    public async Task SeeGreenAsync()
    {
        await ReachAsync([.. site.Computers]);
        var expected = site.Computers.Select(computer => computer.Node).ToHashSet();
        await AskAllAsync(
            "a green status",
            status => status.Code == 0 && expected.SetEquals(status.Output.Trim().Split('\n')[1..].Select(row => row.Split(' ')[0])));
    }

    /// <summary>A write misses exactly these nodes, and each status is red and names them. Returns what one status says.</summary>
    /// <param name="word">A text that the status must have.</param>
    public async Task<string> SeeRedAsync(Computer[] missed, string word)
    {
        Computer[] reached = [.. site.Computers.Except(missed)];
        await ReachAsync(reached);
        var said = await AskAllAsync(
            $"a red status with '{word}'",
            status => status.Code != 0 && status.Errors.Contains(word) && missed.All(computer => Names(status.Errors, computer)));
        await Eventually.TrueAsync(
            async () =>
            {
                var written = await ReachAsync(reached);
                return (await Task.WhenAll(missed.Select(application.ReadKeysAsync))).All(keys => !keys.Contains(written));
            },
            "a write that misses the nodes that the status names", Stop);
        return site.Pick(said).Errors;
    }

    public static bool Names(string text, Computer computer) => Regex.IsMatch(text, $@"\b{computer.Node}\b");

    /// <summary>Returns the key of the last write.</summary>
    private async Task<string> ReachAsync(Computer[] computers)
    {
        string? written = null;
        foreach (var computer in computers)
        {
            await Eventually.TrueAsync(
                async () => await application.IsReadyAsync(computer) && (written = await application.WriteAsync(computer)) is not null,
                $"a write through {computer}", Stop, s_deadline, () => application.LastFailure);
        }

        var acknowledged = application.Acknowledged;
        foreach (var computer in computers)
        {
            string[] missing = [];
            await Eventually.TrueAsync(
                async () => (missing = [.. acknowledged.Except(await application.ReadKeysAsync(computer))]) is [],
                $"all acknowledged writes at {computer}", Stop, s_deadline, () => $"none of {string.Join(' ', missing.Take(9))}");
        }

        return written!;
    }

    private Task<QsResult[]> AskAllAsync(string what, Func<QsResult, bool> isWanted) => Task.WhenAll(
        site.Hub.Where(computer => !computer.IsLost).Select(async computer =>
        {
            QsResult? last = null;
            await Eventually.TrueAsync(
                async () => isWanted(last = await computer.TryAsync("qs status")), $"{what} on {computer}", Stop, s_deadline, () => last);
            return last!;
        }));
}
