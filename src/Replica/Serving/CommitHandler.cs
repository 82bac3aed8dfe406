using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>
/// The door for commands: reads the block, checks each command, and hands the good ones on. A bad command gets its own outcome
/// and does not keep the others from theirs.
/// </summary>
internal sealed class CommitHandler(NodeContext node, ICommitRouter path)
{
    /// <summary>More than a principal adds to a command.</summary>
    private const int MaxWrapperBytes = 128;

    private const string NeedsCredential =
        "The hub cannot check the key of this change of access rights, because the request names none. Send it to a hub node.";

    private readonly AccessGate _access = new(node);
    private readonly SetWriter _sets = new(node);

    /// <summary>Commits what a region hands on. A principal changes policies only with a credential that the leader can check.</summary>
    public ValueTask<CommitManyAnswer> CommitForRegionAsync(CommitManyRequest request, CancellationToken cancellation) =>
        CommitAsync(request, static _ => null, command => IsOfPolicies(command.Span) ? NeedsCredential : null, cancellation);

    private bool IsOfPolicies(ReadOnlySpan<byte> bytes)
    {
        var command = CommandView.Parse(bytes);
        if (command.Kind != CommandKind.OnBehalf)
        {
            return false;
        }

        command = command.ReadOnBehalf(out _);
        if (WriteRights.NamedBy(command) is { } named)
        {
            return named == AccessPolicy.Keyspace;
        }

        using var view = node.Store.AcquireView();
        return view.FindKeyspace(command.Keyspace)?.Name == AccessPolicy.Keyspace;
    }

    /// <summary>So that apply knows who wants it, and judges.</summary>
    internal static ReadOnlyMemory<byte> Wrap(ReadOnlySpan<byte> principal, ReadOnlyMemory<byte> command)
    {
        var wrapped = new ByteWriter(command.Length + MaxWrapperBytes);
        CommandWriter.WriteOnBehalf(wrapped, principal, command.Span);
        return wrapped.WrittenMemory;
    }

    /// <summary>True if a command can be wrapped with a <see cref="PrincipalSet"/>.</summary>
    internal static bool CanWrap(string set, ReadOnlyMemory<byte> command) => set.Length <= CommandView.MaxPrincipalBytes
        && command.Length + MaxWrapperBytes - Names.MaxLength + set.Length <= Limits.MaxTransactionBytes;

    private static IReadOnlyList<ReadOnlyMemory<byte>> Wrap(string principal, IReadOnlyList<ReadOnlyMemory<byte>> commands)
    {
        var name = Encoding.ASCII.GetBytes(principal);
        List<ReadOnlyMemory<byte>> all = [.. commands.Select(command => Wrap(name, command))];
        return AuthoredCommands.Of(all, AuthoredCommands.AuthorsOf([commands]), AuthoredCommands.CredentialsOf([commands]));
    }

    /// <summary>Commits the good ones, each with what it asks for.</summary>
    /// <param name="problemOf">What else speaks against a command at this door, or null.</param>
    internal ValueTask<CommitManyAnswer> CommitAsync(
        CommitManyRequest request, Func<ReadOnlyMemory<byte>, string?> problemOf, CancellationToken cancellation) =>
        CommitAsync(request, problemOf, null, cancellation);

    private async ValueTask<CommitManyAnswer> CommitAsync(
        CommitManyRequest request, Func<ReadOnlyMemory<byte>, string?> problemOf,
        Func<ReadOnlyMemory<byte>, string?>? problemWithoutCredential, CancellationToken cancellation)
    {
        using var span = node.Serve(Traces.ServeCommit);
        var commands = CheckedCommands.Read(
            request,
            command => request.OnBehalf is not null && command.Length > Limits.MaxTransactionBytes - MaxWrapperBytes
                ? $"The transaction has {command.Length} bytes; the limit with credentials is {Limits.MaxTransactionBytes - MaxWrapperBytes}."
                : request.OnBehalf is not null && CommandView.Parse(command.Span).Kind == CommandKind.OnBehalf
                ? "A principal cannot ask for another one."
                : problemOf(command) ?? ProblemOfLength(command.Span),
            problemWithoutCredential);
        span?.SetTag(Traces.CommandsTag, commands.Count);
        var own = node.Store.Progress.Cluster;
        if (!request.Cluster.IsNone && !own.IsNone && request.Cluster != own)
        {
            return new(commands.OutcomesWith(CommitOutcome.Unavailable), node.Answer(node.Store.Progress));
        }

        if (commands.Good.Count == 0)
        {
            return new(commands.OutcomesWith([]), node.Answer(node.Store.Progress));
        }

        var newest = node.Store.Fence.Newest;
        if (HistoryCheck.RefusalOf(node, request.History, newest) is var (refusal, context))
        {
            return new(commands.OutcomesWith(refusal), context);
        }

        ValueTask<CommitManyAnswer> SendAsync(IReadOnlyList<ReadOnlyMemory<byte>> good) =>
            request.Screen is { } screen ? screen(good, RouteAsync) : RouteAsync(good);

        ValueTask<CommitManyAnswer> RouteAsync(IReadOnlyList<ReadOnlyMemory<byte>> good) =>
            path is IFencedRouter fenced ? fenced.CommitAsync(good, newest, cancellation) : path.CommitAsync(good, cancellation);
        var sent = request.OnBehalf is not { } principal ? SendAsync(commands.Good)
            : PrincipalSet.Is(principal) ? _sets.CommitAsync(principal, commands.Good, SendAsync)
            : SendAsync(Wrap(principal, commands.Good));
        var answer = await sent.ConfigureAwait(false);
        answer = IsReplacedHub ? ReplacedHub.Revoke(answer) : answer;
        return answer with { Outcomes = commands.OutcomesWith(Judge(request.OnBehalf, commands.Good, answer.Outcomes)) };
    }

    private bool IsReplacedHub => node.Role == NodeRole.Hub && node.Store.Fence.IsReplaced;

    /// <summary>As soon as it can be known: the first part of an upload says how long the value will be, where the client knows.</summary>
    private string? ProblemOfLength(ReadOnlySpan<byte> command) => CommandView.HasLargeValues(command) && CommandView.LeastLength(command) > node.MaxValueBytes
        ? $"The value is too long: the hub takes {node.MaxValueBytes} bytes (Quicksilver:Limits:MaxValueBytes)."
        : null;

    /// <summary>
    /// In a region that cannot ask the hub: by the rights that it knows of, as for reads. Else whoever has none would be told to try again, and wait.
    /// </summary>
    private CommitOutcome[] Judge(string? principal, IReadOnlyList<ReadOnlyMemory<byte>> commands, CommitOutcome[] outcomes)
    {
        if (principal is null || node.Role == NodeRole.Hub || !Array.Exists(outcomes, outcome => outcome.Kind == CommitKind.Unavailable))
        {
            return outcomes;
        }

        using var view = node.Store.AcquireView();
        CommitOutcome? RefusalAt(int i) => _access.Judge(view, principal, AuthoredCommands.CredentialOf(commands, i), commands[i].Span);
        return [.. outcomes.Select((outcome, i) => outcome.Kind == CommitKind.Unavailable ? RefusalAt(i) ?? outcome : outcome)];
    }
}
