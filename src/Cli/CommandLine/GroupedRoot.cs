using System.CommandLine;

namespace Quicksilver.Cli.CommandLine;

/// <summary>The root of the command tree, whose help groups the commands by task.</summary>
internal sealed class GroupedRoot(string description) : RootCommand(description)
{
    private readonly List<(string Task, Command[] Commands)> _groups = [];

    public void AddGroup(string task, params Command[] commands)
    {
        _groups.Add((task, commands));
        Array.ForEach(commands, Subcommands.Add);
    }

    public void WriteHelp(TextWriter output)
    {
        output.WriteLine($"{Description}\n\nUsage:\n  qs COMMAND [options]\n");
        var width = Subcommands.Max(command => command.Name.Length) + 2;
        foreach (var (task, commands) in _groups)
        {
            output.WriteLine($"{task}:");
            foreach (var command in commands)
            {
                // The help of the command has the rest.
                output.WriteLine($"  {command.Name.PadRight(width)}{command.Description!.Split([". ", ": "], StringSplitOptions.None)[0]}");
            }

            output.WriteLine();
        }

        output.WriteLine("""
            Examples:
              qs keyspace create flags
              qs flag on flags checkout
              qs status --gateway 10.1.0.1:30000

            'qs help COMMAND' shows the options of a command, and those for connecting to a cluster.
            """);
    }
}
