using System.Security.Cryptography;
using System.Text.Json;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Http;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Dashboard;

/// <summary>A user who has signed in at the issuer.</summary>
/// <param name="Name">As the issuer has it: any text.</param>
/// <param name="Matches">The principals that they may act as. They act as the first.</param>
internal sealed record Person(string Name, TrustMatch[] Matches, DateTimeOffset Expires)
{
    /// <summary>Their name in the audit and in logs.</summary>
    public string Writer() => Author.OfUser(Matches[0].Principal, Name);
}

/// <summary>Keeps a <see cref="Person"/> in an encrypted cookie. Its keys are in memory only, so a restart ends all sign-ins.</summary>
internal sealed class PersonCookie(DashboardOptions options, TimeProvider time)
{
    public static readonly TimeSpan Life = TimeSpan.FromHours(1);

    /// <summary>So that the cookie stays below the 4 KiB of browsers.</summary>
    public const int MaxMatches = 16, MaxNameLength = 100;

    private readonly Lazy<IDataProtectionProvider> _keys = new(() => new EphemeralDataProtectionProvider());

    public IDataProtectionProvider Keys => _keys.Value;

    /// <summary>Null for a request without a valid one.</summary>
    public Person? Find(HttpContext context)
    {
        if (context.Features.Get<Person>() is null && options.SignIn is not null && context.Request.Cookies[NameOf(context)] is { } text)
        {
            try
            {
                context.Features.Set(JsonSerializer.Deserialize<Person>(Protector.Unprotect(text)));
            }
            catch (Exception e) when (e is CryptographicException or FormatException)
            {
                // Of an earlier process.
            }
        }

        return context.Features.Get<Person>() is { } person && time.GetUtcNow() < person.Expires ? person : null;
    }

    public void Set(HttpContext context, Person person) =>
        context.Response.Cookies.Append(NameOf(context), Protector.Protect(JsonSerializer.Serialize(person)), OptionsFor(context));

    public void Remove(HttpContext context) => context.Response.Cookies.Delete(NameOf(context), OptionsFor(context));

    private IDataProtector Protector => Keys.CreateProtector(nameof(Person));

    private CookieOptions OptionsFor(HttpContext context) => new()
    {
        HttpOnly = true, SameSite = SameSiteMode.Strict, IsEssential = true,
        Secure = context.Request.IsHttps || options.SignIn?.Address?.Scheme == Uri.UriSchemeHttps,
    };

    private static string NameOf(HttpContext context) => $"{SignIn.CookieOf(context.Request)}-person";
}
