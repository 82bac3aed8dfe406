using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;

namespace Quicksilver.Samples.Shop;

/// <summary>Stands for the sign-in of a real application. It accepts any name without a password: do not copy it.</summary>
internal static class DemoSignIn
{
    public static void MapDemoSignIn(this WebApplication app) => app.MapGet("/sign-in", async (string user, HttpContext context) =>
    {
        await context.SignInAsync(new(new ClaimsIdentity([new(ClaimTypes.Name, user)], CookieAuthenticationDefaults.AuthenticationScheme)));
        return Results.LocalRedirect("/");
    });
}
