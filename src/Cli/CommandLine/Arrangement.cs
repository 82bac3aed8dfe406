using System.CommandLine;
using System.CommandLine.Help;
using Quicksilver.FeatureManagement;

namespace Quicksilver.Cli.CommandLine;

/// <summary>
/// Puts a command line into the one order that the parser cannot misread: command, options with their values, <c>--</c>, and what stands in the
/// place of an argument. Left alone, the parser takes a value <c>-gray</c> for <c>-g ray</c>, and <c>-h</c> for a question.
/// </summary>
internal sealed class Arrangement
{
    private readonly List<string> _path = [];
    private readonly List<string> _options = [];
    private readonly List<string> _arguments = [];
    private Command _command;

    private Arrangement(RootCommand root) => _command = root;

    /// <summary>Whether <c>--help</c> stands in the place of a key or value: who types it may want help, and a script may mean it.</summary>
    public bool IsHelpInPlaceOfText { get; private set; }

    /// <summary>Throws <see cref="FormatException"/> for an unknown command or option.</summary>
    public static Arrangement Of(RootCommand root, IReadOnlyList<string> args)
    {
        var line = new Arrangement(root);
        line.Read(args);
        return line;
    }

    public string[] Words() => [.. _path, .. _options, .. _arguments.Count > 0 ? ["--", .. _arguments] : Array.Empty<string>()];

    private bool IsAnyTextNext => _command.Arguments.ElementAtOrDefault(_arguments.Count) is AnyText;

    private void Read(IReadOnlyList<string> args)
    {
        for (var i = 0; i < args.Count; i++)
        {
            var word = args[i];
            if (word == "--")
            {
                _arguments.AddRange(args.Skip(i + 1));
                return;
            }

            if (_arguments.Count == 0 && SubcommandOf(_command, word) is { } next)
            {
                _path.Add(word);
                _command = next;
            }
            else if ((Find(word, _command, out var attached) ?? Find(word, CommandAhead(args.Skip(i + 1)), out attached)) is { } option)
            {
                IsHelpInPlaceOfText |= option is HelpOption && IsAnyTextNext;
                Add(option, attached, args, ref i);
            }
            else if (word.Length > 1 && word[0] == '-' && !IsAnyTextNext)
            {
                var advice = Suggest(word, Known(_command).Select(known => known.Name)) ?? "Write '--' before an argument that begins with '-'.";
                throw new FormatException($"There is no option '{word}'. {advice}");
            }
            else if (_command is { Subcommands.Count: > 0, Arguments.Count: 0 })
            {
                var advice = Suggest(word, _command.Subcommands.Select(command => command.Name))
                    ?? _command.Subcommands.Where(group => group.Subcommands.Any(command => command.Name == word)).Select(group => group.Name).ToList() switch
                    {
                        [var only] => $"Did you mean '{only} {word}'?",
                        _ => _path.Count == 0 ? null : $"There are: {string.Join(", ", _command.Subcommands.Select(command => command.Name))}.",
                    };
                throw new FormatException($"There is no command '{string.Join(' ', _path.Append(word))}'. {advice}".TrimEnd());
            }
            else
            {
                _arguments.Add(word);
            }
        }
    }

    private static string? Suggest(string word, IEnumerable<string> names) =>
        FlagNames.Near(word, names) is [var nearest, ..] ? $"Did you mean '{nearest}'?" : null;

    private void Add(Option option, string? attached, IReadOnlyList<string> args, ref int i)
    {
        if (attached is null && i + 1 < args.Count && IsValueOf(option, args[i + 1]))
        {
            attached = args[++i];
        }

        // In one word, so that a value that looks like an option is none; an empty one has to stand alone.
        _options.AddRange(attached switch
        {
            null => [option.Name],
            "" => [option.Name, ""],
            _ => [$"{option.Name}={attached}"],
        });
    }

    private bool IsValueOf(Option option, string next) => option switch
    {
        { Arity.MaximumNumberOfValues: 0 } => false,
        _ when option.ValueType == typeof(bool) => !IsAnyTextNext && bool.TryParse(next, out _),

        // The only values that may be left out are times, as in --wait.
        { Arity: { MinimumNumberOfValues: 0, MaximumNumberOfValues: 1 } } => double.IsFinite(TimeOptions.SecondsOf(next)),

        // An option that needs a value takes the next word, whatever it looks like.
        _ => true,
    };

    /// <summary>The command that the rest of the line names, for an option that stands before its command.</summary>
    private Command CommandAhead(IEnumerable<string> rest) =>
        _arguments.Count > 0 ? _command : rest.Aggregate(_command, (command, word) => SubcommandOf(command, word) ?? command);

    private static Command? SubcommandOf(Command command, string word) =>
        command.Subcommands.FirstOrDefault(next => next.Name == word || next.Aliases.Contains(word));

    /// <summary>The option that a word names, as <c>--name</c>, <c>--name=value</c>, <c>--name:value</c> or <c>-gvalue</c>.</summary>
    private Option? Find(string word, Command command, out string? attached)
    {
        attached = null;
        if (word.Length < 2 || word[0] != '-')
        {
            return null;
        }

        var known = Known(command).ToList();
        if (known.Find(option => Names(option).Contains(word)) is { } exact)
        {
            // In the place of a key '-h' is one. '--help' is what people type who do not know how to go on.
            return exact is not HelpOption || !IsAnyTextNext || word == "--help" ? exact : null;
        }

        var end = word.AsSpan().IndexOfAny('=', ':');
        if (end > 0 && known.Find(option => Names(option).Contains(word[..end])) is { } named)
        {
            attached = word[(end + 1)..];
            return named;
        }

        if (word[1] != '-' && !IsAnyTextNext && known.Find(option => option.ValueType != typeof(bool) && Names(option).Contains(word[..2])) is { } brief)
        {
            attached = word[2..];
            return brief;
        }

        return null;
    }

    private static IEnumerable<string> Names(Option option) => option.Aliases.Prepend(option.Name);

    private static IEnumerable<Option> Known(Command command)
    {
        foreach (var option in command.Options)
        {
            yield return option;
        }

        for (var parent = command.Parents.OfType<Command>().FirstOrDefault(); parent is not null; parent = parent.Parents.OfType<Command>().FirstOrDefault())
        {
            foreach (var option in parent.Options.Where(option => option.Recursive))
            {
                yield return option;
            }
        }
    }
}
