using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.IdentityModel.JsonWebTokens;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Opens the stream of changes of one keyspace's flags for an <c>EventSource</c>, which cannot send a header. A ticket is derived from the hash of a static
/// secret: every node can check it, it ends with the secret, and a URL in a log does not reveal the secret.
/// Nodes share no secret for a caller with a token, so only this process accepts that ticket; after a refusal a provider evaluates
/// again, and gets a new one.
/// </summary>
internal sealed class FlagTickets(TimeProvider time, string? region = null)
{
    private const char Separator = '~';

    private readonly string _ownKey = RandomNumberGenerator.GetHexString(64);

    /// <param name="key">As <see cref="StaticSecret.KeyOf"/>. A public key would not do: anyone could derive the ticket.</param>
    public static string Create(string principal, string key, string keyspace) =>
        $"{principal}{Separator}{Base64Url.EncodeToString(HMACSHA256.HashData(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes($"flag events\n{keyspace}")))}";

    /// <summary>A ticket that ends with the token, or with the key that signed it.</summary>
    /// <param name="token">Verified.</param>
    public string Create(Authenticated caller, string token, string keyspace)
    {
        var expires = new DateTimeOffset(new JsonWebToken(token).ValidTo, TimeSpan.Zero).ToUnixTimeSeconds();
        return Create(caller, expires, keyspace);
    }

    /// <summary>Throws <see cref="QuicksilverException"/> (CredentialsNeeded) for a ticket that is not valid now.</summary>
    public string FindPrincipal(string ticket, string keyspace, AccessPolicy? policy, bool isTls)
    {
        var parts = ticket.Split(Separator);
        var principal = parts[0];
        var keys = PrincipalSet.Is(principal) ? [] : policy?.FindRule(principal)?.Keys ?? [];
        bool isValid;
        if (parts is [_, _, var end] && long.TryParse(end, NumberStyles.None, CultureInfo.InvariantCulture, out var expires))
        {
            if (PrincipalSet.Is(principal))
            {
                return FindSet(principal, ticket, expires, keyspace, policy) ?? throw Refusal();
            }

            isValid = time.GetUtcNow().ToUnixTimeSeconds() < expires
                && policy?.FindRule(principal) is not null
                && keys.Select(CredentialId.Of).Concat(policy.Trust.CredentialsOf(principal, region))
                    .Any(id => Is(ticket, Create(new(principal, id), expires, keyspace)));
        }
        else
        {
            isValid = isTls && keys.Any(key => StaticSecret.IdOf(key) is not null && Is(ticket, Create(principal, key, keyspace)));
        }

        return isValid ? principal : throw Refusal();
    }

    /// <summary>The members whose rules still hold in this region; null if there are none, or the ticket is not valid.</summary>
    private string? FindSet(string set, string ticket, long expires, string keyspace, AccessPolicy? policy) =>
        policy is not null && time.GetUtcNow().ToUnixTimeSeconds() < expires
        && Is(ticket, Create(new(set, CredentialId.Of(set)), expires, keyspace))
        && Array.FindAll(PrincipalSet.MembersOf(set), one => policy.Trust.CredentialsOf(one.Principal, region).Contains(one.Credential))
            is [_, ..] left
            ? PrincipalSet.Of(left).Principal
            : null;

    private static QuicksilverException Refusal() => new(
        QuicksilverErrorCode.CredentialsNeeded,
        "The ticket is refused: its secret or token has ended, or it is for another keyspace or node. "
        + "Evaluate the flags again, over HTTPS.");

    private static bool Is(string ticket, string valid) =>
        CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(ticket), Encoding.UTF8.GetBytes(valid));

    private string Create(Authenticated caller, long expires, string keyspace) =>
        $"{Create(caller.Principal, _ownKey, $"{keyspace}\n{caller.Principal}\n{caller.Credential}\n{expires}")}{Separator}{expires}";
}
