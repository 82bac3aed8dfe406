using System.CommandLine;
using System.Globalization;
using System.Reflection;
using Quicksilver.Cli;
using Quicksilver.Cli.CommandLine;

namespace Quicksilver.Architecture.Tests.Reference;

/// <summary>docs/reference/qs.md, from the command tree.</summary>
internal static class CommandPage
{
    public static Page Write()
    {
        var root = QsCommand.Build(Stream.Null, TextWriter.Null);
        var page = new Page("Commands of qs", "All commands and options, as `--help` shows them. [The guide](../cli.md) has the conventions.")
            .Table(["command", "what it does"], root.Subcommands.Select(one => new[] { $"[{one.Name}](#qs-{one.Name})", Text(one) }))
            .Add("## Options of every command").Table(["option", "meaning"], root.Options.Where(option => option.Recursive).Select(Row))
            .Add("## Exit codes").Table(
                ["code", "meaning"],
                typeof(ExitCodes).GetFields(BindingFlags.Public | BindingFlags.Static)
                    .Select(code => new[] { $"{code.GetRawConstantValue()}", Page.Summary(code) }));
        foreach (var command in root.Subcommands)
        {
            Add(page, command, "qs");
        }

        return page;
    }

    private static void Add(Page page, Command command, string above)
    {
        var name = $"{above} {command.Name}";
        page.Add($"{(above == "qs" ? "##" : "###")} {name}").Add($"{Text(command).TrimEnd('.')}.");
        if (command is Verb { Examples: [_, ..] examples })
        {
            page.Add($"```text\n{string.Join('\n', examples)}\n```");
        }

        page.Table(
            ["argument or option", "meaning"],
            command.Arguments.Select(argument => new[] { $"`{argument.Name.ToUpperInvariant()}`", Text(argument) })
                .Concat(command.Options.Where(option => !option.Hidden).Select(Row)));
        foreach (var next in command.Subcommands.Where(next => !next.Hidden))
        {
            Add(page, next, name);
        }
    }

    private static string[] Row(Option option)
    {
        var value = option.Arity.MaximumNumberOfValues == 0 || option.ValueType == typeof(bool) || option.ValueType == typeof(bool?)
            ? ""
            : $" {option.HelpName ?? option.Name.TrimStart('-').ToUpperInvariant()}";
        var usual = option.HasDefaultValue && option.GetDefaultValue() is { } given and (string { Length: > 0 } or IFormattable)
            ? string.Create(CultureInfo.InvariantCulture, $". Default: {given}")
            : "";
        return [string.Join(", ", option.Aliases.Select(alias => $"`{alias}`").Prepend($"`{option.Name}{value}`")), Text(option) + usual];
    }

    private static string Text(Symbol symbol) => symbol.Description is { Length: > 0 } text
        ? Page.Escape(text).Replace("$", "\\$", StringComparison.Ordinal)
        : throw new InvalidOperationException($"{symbol.Name} of {symbol.Parents.FirstOrDefault()?.Name} needs a description.");
}
