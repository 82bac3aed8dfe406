using System.Text;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>The keys of a replica that is about to be retired. They are read first, so that a later machine of that name keeps its key.</summary>
/// <param name="Rows">Those of each key that no other node has.</param>
internal sealed record RetiredMachine(NodeId Name, ILookup<string, MachineKey> Rows)
{
    public const string KeepOption = "--keep-certificate";

    /// <summary>Throws <see cref="QuicksilverException"/> if the node may have a key that the caller cannot revoke.</summary>
    public static async Task<RetiredMachine> ReadAsync(Invocation run, NodeId name)
    {
        JoinLedger ledger = new([], new HashSet<string>());
        try
        {
            if (await Trust.HiddenRights.KeyspaceExistsAsync(run))
            {
                ledger = await JoinLedger.ReadAsync(run.Client.Keyspace(AccessRows.Keyspace.Value), run.Cancellation);
            }
        }
        catch (QuicksilverException e)
        {
            // The hub knows the keys of machines that have joined. Other clusters have nothing to revoke by name.
            var hub = (await run.Inspector.StatusAsync(run.Cancellation)).Nodes;
            if (e.Code != QuicksilverErrorCode.AccessDenied || hub.Any(node => node.Setup == SetupAdvice.Joined))
            {
                throw new QuicksilverException(
                    e.Code,
                    $"{name} was not retired, because its certificate cannot be revoked: {e.Message.TrimEnd('.')}. "
                    + $"To retire it and leave its certificate valid, run: qs node retire {Shell.Word(name.Value)} {KeepOption}");
            }
        }

        // The pods of a release share one key.
        var own = ledger.Unrevoked.GroupBy(row => row.Id.Key)
            .Where(rows => rows.All(row => row.Id.Name == name.Value && row.Machine.Region != Invitation.HubRegion));
        return new(name, own.SelectMany(rows => rows).ToLookup(row => row.Id.Key, row => row.Id));
    }

    /// <summary>The rows go, as after a replacement, so that this routine step does not end the token or the credentials of the region.</summary>
    public async Task RevokeAsync(Invocation run)
    {
        if (Rows.Count == 0)
        {
            return;
        }

        var why = Encoding.ASCII.GetBytes($"retired machine {Name}");
        Mutation[] changes =
        [
            .. Rows.Select(rows => Mutation.Put(RevocationRows.Prefix + rows.Key, why)),
            .. Rows.SelectMany(rows => rows).Select(id => Mutation.Delete(id.ToString())),
        ];
        run.Resumption = $"{Name} is retired, but its certificate may still be valid. Repeat this command.";
        await run.Client.Keyspace(AccessRows.Keyspace.Value).CommitAsync([], changes, cancellation: run.Cancellation);
    }
}
