using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>The keys that <c>qs undo</c> resets: one key, or all with a prefix.</summary>
internal sealed record UndoScope(string Text, bool IsPrefix)
{
    public byte[] Start { get; } = Encoding.UTF8.GetBytes(Text);

    /// <summary>As a command names it.</summary>
    public string Words => IsPrefix == IsFolder(Text) ? Shell.Word(Text) : $"{(IsPrefix ? "--prefix" : "--key")} {Shell.Word(Text)}";

    /// <summary>From the argument and the two options, of which exactly one must be given.</summary>
    public static UndoScope Of(string? argument, string? key, string? prefix) => (argument, key, prefix) switch
    {
        ({ } text, null, null) => new(text, IsFolder(text)),
        (null, [_, ..] text, null) => new(text, IsPrefix: false),
        (null, null, { } text) => new(text, IsPrefix: true),
        _ => throw new ArgumentException("Name either a key, a folder such as shop/, or a --prefix. For all keys, write ''."),
    };

    public bool Has(Key key) => IsPrefix || key.Span.SequenceEqual(Start);

    /// <summary>Takes the other keys out of a plan for all keys that start with the text.</summary>
    public async Task<UndoPlan> NarrowAsync(Invocation run, IKeyspace keyspace, UndoPlan plan)
    {
        if (IsPrefix)
        {
            return plan;
        }

        List<UndoStep> steps = [.. plan.Steps.Where(step => Has(step.Key))];
        List<Key> lost = [.. plan.Lost.Where(Has)];
        if (plan.Steps.Select(step => step.Key).Concat(plan.Lost).Where(key => !Has(key)).Take(1).ToList() is [var other])
        {
            var advice = $"To undo all keys that start with it, such as '{other}', write {(this with { IsPrefix = true }).Words}";
            if (steps.Count + lost.Count == 0
                && await keyspace.GetAsync(Text, new() { WithLargeValues = false }, run.Cancellation) is null)
            {
                throw new ArgumentException($"The key '{Text}' does not exist, and has nothing to undo. Nothing was changed. {advice}");
            }

            run.Errors.WriteLine($"qs: This undo is for the key '{Text}' alone. {advice}");
        }

        var deleted = plan.LostPrefixes.Where(prefix => steps is [] && Start.AsSpan().StartsWith(prefix.Span));
        return plan with { Steps = steps, Lost = lost, LostPrefixes = [.. deleted] };
    }

    private static bool IsFolder(string text) => text is [] or [.., '/'];
}
