using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>
/// Revokes the machines that credentials have admitted, in the transaction that removes or revokes those credentials. Apply does that,
/// so a writer needs to know only the key of the credentials. The change log gets ordinary mutations.
/// </summary>
internal static class MachineRevocations
{
    /// <summary>Returns the refusal if the revocations do not fit into the transaction.</summary>
    /// <param name="mutations">Of the access rights, with their count in front. The revocations are appended.</param>
    public static CommitOutcome? Add(AccessPolicy before, ref ReadOnlySpan<byte> mutations)
    {
        if (before.Machines.IsEmpty)
        {
            return null;
        }

        var after = IRowPolicy<AccessPolicy>.WithMutations(before, mutations);
        var ended = before.PublicKeys.Where(key => after.FindOwner(key) != before.FindOwner(key)).Select(KeyId.Of).ToHashSet();
        var (written, prefixes) = (new HashSet<string>(), new List<string>());
        var reader = new ByteReader(mutations);
        var count = reader.ReadCount(Limits.MaxMutations, "the number of mutations");
        var original = mutations[^reader.Remaining..];
        for (var i = 0; i < count; i++)
        {
            var mutation = MutationFormat.Read(ref reader);
            var key = Encoding.Latin1.GetString(mutation.Key);
            written.Add(key);
            if (mutation.Kind == MutationKind.DeletePrefix)
            {
                prefixes.Add(key);
            }
            else if (mutation.IsPut && RevocationRows.KeyIdOf(key) is { } revoked)
            {
                ended.Add(revoked);
            }
        }

        var added = new ByteWriter();
        foreach (var machine in before.Machines.Values.Where(machine => ended.Contains(machine.Source)))
        {
            // A transaction changes each key at most once.
            var row = RevocationRows.Prefix + machine.Key;
            if (written.Add(row) && !prefixes.Exists(prefix => row.StartsWith(prefix, StringComparison.Ordinal)))
            {
                var why = Encoding.ASCII.GetBytes($"{machine.Name}, admitted by key {machine.Source}");
                MutationFormat.Write(added, MutationKind.Put, Encoding.ASCII.GetBytes(row), default, why);
                count++;
            }
        }

        if (added.Length == 0)
        {
            return null;
        }

        if (count > Limits.MaxMutations || mutations.Length + added.Length >= Limits.MaxTransactionBytes)
        {
            return CommitOutcome.Denied(
                "The revocations of the machines that these keys have admitted do not fit. Change fewer rows at once.");
        }

        var all = new ByteWriter();
        all.WriteVarint(count);
        all.WriteRaw(original);
        all.WriteRaw(added.WrittenSpan);
        mutations = all.WrittenSpan;
        return null;
    }
}
