using System.CommandLine;
using Quicksilver.Cli.CommandLine;

namespace Quicksilver.Cli.Login;

/// <summary><c>qs logout</c></summary>
internal static class LogoutCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add) => add(
        new Verb("logout", Needs.Local.WithOtherServers, "Deletes the sign-in of qs login, and revokes it at the issuer", "qs logout"),
        async (_, run) =>
        {
            var file = run.Around.LoginPath is { } path && new LoginFile(path) is { Exists: true } found ? found : null;
            if (file is not null && await file.DeleteAsync(run.Cancellation) is { Tokens.RefreshToken: { } token } saved)
            {
                try
                {
                    using var issuer = await IssuerCalls.OpenAsync(saved.Issuer, run.Cancellation);
                    await issuer.RevokeAsync(token, run.Cancellation);
                }
                catch (LoginException)
                {
                    run.Warn($"The issuer {saved.Issuer.Url} has not revoked the sign-in. If its file was copied, end it at the issuer.");
                }
            }

            if (run.Json)
            {
                run.WriteJson(json => json.WriteString("outcome", file is null ? "unchanged" : "signedOut"));
            }
            else
            {
                run.WriteLine(file is null ? "not signed in" : "signed out");
            }

            return ExitCodes.Ok;
        });
}
