using System.Security.Cryptography;
using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Sequencing;

namespace Quicksilver.Hosting;

/// <summary>
/// Keeps a used hub token used. Its methods throw <see cref="QuicksilverException"/>.
/// Invariant: for a token with a seal, only signatures and revisions admit a machine, because <c>--access</c> can write any value.
/// </summary>
/// <param name="members">Of the hub, with the approved ones.</param>
internal sealed class HubTokens(
    NodeContext node, IQuicksilverClient client, Func<IEnumerable<HubMember>> members, HubSigner signer, TimeProvider time)
{
    /// <summary>Replaces the seal when the machine has been approved as a member.</summary>
    private const string Approved = "approved";

    private const string NewToken = "Make a new one with 'qs invite --hub' on a hub machine";

    private IKeyspace Rows => client.Keyspace(AccessRows.Keyspace.Value);

    /// <summary>Throws unless the token is unused. Returns the invitation with the receipt for this machine.</summary>
    /// <param name="revision">Of the invitation's row. The caller commits on the condition that it is unchanged.</param>
    public async Task<Invitation> UseAsync(
        AdmissionRequest request, string name, Invitation invitation, Revision revision, CancellationToken cancellation)
    {
        var seal = await ReadSealAsync(JoinToken.IdOf(request.Secret), cancellation);
        if (InvitationSeal.IsRequiredBy(request.Secret)
            && !InvitationSeal.IsIntact(seal?.Text, invitation, revision, signer.Own, time.GetUtcNow()))
        {
            throw CertificateRights.Denied($"The token is used up, or its rows were changed. {NewToken}");
        }

        var sealRevision = seal?.Revision.Value ?? 0;
        return invitation with { SealRevision = sealRevision, Receipt = ReceiptOf(request, name, sealRevision) };
    }

    /// <summary>Throws unless this machine has used the token, and has not been removed from the hub since.</summary>
    public async Task RequireRepeatAsync(AdmissionRequest request, string name, Invitation invitation, CancellationToken cancellation)
    {
        var hasReceipt = CryptographicOperations.FixedTimeEquals(
            Encoding.UTF8.GetBytes(invitation.Receipt ?? ""), Encoding.UTF8.GetBytes(ReceiptOf(request, name, invitation.SealRevision)));
        if (!hasReceipt && InvitationSeal.IsRequiredBy(request.Secret))
        {
            throw CertificateRights.Denied($"The token is used up. {NewToken}");
        }

        var seal = await ReadSealAsync(JoinToken.IdOf(request.Secret), cancellation);
        var awaitsApproval = hasReceipt && (seal?.Revision.Value ?? 0) == invitation.SealRevision;

        // Before the members are read: a node that has applied this row has also applied the approval.
        var isBehind = seal is not null && !HasApplied(seal);
        if (!awaitsApproval && !members().Any(member => member.Node.Value == name))
        {
            throw isBehind
                ? new QuicksilverException(QuicksilverErrorCode.Unavailable, "This member has not caught up with the hub yet.")
                : CertificateRights.Denied($"The token is used up, and {name} is not a member of the hub. {NewToken}");
        }
    }

    /// <summary>From now on, the token admits its machine only while that is a member. Call it before the answer is sent.</summary>
    public async Task RecordApprovalAsync(string secret, CancellationToken cancellation)
    {
        var change = Mutation.Put(InvitationSeal.RowOf(JoinToken.IdOf(secret)), Approved, null, Invitation.KeptFor);
        await Rows.CommitAsync([], [change], cancellation: cancellation);
    }

    /// <summary>True if the members that this node knows already reflect the approval of the token's machine.</summary>
    public async Task<bool> IsApprovedAsync(string token, CancellationToken cancellation) =>
        await ReadSealAsync(token, cancellation) is { Text: Approved } seal && HasApplied(seal);

    private bool HasApplied(Entry row) => node.Store.Progress.Position.Revision >= row.Revision;

    private async Task<Entry?> ReadSealAsync(string token, CancellationToken cancellation) =>
        await Rows.GetAsync(InvitationSeal.RowOf(token), ReadOptions.Linearizable, cancellation);

    /// <summary>Only a holder of the authority's key can make it, and every member can check it.</summary>
    private string ReceiptOf(AdmissionRequest request, string name, long sealRevision)
    {
        var text = FormattableString.Invariant(
            $"quicksilver used invitation\n{JoinToken.HashOf(request.Secret)}\n{request.Key.PublicKey}\n{name}\n{sealRevision}");
        var key = Encoding.UTF8.GetBytes(signer.With(authority => authority.ExportKey()));
        return Convert.ToBase64String(HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(text)));
    }
}
