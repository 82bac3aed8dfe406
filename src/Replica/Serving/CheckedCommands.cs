using Quicksilver.Core;

namespace Quicksilver.Replica;

/// <summary>
/// The commands of a call from another process, each checked. Whoever hands commands to a sequencer takes them from here: what a member cannot
/// apply must not enter the Raft log.
/// </summary>
internal sealed class CheckedCommands
{
    /// <summary>For each command what is wrong with it, or null; one for all where the block cannot be read.</summary>
    private readonly string?[] _problems;

    private CheckedCommands(string?[] problems, IReadOnlyList<ReadOnlyMemory<byte>> good) => (_problems, Good) = (problems, good);

    public int Count => _problems.Length;

    /// <summary>What may be committed, in the order of the call.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Good { get; }

    /// <param name="problemOf">What else speaks against a command, or null.</param>
    /// <param name="problemWithoutCredential">The same, for commands that came without a <see cref="CredentialId"/>.</param>
    public static CheckedCommands Read(
        CommitManyRequest request, Func<ReadOnlyMemory<byte>, string?>? problemOf = null,
        Func<ReadOnlyMemory<byte>, string?>? problemWithoutCredential = null)
    {
        var block = request.Commands;
        ReadOnlyMemory<byte>[] commands;
        try
        {
            commands = CommandBatch.Unpack(block);
        }
        catch (MalformedDataException e)
        {
            // The number of commands may be all that can be read. One answer for each, or the caller could not tell them apart.
            var all = new string?[Math.Max(1, CommandBatch.ReadCount(block))];
            Array.Fill(all, e.Message);
            return new(all, []);
        }

        var named = AuthoredCommands.Of(commands, request.Authors, request.Credentials);
        var problems = new string?[commands.Length];
        var bad = 0;
        for (var i = 0; i < commands.Length; i++)
        {
            problems[i] = CommandView.Validate(commands[i].Span) ?? problemOf?.Invoke(commands[i])
                ?? (AuthoredCommands.CredentialOf(named, i) is null ? problemWithoutCredential?.Invoke(commands[i]) : null);
            bad += problems[i] is null ? 0 : 1;
        }

        return new(problems, bad == 0 ? named : AuthoredCommands.Keep(named, i => problems[i] is null));
    }

    /// <summary>The outcomes of the whole call, where all good commands have this one.</summary>
    public CommitOutcome[] OutcomesWith(CommitOutcome good) => OutcomesWith(good.Repeat(Good.Count));

    /// <summary>The outcomes of the whole call.</summary>
    /// <param name="good">Those of <see cref="Good"/>.</param>
    public CommitOutcome[] OutcomesWith(CommitOutcome[] good)
    {
        if (good.Length == _problems.Length)
        {
            return good;
        }

        var next = 0;
        return [.. _problems.Select(problem => problem is null ? good[next++] : CommitOutcome.Invalid(problem))];
    }
}
