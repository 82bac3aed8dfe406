using System.Text;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Which rights the certificates of regions and applications have. A later value is stricter. Stored in Raft entries.</summary>
internal enum CertificateMode
{
    All = 0,

    /// <summary>All rights, and nodes log each call that <see cref="Limited"/> would refuse.</summary>
    Log = 1,

    /// <summary>The rights of the principal that the certificate names.</summary>
    Limited = 2,
}

/// <summary>The row of <see cref="AccessRows.Keyspace"/> that has the <see cref="CertificateMode"/>.</summary>
internal static class CertificateRow
{
    public const string Key = "certificates";

    /// <summary>The principal of all regions' nodes. Those of one region also have the rights of <c>region.NAME</c>.</summary>
    public const string Regions = "region";

    public static bool Is(ReadOnlySpan<byte> key) => Ascii.Equals(key, Key);

    public static string WordOf(CertificateMode mode) => mode.ToString().ToLowerInvariant();

    /// <summary>Null for any other text than the word of a mode.</summary>
    public static CertificateMode? Read(string? word) =>
        Enum.GetValues<CertificateMode>().Cast<CertificateMode?>().FirstOrDefault(mode => WordOf(mode!.Value) == word);
}
