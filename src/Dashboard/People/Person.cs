using System.Text.Json.Serialization;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>A sign-in at the issuer, as its cookie has it. It names no principal: a node matches the claims for each request.</summary>
/// <param name="Name">As the issuer has it: any text.</param>
/// <param name="Claims">A JSON object.</param>
/// <param name="Began">In Unix milliseconds. Renewals keep it.</param>
/// <param name="Confirmed">When the issuer last sent the claims.</param>
internal sealed record Person(string Name, string Claims, long Began, DateTimeOffset Confirmed)
{
    /// <summary>After a confirmation, until the page asks for the next one.</summary>
    public static readonly TimeSpan RenewAfter = TimeSpan.FromMinutes(5);

    /// <summary>How long a confirmation counts.</summary>
    public static readonly TimeSpan Life = TimeSpan.FromHours(1);

    /// <summary>With all renewals. It bounds how long a sign-out must be remembered.</summary>
    public static readonly TimeSpan MaxLife = TimeSpan.FromDays(7);

    /// <summary>The only principal that they want to act as; null for all.</summary>
    public string? As { get; init; }

    /// <summary>The refresh token, encrypted; null for none.</summary>
    public string? Refresh { get; init; }

    /// <summary>Whether UserInfo has added to the claims.</summary>
    public bool NeedsUserInfo { get; init; }

    /// <summary>As in <see cref="PersonRequest"/>. It comes from the signature.</summary>
    [JsonIgnore]
    public string? Signer { get; init; }

    /// <summary>True if <see cref="Signer"/> is of another application than this dashboard.</summary>
    [JsonIgnore]
    public bool IsSignerOther { get; init; }

    public bool IsConfirmedAt(DateTimeOffset now) => now < Confirmed + Life;

    public bool HasEnded(PersonVerdict verdict) => verdict.IsSignerRevoked || Began <= verdict.SignedOut;

    /// <summary>The same for all sign-ins of one user of one issuer.</summary>
    public string SignOutKey()
    {
        var claims = TokenClaims.OfJson(Claims);
        return SignOutRows.KeyOf(claims.Issuer ?? "", claims.ValuesOf("sub").FirstOrDefault(""));
    }
}
