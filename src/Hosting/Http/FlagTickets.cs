using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Hosting;

/// <summary>
/// Opens the stream of changes of one keyspace's flags for an <c>EventSource</c>, which cannot send a header. A ticket is derived from the hash of a static
/// secret: every node can check it, it ends with the secret, and a URL in a log does not reveal the secret.
/// </summary>
internal static class FlagTickets
{
    private const char Separator = '~';

    /// <param name="key">As <see cref="StaticSecret.KeyOf"/>. A public key would not do: anyone could derive the ticket.</param>
    public static string Create(string principal, string key, string keyspace) =>
        $"{principal}{Separator}{Base64Url.EncodeToString(HMACSHA256.HashData(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes($"flag events\n{keyspace}")))}";

    /// <summary>Throws <see cref="QuicksilverException"/> (CredentialsNeeded) for a ticket that is not valid now.</summary>
    public static string FindPrincipal(string ticket, string keyspace, AccessPolicy? policy, bool isTls)
    {
        var principal = ticket.Split(Separator)[0];
        var isValid = isTls && (policy?.FindRule(principal)?.Keys ?? []).Any(key => StaticSecret.IdOf(key) is not null
            && CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(Create(principal, key, keyspace)), Encoding.UTF8.GetBytes(ticket)));
        return isValid
            ? principal
            : throw new QuicksilverException(QuicksilverErrorCode.CredentialsNeeded, "The ticket is refused: its secret was removed, or it is for another keyspace. Evaluate the flags again, over HTTPS.");
    }
}
