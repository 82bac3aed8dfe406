using System.Text.RegularExpressions;

namespace Quicksilver.Upgrade.Tests.Year;

/// <summary>
/// An operator who has not read the manual. They know only whether a machine is gone for good, and run the commands that are printed.
/// </summary>
internal sealed partial class AdviceFollower(Site site)
{
    /// <param name="status">What <c>qs status</c> has printed.</param>
    /// <param name="desk">A hub machine that works.</param>
    public async Task FollowAsync(string status, Computer troubled, Computer desk)
    {
        var advice = string.Join('\n', status.Split('\n').Where(line => StatusOracle.Names(line, troubled)));
        if (!troubled.IsLost && CommandsIn(advice, isGone: false) is [])
        {
            // The status can only say that the node does not respond, so the operator reads its log.
            advice = troubled.Log.Split('\n').LastOrDefault(line => CommandsIn(line, isGone: false) is not []) ?? advice;
        }

        site.Say($"advice: {advice}");
        var commands = CommandsIn(advice, troubled.IsLost);
        Assert.True(commands is not [], $"Nothing says what to do about {troubled}:\n{status}");
        if (troubled.IsLost)
        {
            await site.ForgetAsync(troubled);
            await FollowForLostAsync(commands, desk);
            return;
        }

        var invitation = Array.Find(commands, IsInvitation) is { } invite ? await desk.RunAsync(invite) : null;
        if ((Array.Find(commands, command => command.StartsWith("quicksilver ", StringComparison.Ordinal)) ?? invitation) is { } setup)
        {
            await troubled.SetUpAsync(setup.Replace("TOKEN", invitation?.Split(' ')[2]));
            return;
        }

        await desk.RunAsync(commands[0]);
    }

    private async Task FollowForLostAsync(string[] commands, Computer desk)
    {
        foreach (var command in commands)
        {
            var output = await desk.RunAsync(command);
            if (IsInvitation(command))
            {
                await site.Add("hub", site.AnyPlace()).SetUpAsync(output);
            }
        }
    }

    private static bool IsInvitation(string command) => command.StartsWith("qs invite", StringComparison.Ordinal);

    /// <summary>The quoted commands of the sentences whose condition holds.</summary>
    private static string[] CommandsIn(string advice, bool isGone) =>
    [
        .. SentenceEnd().Split(advice).Where(sentence => sentence.Contains("gone for good") == isGone)
            .SelectMany(sentence => Command().Matches(sentence)).Select(match => match.Groups[1].Value).Distinct(),
    ];

    [GeneratedRegex(@"(?<=\.) (?!Then )|\n")]
    private static partial Regex SentenceEnd();

    [GeneratedRegex("'(?:sudo )?((?:qs|quicksilver) [^']+)'")]
    private static partial Regex Command();
}
