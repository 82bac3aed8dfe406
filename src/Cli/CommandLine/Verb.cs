using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace Quicksilver.Cli.CommandLine;

/// <summary>A command with lines that show how it is used.</summary>
internal sealed class Verb(string name, Needs needs, string description, params string[] examples) : Command(name, description)
{
    public Needs Needs { get; } = needs;

    public IReadOnlyList<string> Examples { get; } = examples;
}

/// <summary>What the library says of a command, and its examples below.</summary>
internal sealed class HelpWithExamples(HelpAction inner) : SynchronousCommandLineAction
{
    /// <summary>Who asks for help need not have named a key.</summary>
    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        if (parseResult.CommandResult.Command is GroupedRoot root)
        {
            root.WriteHelp(parseResult.InvocationConfiguration.Output);
            return ExitCodes.Ok;
        }

        // The library would also show what the commands above take: 'qs backup <directory> verify <directory>'.
        foreach (var above in parseResult.CommandResult.Command.Parents.OfType<Command>())
        {
            above.Arguments.Clear();
        }

        var code = inner.Invoke(parseResult);
        if (parseResult.CommandResult.Command is Verb { Examples: [_, ..] examples })
        {
            var output = parseResult.InvocationConfiguration.Output;
            output.WriteLine(examples.Count == 1 ? "Example:" : "Examples:");
            foreach (var example in examples)
            {
                output.WriteLine($"  {example}");
            }

            output.WriteLine();
        }

        return code;
    }
}
