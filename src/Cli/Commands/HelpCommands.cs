using System.CommandLine;
using System.CommandLine.Invocation;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs help</c>, <c>qs version</c> and <c>qs completion</c>.</summary>
internal static class HelpCommands
{
    public static Command Help(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var words = new Argument<string[]>("command") { Description = "A command, such as 'flag off'", Arity = ArgumentArity.ZeroOrMore };
        return add(
            new Verb("help", Needs.Local, "Shows the options and an example of a command", "qs help flag off") { words },
            (parsed, run) => QsCommand.RunAsync([.. parsed.GetValue(words) ?? [], "--help"], run.Around));
    }

    public sealed class VersionAction : SynchronousCommandLineAction
    {
        public override bool ClearsParseErrors => true;

        public override int Invoke(ParseResult parseResult)
        {
            parseResult.InvocationConfiguration.Output.WriteLine(BuildVersion.Text);
            return ExitCodes.Ok;
        }
    }

    public static Command Version(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add) =>
        add(
            new Verb("version", Needs.Local, "Prints the version and the commit of qs", "qs version"),
            (_, run) => QsCommand.RunAsync(["--version"], run.Around));

    public static Command Completion(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var shell = new Argument<string>("shell") { Description = "bash, zsh or powershell" };
        var verb = new Verb("completion", Needs.Local, "Prints a script that completes commands and options", "qs completion bash") { shell };
        return add(verb, (parsed, run) =>
        {
            var words = WordsOf(parsed.RootCommandResult.Command, "qs", []).ToList();
            run.WriteLines(parsed.GetRequiredValue(shell).ToLowerInvariant() switch
            {
                "bash" => Bash(words),
                "zsh" => "(( $+functions[compdef] )) || { autoload -U compinit && compinit; }\nautoload -U bashcompinit && bashcompinit\n" + Bash(words),
                "powershell" or "pwsh" => PowerShell(words),
                var other => throw new ArgumentException($"There is no completion for '{other}', only for bash, zsh and powershell."),
            });
            return Task.FromResult(ExitCodes.Ok);
        });
    }

    /// <summary>What may follow each command. The scripts contain all of it, so that a tab does not wait for the start of qs.</summary>
    private static IEnumerable<(string Command, string Words)> WordsOf(Command command, string name, IEnumerable<Option> inherited)
    {
        var options = command.Options.Where(option => !option.Hidden).Concat(inherited).ToList();
        var words = command.Subcommands.Select(next => next.Name).Concat(options.Select(option => option.Name));
        return command.Subcommands.SelectMany(next => WordsOf(next, $"{name} {next.Name}", options.Where(option => option.Recursive)))
            .Prepend((name, string.Join(' ', words)));
    }

    private static string Bash(List<(string Command, string Words)> all) => $$"""
        _qs_words() {
            case "$1" in
        {{string.Join('\n', all.Select(one => $"        '{one.Command}') words='{one.Words}' ;;"))}}
                *) return 1 ;;
            esac
        }
        _qs() {
            local at=qs words word i typed="${COMP_WORDS[COMP_CWORD]}"
            _qs_words qs
            for ((i = 1; i < COMP_CWORD; i++)); do
                _qs_words "$at ${COMP_WORDS[i]}" && at="$at ${COMP_WORDS[i]}"
            done
            COMPREPLY=()
            for word in $(echo "$words"); do
                case "$typed,$word" in ,-*) ;; *,"$typed"*) COMPREPLY+=("$word") ;; esac
            done
        }
        complete -o default -F _qs qs
        """;

    private static string PowerShell(List<(string Command, string Words)> all) => $$"""
        Register-ArgumentCompleter -Native -CommandName qs -ScriptBlock {
            param($typed, $line, $cursor)
            $words = @{
        {{string.Join('\n', all.Select(one => $"        '{one.Command}' = '{one.Words}'"))}}
            }
            $at = 'qs'
            foreach ($word in $line.CommandElements) {
                if ($word.Extent.EndOffset -lt $cursor -and $words.ContainsKey("$at $word")) { $at = "$at $word" }
            }
            $words[$at] -split ' ' | Where-Object { $_.StartsWith($typed) -and ($typed -or $_[0] -ne '-') }
        }
        """;
}
