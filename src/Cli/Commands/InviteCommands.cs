using System.CommandLine;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs invite</c>, with <c>list</c> and <c>withdraw</c></summary>
internal static class InviteCommands
{
    private static readonly TimeSpan s_hubLife = TimeSpan.FromHours(1);
    private static readonly TimeSpan s_regionLife = TimeSpan.FromDays(1);
    private static readonly TimeSpan s_maxRegionLife = TimeSpan.FromDays(350);
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(200);

    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var hub = new Option<bool>("--hub") { Description = "Invites one hub machine. This needs a certificate with all rights" };
        var region = new Option<string?>("--region") { Description = "Invites the machines of this region", HelpName = "NAME" };
        var expires = new Option<string?>("--expires")
        {
            Description = "How long the token is valid. Default: 1d for a region, and 1h, which is also the limit, for the hub",
            HelpName = "DURATION",
        };
        var uses = new Option<int?>("--uses") { Description = "Admits at most this many machines of the region", HelpName = "COUNT" };
        var replace = new Option<string?>("--replace")
        {
            Description = "Admits one machine under the name of this replica, and then revokes the old machine", HelpName = "NODE",
        };
        uses.Validators.Add(Checks.AtLeast(1));
        var id = new Argument<string>("id") { Description = "ID from qs invite list, or the token itself" };
        var list = new Verb("list", Needs.ReadAccess, "Lists the tokens, and the machines that they have admitted", "qs invite list");
        var withdraw = new Verb(
            "withdraw", Needs.ChangeAccess, "Cancels a token. Machines that have joined with it keep their access",
            "qs invite withdraw 3f9a0c5e71d2b846") { id };
        var invite = new Verb(
            "invite", Needs.ChangeAccess, "Prints the command with which a new machine joins the cluster",
            "qs invite --region eu", "qs invite --hub", "qs invite --region eu --replace eu-1")
        {
            hub, region, expires, uses, replace,
            add(list, (_, run) => ListAsync(run)), add(withdraw, (parsed, run) => WithdrawAsync(run, parsed.GetRequiredValue(id))),
        };
        return add(invite, (parsed, run) =>
        {
            var (isHub, named, replaced) = (parsed.GetValue(hub), parsed.GetValue(region), parsed.GetValue(replace));
            if (isHub == named is not null || named == Invitation.HubRegion)
            {
                throw new ArgumentException("Write either --hub, or --region with the name of a region.");
            }

            if (isHub && replaced is not null)
            {
                throw new ArgumentException(
                    "To replace a hub member, remove it with qs hub remove, and invite a new one with --hub alone.");
            }

            var isForOne = isHub || replaced is not null;
            if (isForOne && parsed.GetValue(uses) > 1)
            {
                throw new ArgumentException("This token admits one machine. Leave out --uses, and make a token for each machine.");
            }

            var end = TimeProvider.System.GetUtcNow() + LifeOf(parsed.GetValue(expires), isHub);
            return InviteAsync(run, new(AccessCommands.Check(named ?? Invitation.HubRegion), Hash: "", end, History: "")
            {
                MaxUses = isForOne ? 1 : parsed.GetValue(uses), Replaces = replaced is null ? null : AccessCommands.Check(replaced),
            });
        });
    }

    private static TimeSpan LifeOf(string? text, bool isHub)
    {
        var (usual, most) = isHub ? (s_hubLife, s_hubLife) : (s_regionLife, s_maxRegionLife);
        var life = text is null ? usual : Durations.Parse(text);
        return life <= most
            ? life
            : throw new ArgumentException($"--expires is {text}; this token can last at most {Durations.Format(most)}.");
    }

    private static async Task<int> InviteAsync(Invocation run, Invitation wanted)
    {
        StandardOutput.MakePrivate(run.Output);
        var rows = run.Client.Keyspace(AccessRows.Keyspace.Value);
        await RequireLimitedAsync(run, rows);
        var authorities = AccessCommands.AuthoritiesOf(run);
        if (authorities.Count == 0)
        {
            throw new ArgumentException("A token has the hash of the cluster's authority. Set --authorities to the cluster's ca.pem.");
        }

        var administrator = wanted.Region == Invitation.HubRegion ? AdministratorOf(run) : null;
        var secret = administrator is null ? JoinToken.NewSecret() : InvitationSeal.NewSecret();
        var invitation = wanted with { Hash = JoinToken.HashOf(secret), History = run.Client.Session!.Value.Position.History.ToString() };
        if (administrator is not null)
        {
            invitation = invitation.SignedBy(administrator);
        }

        await (invitation.Replaces is null ? Task.CompletedTask : CutOffNodes.WarnOfReplacedAsync(run, invitation));
        var row = JoinRows.InvitationPrefix + JoinToken.IdOf(secret);
        var kept = invitation.Expires - TimeProvider.System.GetUtcNow() + Invitation.KeptFor;
        var written = await rows.CommitAsync(
            [], [Mutation.Put(row, JoinRows.Write(invitation), default, kept)], cancellation: run.Cancellation);
        if (administrator is not null)
        {
            var seal = InvitationSeal.Make(invitation, written.Revision, administrator);
            await rows.CommitAsync(
                [], [Mutation.Put(InvitationSeal.RowOf(JoinToken.IdOf(secret)), seal, null, kept)], cancellation: run.Cancellation);
        }

        if (await WaitForAsync(run, rows, JoinRows.Hub) is not { } announced
            || JoinRows.Read<KnownHub>(announced.Value.Span) is not { } hub)
        {
            await rows.DeleteAsync(row, cancellation: run.Cancellation);
            throw new InvalidDataException("The hub cannot sign. On each member, set Security:Authority to ca.pem, with ca.key beside it.");
        }

        Print(run, invitation, new(invitation.Region, hub.ListHttp(), [.. authorities.Select(JoinToken.PinOf)], secret));
        return ExitCodes.Ok;
    }

    private static async Task RequireLimitedAsync(Invocation run, IKeyspace rows)
    {
        if (CertificateRow.Read((await WaitForAsync(run, rows, CertificateRow.Key))?.Text) != CertificateMode.Limited)
        {
            throw new InvalidDataException("Only a cluster with limited certificates admits machines. Make a new one with "
                + "'quicksilver init', or run 'qs access certificates limited'.");
        }
    }

    /// <summary>The leader writes these rows by itself, within a second of its start or of the first invitation.</summary>
    private static async Task<Entry?> WaitForAsync(Invocation run, IKeyspace rows, string key)
    {
        const int Attempts = 25;
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            if (await Trust.HiddenRights.KeyspaceExistsAsync(run)
                && await rows.GetAsync(key, ReadOptions.Linearizable, run.Cancellation) is { } row)
            {
                return row;
            }

            await Task.Delay(s_pause, TimeProvider.System, run.Cancellation);
        }

        return null;
    }

    private static PeerCertificate AdministratorOf(Invocation run) =>
        run.Certificate is { } file
            && PeerCertificate.Load(CertificateFiles.Of(file), TimeProvider.System.GetUtcNow()) is { Name.HasAllRights: true } own
            ? own
            : throw new QuicksilverException(
                QuicksilverErrorCode.AccessDenied,
                "A hub machine gets the authority's key, so --access is not enough. "
                + "Run this on a hub machine, or with the certificate 'admin'.");

    private static void Print(Invocation run, Invitation invitation, JoinToken token)
    {
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteString("id", JoinToken.IdOf(token.Secret));
                json.WriteString("region", invitation.Region);
                json.WriteString("expires", invitation.Expires);
                json.WriteString("token", token.Format());
            });
            return;
        }

        var machines = invitation.MaxUses == 1 ? "the new machine" : $"each machine of region {invitation.Region}";
        run.Errors.WriteLine(
            $"Run this on {machines} before {invitation.Expires:u}, with the address of that machine. Keep the token secret.");
        run.Errors.WriteLine("If the machine has only unpacked the archive, start the command with 'sudo FOLDER/quicksilver'.");
        run.WriteLine($"quicksilver join {token.Format()} --address ADDRESS");
    }

    private static async Task<int> ListAsync(Invocation run)
    {
        if (!await Trust.HiddenRights.KeyspaceExistsAsync(run))
        {
            return ExitCodes.Ok;
        }

        var rows = run.Client.Keyspace(AccessRows.Keyspace.Value);
        var ledger = await JoinLedger.ReadAsync(rows, run.Cancellation);
        var table = new TextTable(("id", 0), ("region", 0), ("expires", 0), ("state", 0), ("admitted", 0));
        foreach (var (key, value) in await JoinLedger.ScanAsync(rows, JoinRows.InvitationPrefix, run.Cancellation))
        {
            if (JoinRows.Read<Invitation>(value.Span) is not { } invitation)
            {
                continue;
            }

            var id = key[JoinRows.InvitationPrefix.Length..];
            var state = StateOf(invitation, ledger.FindRevokedOf(id, invitation), run.Client.Session!.Value.Position.History);
            var admitted = ledger.HoldersOf(id, invitation).Select(machine => machine.Name).Order(StringComparer.Ordinal).ToList();
            table.Add(id, Names.Shown(invitation.Region)!, $"{invitation.Expires:u}", state, string.Join(", ", admitted));
            if (run.Json)
            {
                run.WriteJson(json =>
                {
                    json.WriteString("id", id);
                    json.WriteString("region", invitation.Region);
                    json.WriteString("expires", invitation.Expires);
                    json.WriteString("state", state);
                    json.WriteStartArray("admitted");
                    admitted.ForEach(json.WriteStringValue);
                    json.WriteEndArray();
                });
            }
        }

        run.Write(run.Json ? [] : Encoding.UTF8.GetBytes(table.Render(run.Around.Width)));
        return ExitCodes.Ok;
    }

    private static string StateOf(Invitation invitation, string? revoked, HistoryId history) => invitation switch
    {
        _ when invitation.History != history.ToString() => "ended by a restore",
        _ when revoked is not null => "ended by a revocation",
        _ when invitation.Uses >= invitation.MaxUses => "used up",
        _ when invitation.Expires <= TimeProvider.System.GetUtcNow() => "expired",
        _ => "valid",
    };

    private static Task<int> WithdrawAsync(Invocation run, string named)
    {
        var id = named.Contains(JoinToken.Prefix, StringComparison.Ordinal) ? JoinToken.IdOf(JoinToken.Parse(named).Secret) : named;
        return Removal.RunAsync(
            run, AccessRows.Keyspace, JoinRows.InvitationPrefix + id, $"withdrew token {id}",
            "There is no token with this ID. See qs invite list.");
    }
}
