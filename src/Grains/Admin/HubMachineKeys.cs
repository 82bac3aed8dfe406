using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>Revokes the keys of hub machines that <c>init</c> or <c>join</c> has set up. Safe for concurrent use.</summary>
/// <param name="commit">Writes to the keyspace of the access rights, as this node.</param>
internal sealed class HubMachineKeys(NodeStore store, Func<List<Mutation>, Task> commit)
{
    /// <summary>The valid keys of all hub machines that have had a name, as this node's store has them.</summary>
    public List<string> FindValid(NodeId name)
    {
        using var view = store.AcquireView();
        if (view.FindKeyspace(AccessRows.Keyspace) is not { } keyspace)
        {
            return [];
        }

        HashSet<string> keys = [];
        using var rows = view.OpenRows(keyspace.Id);
        var prefix = Encoding.ASCII.GetBytes(JoinRows.MachinePrefix);
        for (var more = rows.Seek(prefix); more && rows.Key.StartsWith(prefix); more = rows.Next())
        {
            if (MachineKey.Parse(Encoding.Latin1.GetString(rows.Key)) is { } id && id.Name == name.Value
                && JoinRows.Read<Machine>(rows.Row.Value) is { Region: Invitation.HubRegion })
            {
                keys.Add(id.Key);
            }
        }

        List<string> valid = [];
        foreach (var key in keys)
        {
            var revocation = Encoding.ASCII.GetBytes(RevocationRows.Prefix + key);
            if (!(rows.Seek(revocation) && rows.Key.SequenceEqual(revocation)))
            {
                valid.Add(key);
            }
        }

        return valid;
    }

    public Task RevokeAsync(NodeId name, List<string> keys) =>
        commit(keys.ConvertAll(key => Mutation.Put(RevocationRows.Prefix + key, Encoding.ASCII.GetBytes($"removed hub machine {name}"))));
}
