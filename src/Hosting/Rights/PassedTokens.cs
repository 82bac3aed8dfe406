using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>Checks, at the hub, the token that a region has passed on with a call of a principal.</summary>
internal sealed class PassedTokens(NodeContext node, NodeTokens tokens)
{
    /// <summary>Finds an owner only at the hub, and only if the credential has a valid token or secret of all named principals.</summary>
    public async ValueTask<Authenticated?> FindOwnerAsync(string? principal, string? credential)
    {
        if (node.Role != NodeRole.Hub || principal is null || CredentialId.TokenOf(credential) is not { } token)
        {
            return null;
        }

        try
        {
            var owner = await tokens.Reader.AuthenticateAsync(token, node.Store.Progress.Cluster, isTls: true).ConfigureAwait(false);
            var named = PrincipalSet.NamesOf(principal);
            return named is [_, ..] && !named.Except(PrincipalSet.NamesOf(owner.Principal)).Any() ? owner : null;
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.CredentialsNeeded)
        {
            return null;
        }
    }
}
