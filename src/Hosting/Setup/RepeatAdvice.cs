using Quicksilver.Core;

namespace Quicksilver.Hosting;

/// <summary>The next steps that <c>init</c> and <c>join</c> recommend, for the way in which this machine was set up.</summary>
internal sealed class RepeatAdvice(SetupArguments arguments, MachineLayout layout, PeerName name)
{
    private string Stop => layout.IsService ? $"run 'systemctl disable --now quicksilver@{name.Name}'" : "stop its node";

    private string Here => arguments.Directory is null ? "on this machine" : $"on this machine, with --directory {Shell.Word(layout.Root)}";

    private string Invite => name.IsOfHub
        ? "'qs invite --hub' on a member of the hub"
        : $"'qs invite --region {name.Region}' on a hub machine";

    public string JoinAgain => $"Run {Invite}, and the command that it prints {Here}.";

    public string RepeatWithNewToken => $"Run {Invite}, and repeat this command with the new token.";

    public string JoinUnderNewName => $"To join under a new name, on this machine {Stop} and {MoveAway(layout.Certificates)}. {JoinAgain}";

    public string UseOtherAuthority =>
        $"on this machine {Stop}, {MoveAway(layout.Certificates)}, and repeat this command with that key as --authority-key.";

    public string AfterFirstInit => $"""

        Keep a copy of {layout.AuthorityKey} in a safe place. It signs all certificates, and a restore of the hub needs it.

        Next, on this machine:
          qs status
          qs invite --hub          # for each further hub machine; a hub of three survives the loss of one
          qs invite --region eu    # for the machines of a region

        """;

    /// <summary>An empty machine cannot know that it was a member before it was reinstalled.</summary>
    public string AfterNewCluster =>
        $"\nThis is a new, empty cluster. If {name.Cluster} already runs on other machines, this machine is not part of it: "
        + "see \"Reinstall the first machine\" in docs/deployment.md.\n";

    public SetupException CannotBecome(string wanted, string hint = "") => new(
        $"This machine is {name.Name} of region {name.Region} in cluster {name.Cluster}, and cannot become a node {wanted}. {hint}"
        + $"To give up {name.Name} and its data, on this machine {Stop} and {MoveAway(layout.Root)}.");

    /// <param name="original">The host at which the node answers.</param>
    public SetupException IsClone(string original, string data)
    {
        var isInRoot = data.StartsWith(layout.Root + Path.DirectorySeparatorChar, StringComparison.Ordinal);
        string[] folders = isInRoot ? [layout.Root] : [layout.Root, data];
        return new(
            $"{name.Name} still runs at {original}, so this machine cannot take its place. If {name.Name} is to move here, stop it there, "
            + $"and repeat this command. If this machine is a copy and is to become another node, {Stop} here, and "
            + $"{string.Join(" and ", folders.Select(MoveAway))}. {JoinAgain}");
    }

    private static string MoveAway(string folder)
    {
        var free = Enumerable.InfiniteSequence(1, 1).Select(number => $"{folder}.old-{number}").First(path => !Path.Exists(path));
        return $"run 'mv {Shell.Word(folder)} {Shell.Word(free)}'";
    }
}
