using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Member = (string Principal, string Credential);

namespace Quicksilver.Replica;

/// <summary>
/// Commits the commands of a <see cref="PrincipalSet"/>, each on behalf of the members that permit it. The hub may have newer rights
/// than this node, and an earlier attempt may have gone as another member, so a rejected command is sent again as the next one.
/// Invariant: all attempts have the same operation id, so at most one is committed.
/// </summary>
internal sealed class SetWriter(NodeContext node)
{
    /// <summary>Members that are tried if this node can rank them. Each costs a rejected write a round trip to the hub.</summary>
    private const int MaxRanked = 8;

    private static readonly CommitOutcome TooMany = CommitOutcome.Denied(
        "This write needs the rights of more principals than one transaction can name. Split it, or give the rights to one principal");

    private readonly AccessGate _access = new(node);

    public async ValueTask<CommitManyAnswer> CommitAsync(
        string set, IReadOnlyList<ReadOnlyMemory<byte>> commands,
        Func<IReadOnlyList<ReadOnlyMemory<byte>>, ValueTask<CommitManyAnswer>> send)
    {
        var members = PrincipalSet.MembersOf(set);
        var writes = commands.Select((command, i) => Plan(set, members, command, AuthoredCommands.AuthorOf(commands, i))).ToArray();
        var context = node.Answer(node.Store.Progress);

        // A set is one caller, so its commands have one token.
        var token = CredentialId.TokenOf(AuthoredCommands.CredentialOf(commands, 0));
        string CredentialOf(Member member) => token is null ? member.Credential : CredentialId.WithToken(member.Credential, token);
        while (Array.FindAll(writes, write => write.Candidates.Count > 0) is [_, ..] open)
        {
            var answer = await send(AuthoredCommands.Of(
                Array.ConvertAll(open, write => write.Wrapped), [.. open.Select(write => write.Writer)],
                [.. open.Select(write => CredentialOf(write.Candidates.Peek()))])).ConfigureAwait(false);

            // An attempt that did not reach the hub must not take back the position of an earlier one.
            var isForAll = open.Length == writes.Length;
            context = isForAll || answer.Context.Position.Covers(context.Position) ? answer.Context : context;
            foreach (var (write, outcome) in open.Zip(answer.Outcomes))
            {
                write.Take(outcome);
            }
        }

        return new(Array.ConvertAll(writes, write => write.Outcome), context);
    }

    private Write Plan(string set, Member[] members, ReadOnlyMemory<byte> bytes, string? author)
    {
        using var view = node.Store.AcquireView();
        var command = CommandView.Parse(bytes.Span);
        var state = command.Kind == CommandKind.Transaction ? view.FindKeyspace(command.Keyspace) : null;
        if (members is [] || node.Store.Access.Of(view) is not { } policy || (WriteRights.NamedBy(command) ?? state?.Name) is not { } name)
        {
            // The keyspace is new, or is not replicated here.
            var fits = members is [_, ..] && CommitHandler.CanWrap(set, bytes);
            return new(bytes, author, fits ? [.. members, PrincipalSet.Of(members)] : members);
        }

        var choice = new WriterChoice(
            policy, node.Store.Rollouts.Of(view), _access.Now, bytes, name, state?.Settings.SkipUnchanged == true);
        var ranked = choice.Rank(members);
        if (choice.Combine(ranked) is not { } needed)
        {
            return new(bytes, author, ranked.Take(MaxRanked)) { Refusal = _access.Judge(view, set, null, bytes.Span) };
        }

        var together = PrincipalSet.Of(needed);
        return CommitHandler.CanWrap(together.Principal, bytes)
            ? new(bytes, author, ranked.Take(MaxRanked).Prepend(together))
            : new(bytes, author, ranked.Take(MaxRanked)) { Refusal = TooMany };
    }

    /// <summary>One command, and on whose behalf it is still to be sent.</summary>
    private sealed class Write(ReadOnlyMemory<byte> command, string? author, IEnumerable<Member> candidates)
    {
        public Queue<Member> Candidates { get; } = new(candidates);

        /// <summary>Replaces the hub's denial, which knows only one member.</summary>
        public CommitOutcome? Refusal { get; init; }

        /// <summary>The most telling one so far.</summary>
        public CommitOutcome Outcome { get; private set; } = CommitOutcome.CredentialRefused;

        public ReadOnlyMemory<byte> Wrapped => CommitHandler.Wrap(Encoding.ASCII.GetBytes(Candidates.Peek().Principal), command);

        public string Writer => Author.As(PrincipalSet.NamesOf(Candidates.Peek().Principal)[0], author);

        public void Take(CommitOutcome outcome)
        {
            Candidates.Dequeue();
            var verdict = VerdictOf(outcome);
            if (verdict > VerdictOf(Outcome))
            {
                Outcome = verdict == Verdict.Denied && Refusal is { Kind: CommitKind.Denied } own ? own : outcome;
            }

            if (verdict == Verdict.Final)
            {
                Candidates.Clear();
            }
        }

        private static Verdict VerdictOf(CommitOutcome outcome) => outcome switch
        {
            { IsCredentialRefused: true } => Verdict.Removed,
            { Kind: CommitKind.KeyspaceNotFound } => Verdict.Hidden,
            { Kind: CommitKind.Denied, IsGuarded: false } => Verdict.Denied,
            { Kind: CommitKind.OperationIdReused } => Verdict.Reused,
            _ => Verdict.Final,
        };
    }

    /// <summary>A later one tells the caller more. All but the last may be different for another member.</summary>
    private enum Verdict
    {
        Removed,
        Hidden,
        Denied,
        Reused,
        Final,
    }
}
