using System.Text;
using Quicksilver.Contracts;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Hosting;

/// <summary>
/// Finds out whose each write at the gateway is. A region passes a write with a token on, and the hub checks the token. Safe for
/// concurrent use.
/// Invariant: the hub takes no write on a region's word alone, unless the region has the right to make that write.
/// </summary>
internal sealed class WriteGate(NodeContext node, CertificateRights rights, NodeTokens bearers)
{
    private readonly AccessGate _access = new(node);
    private readonly WriteTokens? _tokens = rights.Transport is { } transport ? new(transport) : null;

    private readonly record struct Write(ReadOnlyMemory<byte> Command, string? Author, string? Credential)
    {
        /// <summary>Null if the write is sent.</summary>
        public CommitOutcome? Refusal { get; init; }
    }

    /// <summary>What the hub has found out about one call of a region, so that it does not repeat that for each command.</summary>
    private sealed class RegionCall(Holder? region)
    {
        /// <summary>Null if the region has all rights.</summary>
        public Holder? Region => region;

        /// <summary>The last token that was valid for a transaction.</summary>
        public (string Token, KeyspaceId Keyspace, PeerName Signer, Holder? Rights)? Valid { get; set; }
    }

    /// <summary>The request as the grain gets it.</summary>
    public CommitManyRequest Bind(CommitManyRequest request, PeerName certificate)
    {
        if (!certificate.IsNode && request.Authors is { } authors)
        {
            request = request with { Authors = Array.ConvertAll(authors, author => TrueAuthor(author, certificate)) };
        }

        var isTrustedAtHub = node.Role == NodeRole.Hub && certificate.HasAllRights;
        return isTrustedAtHub || rights.Mode == CertificateMode.All
            ? request
            : request with { Screen = (commands, send) => ScreenAsync(commands, certificate, request.Token, send) };
    }

    /// <summary>An application names its own certificate in the audit, and may add the name of its user.</summary>
    private static string? TrueAuthor(string? author, PeerName certificate) =>
        author is null || !Author.IsOfCertificate(author) ? author : Author.Of(certificate, author.Split('/', 2) is [_, var user] ? user : null);

    /// <summary>Null unless this is the hub, and the credential has a valid token or secret of all the named principals.</summary>
    public async ValueTask<Authenticated?> AuthenticateAsync(string? principal, string? credential)
    {
        if (node.Role != NodeRole.Hub || principal is null || CredentialId.TokenOf(credential) is not { } token)
        {
            return null;
        }

        try
        {
            var proven = await bearers.Reader.AuthenticateAsync(token, node.Store.Progress.Cluster, isTls: true).ConfigureAwait(false);
            return PrincipalSet.NamesOf(principal) is [_, ..] named && !named.Except(PrincipalSet.NamesOf(proven.Principal)).Any() ? proven : null;
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.CredentialsNeeded)
        {
            return null;
        }
    }

