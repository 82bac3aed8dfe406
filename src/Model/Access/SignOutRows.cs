using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// Rows <c>signout/PERSON</c> of <see cref="AccessRows.Keyspace"/>. The value is a time in Unix milliseconds: the person's sign-ins at
/// dashboards that began up to then have ended.
/// </summary>
internal static class SignOutRows
{
    private const string Prefix = "signout/";
    private const int HashBytes = 16;

    /// <param name="issuer">Its URL.</param>
    public static string KeyOf(string issuer, string subject) =>
        Prefix + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{issuer}\n{subject}")).AsSpan(0, HashBytes));

    public static bool Has(string key) => key.Length == Prefix.Length + (2 * HashBytes) && key.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>0 for a value that is not a time.</summary>
    public static long TimeOf(ReadOnlySpan<byte> value) =>
        long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var time) ? time : 0;
}
