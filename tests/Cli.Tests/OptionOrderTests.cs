using System.CommandLine;
using System.CommandLine.Parsing;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: the options of qs stand in any order. Method: for every command of the tree, each option is put at every place of the line,
/// and before every other option. The parser must give each option and argument the words that were meant for it.
/// </summary>
[Trait(Tier.Name, Tier.Quick)]
public sealed class OptionOrderTests
{
    private static readonly RootCommand s_root = QsCommand.Build(Stream.Null, TextWriter.Null);

    private static readonly Dictionary<string, Command> s_commands = CommandsBelow(s_root, "").ToDictionary();

    public static TheoryData<string> Commands => [.. s_commands.Keys];

    [Theory]
    [MemberData(nameof(Commands))]
    public void An_option_means_the_same_at_every_place(string path)
    {
        var words = WordsOf(path);
        foreach (var use in UsesOf(s_commands[path]))
        {
            for (var place = 0; place <= words.Length; place++)
            {
                AssertUnderstood(path, [.. words[..place], .. use.Words, .. words[place..]], use);
            }
        }
    }

    [Theory]
    [MemberData(nameof(Commands))]
    public void An_option_means_the_same_before_every_other_option(string path)
    {
        var uses = UsesOf(s_commands[path]).ToList();
        foreach (var first in uses)
        {
            foreach (var second in uses.Where(use => use.Option != first.Option))
            {
                AssertUnderstood(path, [.. WordsOf(path), .. first.Words, .. second.Words], first, second);
            }
        }
    }

    [Theory]
    [InlineData("flag off flags --wait 2fa", "2fa", 10)]
    [InlineData("flag off flags --wait 2m 2fa", "2fa", 120)]
    [InlineData("flag off flags sale --wait 0.5", "sale", 0.5)]
    public void Only_a_time_is_the_value_of_wait(string line, string flag, double seconds)
    {
        var parsed = QsCommand.Parse(s_root, line.Split(' '));

        Assert.Empty(parsed.Errors);
        Assert.Equal((flag, seconds), (ArgumentsOf(parsed).Last(), parsed.GetValue<double>("--wait")));
    }

    private static void AssertUnderstood(string path, string[] line, params Use[] uses)
    {
        var parsed = QsCommand.Parse(s_root, line);
        var isUnderstood = parsed.CommandResult.Command == s_commands[path]
            && parsed.UnmatchedTokens.Count == 0
            && ArgumentsOf(parsed).SequenceEqual(SampleArguments(path))
            && uses.All(use => parsed.GetResult(use.Option) is { Implicit: false } result
                && result.Tokens.Select(token => token.Value).SequenceEqual(use.Words.Skip(1)));
        if (!isUnderstood)
        {
            Assert.Fail($"qs {string.Join(' ', line)} is read as {string.Join(' ', parsed.Tokens)}");
        }
    }

    private static IEnumerable<string> ArgumentsOf(ParseResult parsed) =>
        parsed.CommandResult.Children.OfType<ArgumentResult>().SelectMany(result => result.Tokens).Select(token => token.Value);

    private static string[] WordsOf(string path) => [.. path.Split(' '), .. SampleArguments(path)];

    private static IEnumerable<string> SampleArguments(string path) => s_commands[path].Arguments.Select((_, i) => $"argument{i}");

    private static IEnumerable<Use> UsesOf(Command command)
    {
        foreach (var option in command.Options.Concat(s_root.Options.Where(option => option.Recursive)))
        {
            if (option.Arity.MinimumNumberOfValues == 0 && !option.ValueType.IsArray)
            {
                yield return new(option, [option.Name]);
            }

            var isSwitch = option.ValueType == typeof(bool) || option.ValueType == typeof(bool?);
            if (option.Arity.MaximumNumberOfValues > 0 && !isSwitch)
            {
                yield return new(option, [option.Name, "5"]);
            }
        }
    }

    private static IEnumerable<(string Path, Command Command)> CommandsBelow(Command parent, string path) =>
        from command in parent.Subcommands
        from found in CommandsBelow(command, $"{path}{command.Name} ").Prepend((Path: path + command.Name, Command: command))
        where found.Command.Action is not null
        select found;

    private sealed record Use(Option Option, string[] Words);
}