    private async ValueTask<CommitManyAnswer> ScreenAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> commands, PeerName caller, string? clientToken,
        Func<IReadOnlyList<ReadOnlyMemory<byte>>, ValueTask<CommitManyAnswer>> send)
    {
        var writes = new Write[commands.Count];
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

            writes[i] = node.Role != NodeRole.Hub ? JudgeAtRegion(write, caller, passedOn)
                : caller.IsNode && token is not null ? await JudgeByTokenAsync(write, call ??= new(rights.Find(caller)), token).ConfigureAwait(false)
                : JudgeAs(write, rights.Find(caller));
        }

        var sent = Array.FindAll(writes, write => write.Refusal is null);
        var answer = sent.Length == 0 ? new([], node.Answer(node.Store.Progress)) : await send(AuthoredCommands.Of(
            Array.ConvertAll(sent, write => write.Command), Array.ConvertAll(sent, write => write.Author),
            Array.ConvertAll(sent, write => write.Credential))).ConfigureAwait(false);
        var next = 0;
        return answer with { Outcomes = Array.ConvertAll(writes, write => write.Refusal ?? answer.Outcomes[next++]) };
    }

    /// <summary>This node vouches for each write that leaves it without a token. It does so for its own callers, and never for another region.</summary>
    private Write JudgeAtRegion(Write write, PeerName caller, string? credentialWithToken) =>
        credentialWithToken is not null ? write with { Credential = credentialWithToken }
        : caller.IsNode && rights.Find(caller) is { } who ? Enforce(write, who, new("pass on a write without the token of its caller", null))
        : JudgeAs(write, rights.Find(caller));

    private async ValueTask<Write> JudgeByTokenAsync(Write write, RegionCall call, string token)
    {
        if (call.Region is not { } region)
        {
            return write;
        }

        if (!WriteTokens.IsMeant(token))
        {
            var principal = PrincipalOf(write.Command.Span);
            try
            {
                return await AuthenticateAsync(principal, CredentialId.WithToken(null, token)).ConfigureAwait(false) is { } proven
                    ? write with { Author = proven.Writer is null ? null : Author.As(PrincipalSet.NamesOf(principal!)[0], proven.Writer) }
                    : rights.Enforce(region, new("pass on a write whose token is not valid, or not of its principal", null)) is null ? write
                    : write with { Refusal = CommitOutcome.CredentialRefused };
            }
            catch (QuicksilverException e)
            {
                // The keys of the token's issuer have not arrived yet.
                return region.Mode == CertificateMode.Limited ? write with { Refusal = CommitOutcome.UnavailableBecause(e.Message) } : write;
            }
        }

        var keyspace = KeyspaceOfTransaction(write.Command.Span);
        if (call.Valid is { } known && known.Keyspace == keyspace && known.Token == token)
        {
            return JudgeAs(write with { Author = TrueAuthor(write.Author, known.Signer) }, known.Rights);
        }

        var problem = _tokens!.ProblemOf(token, out var valid)
            ?? (valid!.Scopes.Contains(WriteTokens.ScopeOf(write.Command.Span)) ? null : "it is for another keyspace");
        if (problem is not null)
        {
            return Enforce(write, region, new($"pass on this write, whose token is refused: {problem}", null));
        }

        if (KeyspaceOf(write.Command.Span) is var name && name == AccessRows.Keyspace.Value)
        {
            return Enforce(write, region, new("pass on a change of access rights that is made with a certificate. Name a hub node in --gateway", null));
        }

        var who = rights.Find(valid!.Signer);
        call.Valid = keyspace is { } id && name is not null ? (token, id, valid.Signer, who) : null;
        return JudgeAs(write with { Author = TrueAuthor(write.Author, valid.Signer) }, who);
    }

    /// <summary>An application writes as its principal, which apply judges. Any other write needs the right of the certificate here.</summary>
    /// <param name="who">Null for a certificate that has all rights.</param>
    private Write JudgeAs(Write write, Holder? who)
    {
        if (who is not { Name: var certificate })
        {
            return write;
        }

        var principal = PrincipalOf(write.Command.Span);
        if (certificate.IsNode || who is not { Exists: true, Mode: CertificateMode.Limited }
            || (principal ?? certificate.Principal) != certificate.Principal)
        {
            var authored = principal is null && certificate.IsNode ? write with { Author = Author.Of(certificate) } : write;
            return Enforce(authored, who, RefusalOf(who, write.Command.Span));
        }

        return principal is not null ? write : new(
            CommitHandler.Wrap(Encoding.ASCII.GetBytes(certificate.Principal), write.Command),
            write.Author?.Contains('/') == true ? Author.As(certificate.Principal, write.Author) : null, CredentialId.Certificate);
    }

    private Write Enforce(Write write, Holder who, Refusal? refusal) => rights.Enforce(who, refusal) is not { } why
        ? write
        : write with { Refusal = refusal!.Status == ReadStatus.KeyspaceNotFound ? CommitOutcome.KeyspaceNotFound : CommitOutcome.Denied(why) };

    private Refusal? RefusalOf(Holder who, ReadOnlySpan<byte> bytes)
    {
        if (KeyspaceOf(bytes) is not { } keyspace)
        {
            return new("write to a keyspace that this node does not know", null) { Status = ReadStatus.KeyspaceNotFound };
        }

        using var view = node.Store.AcquireView();
        var command = Unwrapped(bytes);
        if (keyspace == ShardTable.Keyspace.Value && who.Rights.May(AccessRight.Operate) && IsOwnShardTable(who.Name, command))
        {
            return null;
        }

        var right = keyspace == AccessRows.Keyspace.Value ? "--access"
            : keyspace == ShardTable.Keyspace.Value ? "--maintain"
            : $"--{(command.Kind == CommandKind.Transaction ? "write" : "manage")} {keyspace}";
        return WriteRights.Judge(who.Rights.At(FeatureLevels.Supported), who.Name.Principal, _access.RightsOf(view, keyspace), command) is null
            ? null
            : new($"change keyspace '{keyspace}'", right);
    }

    /// <summary>A node decides how its own region divides the values.</summary>
    private static bool IsOwnShardTable(PeerName certificate, in CommandView command)
    {
        if (certificate.Region is not { } region || command.Kind is not (CommandKind.CreateKeyspace or CommandKind.Transaction))
        {
            return false;
        }

        if (command.Kind == CommandKind.CreateKeyspace)
        {
            command.ReadKeyspaceChange(out _, out var settings);
            return settings == KeyspaceSettings.Default;
        }

        var mutations = new ByteReader(command.MutationBytes);
        return mutations.ReadCount(Limits.MaxMutations, "the number of mutations") == 1
            && MutationFormat.Read(ref mutations) is { Kind: MutationKind.Put or MutationKind.Delete } mutation
            && Ascii.Equals(mutation.Key, region.Value);
    }

    private string? KeyspaceOf(ReadOnlySpan<byte> bytes)
    {
        using var view = node.Store.AcquireView();
        var command = Unwrapped(bytes);
        return (WriteRights.NamedBy(command) ?? view.FindKeyspace(command.Keyspace)?.Name)?.Value;
    }

    /// <summary>Null for other commands.</summary>
    private static KeyspaceId? KeyspaceOfTransaction(ReadOnlySpan<byte> bytes) =>
        Unwrapped(bytes) is { Kind: CommandKind.Transaction } command ? command.Keyspace : null;

    private static CommandView Unwrapped(ReadOnlySpan<byte> bytes) =>
        CommandView.Parse(bytes) is { Kind: CommandKind.OnBehalf } wrapper ? wrapper.ReadOnBehalf(out _) : CommandView.Parse(bytes);

    /// <summary>Null for a command that is not wrapped.</summary>
    private static string? PrincipalOf(ReadOnlySpan<byte> bytes)
    {
        if (CommandView.Parse(bytes) is not { Kind: CommandKind.OnBehalf } wrapper)
        {
            return null;
        }

        wrapper.ReadOnBehalf(out var principal);
        return Encoding.ASCII.GetString(principal);
    }
}
