using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>
/// Finds out whose each write at the gateway is. A region passes a write with a token on, and the hub checks the token. Safe for
/// concurrent use.
/// Invariant: the hub takes no write on a region's word alone, unless the region has the right to make that write.
/// </summary>
internal sealed class WriteRules(NodeContext node, CertificateRights rights, PassedTokens bearers)
{
    private readonly CommandRights _commands = new(node);
    private readonly WriteTokens? _tokens = rights.Transport is { } transport ? new(transport) : null;

    private readonly record struct Write(ReadOnlyMemory<byte> Command, string? Author, string? Credential)
    {
        /// <summary>Null if the write is sent.</summary>
        public CommitOutcome? Refusal { get; init; }
    }

    /// <summary>What the hub has found out about one call of a region, so that it does not repeat that for each command.</summary>
    private sealed class RegionCall(LimitedCaller region)
    {
        public LimitedCaller Region => region;

        /// <summary>The last token that was valid for a transaction.</summary>
        public (string Token, KeyspaceId Keyspace, PeerName Signer, Caller Rights)? Valid { get; set; }
    }

    /// <summary>
    /// Gives the request a screen, which the grain calls when it has checked the form of the commands. An unrestricted caller gets one at
    /// a region too, because the screen passes tokens on.
    /// </summary>
    public Decision<CommitManyRequest> JudgeEachCommand(GatewayCall call, CommitManyRequest request)
    {
        var certificate = call.Certificate;
        if (!certificate.IsNode && request.Authors is { } authors)
        {
            request = request with { Authors = Array.ConvertAll(authors, author => TrueAuthor(author, certificate)) };
        }

        if (rights.Mode == CertificateMode.All || (node.Role == NodeRole.Hub && certificate.HasAllRights))
        {
            return Decision.Allow(request);
        }

        return Decision.Allow(request with { Screen = (commands, send) => ScreenAsync(commands, certificate, request.Token, send) });
    }

    /// <summary>The screen of <see cref="JudgeEachCommand"/> refuses single commands, so no call is refused as a whole.</summary>
    public static Verdict JudgedByCommand(LimitedCaller _) => Verdict.Permitted;

    /// <summary>An application names its own certificate in the audit, and may add the name of its user.</summary>
    private static string? TrueAuthor(string? author, PeerName certificate) =>
        author is null || !Author.IsOfCertificate(author) ? author : Author.Of(certificate, author.Split('/', 2) is [_, var user] ? user : null);

