using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>The access rows with which a secured hub is formed. They are part of the format, because apply writes them.</summary>
internal static class FirstRights
{
    /// <summary>Limits the certificates, and lets every region replicate.</summary>
    public static ReadOnlySpan<byte> Mutations()
    {
        var mutations = new ByteWriter();
        mutations.WriteVarint(2);
        MutationFormat.Write(mutations, Mutation.Put(CertificateRow.Key, "limited"u8.ToArray()));
        MutationFormat.Write(mutations, Mutation.Put(AccessRows.PrincipalPrefix + CertificateRow.Regions, "read *\noperate\n"u8.ToArray()));
        return mutations.WrittenSpan;
    }
}
