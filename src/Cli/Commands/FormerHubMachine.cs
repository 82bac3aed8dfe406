using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>Says which access a hub machine keeps after its removal or revocation, and what ends that access.</summary>
internal static class FormerHubMachine
{
    /// <summary>The removed member may have been the only gateway of this command.</summary>
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(5);

    /// <summary>No revocation can take the authority's key from a machine.</summary>
    public static string WhatRemains(NodeId name) =>
        $"{name} had the authority's key, with which it can make any certificate. Erase the disks of that machine. If you cannot, or if "
        + "others may have read them, replace the authority: see docs/security.md#replace-the-authority.";

    public static async Task WarnAfterRemovalAsync(Invocation run, NodeId name)
    {
        if (run.HasAllRights)
        {
            // The cluster has no certificates.
            return;
        }

        using var limit = new CancellationTokenSource(s_patience, TimeProvider.System);
        try
        {
            var ledger = await JoinLedger.ReadAsync(run.Client.Keyspace(AccessRows.Keyspace.Value), limit.Token);
            if (ledger.Unrevoked.Any(row => row.Id.Name == name.Value))
            {
                run.Warn($"a hub member of an earlier version has not revoked {name}. To do so, run: qs certificates revoke {Shell.Word(name.Value)}");
            }

            if (ledger.Machines.Any(row => row.Id.Name == name.Value))
            {
                run.Warn($"{WhatRemains(name)} An admin.pem that version 0.7 made there stays valid until you revoke its file.");
            }
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.KeyspaceNotFound && !run.IsOfPrincipal)
        {
            // No machine has joined.
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            run.Warn($"if the certificate of {name} was made by hand, revoke its file. If init or join has set it up, {WhatRemains(name)}");
        }
    }
}