    private async ValueTask<CommitManyAnswer> ScreenAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> commands, PeerName certificate, string? clientToken,
        Func<IReadOnlyList<ReadOnlyMemory<byte>>, ValueTask<CommitManyAnswer>> send)
    {
        var writes = new Write[commands.Count];
        var caller = rights.IdentifyByKnownRights(certificate);
        RegionCall? call = null;
        string? credential = null, token = null, passedOn = null;
        for (var i = 0; i < writes.Length; i++)
        {
            var write = new Write(commands[i], AuthoredCommands.AuthorOf(commands, i), AuthoredCommands.CredentialOf(commands, i));
            if (i == 0 || write.Credential != credential)
            {
                // A token is about a kilobyte. Commands that follow each other share its string, which Orleans then sends once.
                credential = write.Credential;
                token = CredentialId.TokenOf(credential) ?? clientToken;
                passedOn = token is null || node.Role == NodeRole.Hub ? null : CredentialId.WithToken(credential, token);
            }

            if (node.Role != NodeRole.Hub)
            {
                writes[i] = JudgeAtRegion(write, caller, passedOn);
            }
            else if (caller is not LimitedCaller { Name.IsNode: true } region || token is null)
            {
                writes[i] = JudgeAs(write, caller);
            }
            else if (WriteTokens.IsMeant(token))
            {
                writes[i] = JudgeByTokenOfCertificate(write, call ??= new(region), token);
            }
            else
            {
                writes[i] = await JudgeByTokenOfPrincipalAsync(write, region, token).ConfigureAwait(false);
            }
        }

        var sent = Array.FindAll(writes, write => write.Refusal is null);
        var answer = sent.Length == 0 ? new([], node.Answer(node.Store.Progress)) : await send(AuthoredCommands.Of(
            Array.ConvertAll(sent, write => write.Command), Array.ConvertAll(sent, write => write.Author),
            Array.ConvertAll(sent, write => write.Credential))).ConfigureAwait(false);
        var next = 0;
        return answer with { Outcomes = Array.ConvertAll(writes, write => write.Refusal ?? answer.Outcomes[next++]) };
    }

    /// <summary>This node vouches for each write that leaves it without a token. It does so for its own callers, and never for another region.</summary>
    private Write JudgeAtRegion(Write write, Caller caller, string? credentialWithToken)
    {
        if (credentialWithToken is not null)
        {
            return write with { Credential = credentialWithToken };
        }

        if (caller is LimitedCaller { Name.IsNode: true } region)
        {
            return Apply(region, new Refusal("pass on a write without the token of its caller"), write);
        }

        return JudgeAs(write, caller);
    }

    /// <summary>The token must be of the principal that the command names. Apply then judges that principal.</summary>
    private async ValueTask<Write> JudgeByTokenOfPrincipalAsync(Write write, LimitedCaller region, string token)
    {
        var principal = CommandRights.PrincipalOf(write.Command.Span);
        Authenticated? owner;
        try
        {
            owner = await bearers.FindOwnerAsync(principal, CredentialId.WithToken(null, token)).ConfigureAwait(false);
        }
        catch (QuicksilverException e)
        {
            // The keys of the token's issuer have not arrived yet. That is no lack of a right, so it is not logged as one.
            return Apply(region, Decision.Allow(write with { Refusal = CommitOutcome.UnavailableBecause(e.Message) }), write);
        }

        if (owner is null)
        {
            const string What = "pass on a write whose token is not valid, or not of its principal";
            return Apply(region, new Refusal(What) { Outcome = CommitOutcome.CredentialRefused }, write);
        }

        return write with { Author = owner.Writer is null ? null : Author.As(PrincipalSet.NamesOf(principal!)[0], owner.Writer) };
    }

    /// <summary>The write counts as one of the certificate that has signed the token.</summary>
    private Write JudgeByTokenOfCertificate(Write write, RegionCall call, string token)
    {
        var keyspace = CommandRights.KeyspaceOfTransaction(write.Command.Span);
        if (call.Valid is { } known && known.Keyspace == keyspace && known.Token == token)
        {
            return JudgeAs(write with { Author = TrueAuthor(write.Author, known.Signer) }, known.Rights);
        }

        var problem = _tokens!.ProblemOf(token, out var valid);
        if (problem is null && !valid!.Scopes.Contains(WriteTokens.ScopeOf(write.Command.Span)))
        {
            problem = "it is for another keyspace";
        }

        if (problem is not null)
        {
            return Apply(call.Region, new Refusal($"pass on this write, whose token is refused: {problem}"), write);
        }

        var name = _commands.KeyspaceOf(write.Command.Span);
        if (name == AccessRows.Keyspace.Value)
        {
            const string What = "pass on a change of access rights that is made with a certificate. Name a hub node in --gateway";
            return Apply(call.Region, new Refusal(What), write);
        }

        var signer = rights.IdentifyByKnownRights(valid!.Signer);
        call.Valid = keyspace is { } id && name is not null ? (token, id, valid.Signer, signer) : null;
        return JudgeAs(write with { Author = TrueAuthor(write.Author, valid.Signer) }, signer);
    }

    /// <summary>An application writes as its principal, which apply judges. Any other write needs the right of the certificate here.</summary>
    private Write JudgeAs(Write write, Caller caller)
    {
        if (caller is UnrestrictedCaller)
        {
            return write;
        }

        var who = (LimitedCaller)caller;
        var named = CommandRights.PrincipalOf(write.Command.Span);
        if (!who.Name.IsNode && who.HasPrincipal && (named is null || named == who.Name.Principal))
        {
            return LeaveToApply(who, named is null ? Wrap(write, who.Name.Principal) : write, write);
        }

        var authored = named is null && who.Name.IsNode ? write with { Author = Author.Of(who.Name) } : write;
        return Apply(who, _commands.MayMake(who, write.Command.Span).For(authored), authored);
    }

    /// <summary>This is a method of its own, so that the other writes do not allocate the closure of the forecast.</summary>
    private Write LeaveToApply(LimitedCaller who, Write asPrincipal, Write sent) =>
        Apply(who, new Allow<Write>(asPrincipal) { Forecast = () => _commands.MayMake(who, sent.Command.Span) }, sent);

    private static Write Wrap(Write write, string principal) => new(
        CommitHandler.Wrap(Encoding.ASCII.GetBytes(principal), write.Command),
        write.Author?.Contains('/') == true ? Author.As(principal, write.Author) : null, CredentialId.Certificate);

    private Write Apply(LimitedCaller who, Decision<Write> decision, Write sent)
    {
        decision = rights.ApplyMode(who, decision, sent);
        return decision is Deny<Write> { Reason: var reason }
            ? sent with { Refusal = reason.Outcome ?? CommitOutcome.Denied(reason.Explain(who)) }
            : ((Allow<Write>)decision).Request;
    }
}
