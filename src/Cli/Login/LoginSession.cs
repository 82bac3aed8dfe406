using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Streams;
using Quicksilver.Model;

namespace Quicksilver.Cli.Login;

/// <summary>The remembered sign-in during one command. Safe for concurrent use.</summary>
internal sealed class LoginSession(LoginFile file, SavedLogin first)
{
    /// <summary>After a failed renewal, while the token is still valid.</summary>
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private Task<string>? _last;
    private bool _hasEnded;
    private DateTimeOffset _retryAt;

    public KnownCluster Cluster => first.Cluster;

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    /// <summary>Null if there is no sign-in, or it is not for this command. Throws <see cref="LoginException"/>.</summary>
    /// <param name="gateways">Those that the caller has named; null for none.</param>
    public static async Task<LoginSession?> FindAsync(ParseResult parsed, string[]? gateways, Surroundings around)
    {
        if (around.LoginPath is not { } path || Needs.Of(parsed).IsLocal || new LoginFile(path) is not { Exists: true } file)
        {
            return null;
        }

        SavedLogin? saved = null;
        try
        {
            saved = file.Read();
            if (saved is null || (gateways is not null && !await saved.Cluster.IsAtAsync(gateways, around.Interrupted)))
            {
                return null;
            }

            if (PrivateFiles.IsExposed(path))
            {
                await around.Errors.WriteLineAsync($"qs: warning: Other users have access to your sign-in. Run: chmod 600 '{path}'");
            }

            if (!File.Exists(file.AuthoritiesPath))
            {
                await file.ChangeAsync(() => Task.FromResult(file.Read()), around.Interrupted);
            }

            // Before the command, whose time limits are for nodes.
            var session = new LoginSession(file, saved);
            await session.GetTokenAsync(around.Interrupted);
            if (Needs.Of(parsed).Changes)
            {
                var cluster = saved.Cluster.Describe(gateways ?? saved.Cluster.Gateways);
                await around.Errors.WriteLineAsync($"qs: using the sign-in to the {cluster}");
            }

            return session;
        }
        catch (LoginException e) when (saved is null && gateways is not null)
        {
            // The command may be for a cluster that needs no sign-in.
            await around.Errors.WriteLineAsync($"qs: warning: {e.Message}");
            return null;
        }
        catch (OperationCanceledException)
        {
            throw new LoginException("interrupted");
        }
    }

    /// <param name="given">As the options have it. They and the variables win.</param>
    public OutsideIdentity Complete(OutsideIdentity given) => given with
    {
        Login = this,
        Principal = given.Principal ?? Variables.Find(OutsideIdentity.PrincipalVariable) ?? first.Principal,
        Authorities = given.Authorities ?? Variables.Find(OutsideIdentity.AuthoritiesVariable)
            ?? (Cluster.Authorities is null ? null : file.AuthoritiesPath),
    };

    public ValueTask<string> GetTokenAsync(CancellationToken cancellation)
    {
        lock (_gate)
        {
            return new(_last = _last is null || (_last.IsCompleted && !_hasEnded) ? ReadOrRenewAsync(cancellation) : _last);
        }
    }

    /// <summary>Waits for a running renewal. If the process ended before, the new refresh token would be lost.</summary>
    public async Task EndAsync()
    {
        lock (_gate)
        {
            _hasEnded = true;
        }

        await (_last ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task<string> ReadOrRenewAsync(CancellationToken cancellation)
    {
        var saved = Read();
        try
        {
            if (IsDue(saved.Tokens))
            {
                await file.ChangeAsync(RenewAsync, cancellation);
            }
        }
        catch (LoginException) when (Now < saved.Tokens.Expires)
        {
            _retryAt = Now + s_retryPause;
        }

        return Now < saved.Tokens.Expires ? saved.Tokens.Token : throw new LoginException("The sign-in has expired. Run 'qs login'.");

        async Task<SavedLogin?> RenewAsync()
        {
            // Another process may have renewed it. An issuer ends the sign-in if it gets one refresh token twice.
            saved = Read();
            if (!IsDue(saved.Tokens))
            {
                return null;
            }

            using var issuer = await IssuerCalls.OpenAsync(saved.Issuer, cancellation);
            return saved = saved with { Tokens = await issuer.RenewAsync(saved.Tokens) };
        }
    }

    private bool IsDue(LoginTokens tokens) =>
        tokens.RefreshToken is not null && (Now >= tokens.Expires || (Now >= tokens.RenewAt && Now >= _retryAt));

    private SavedLogin Read() => file.Read() is { } saved && saved.Cluster.IsSameAs(Cluster)
        ? saved
        : throw new LoginException("You have signed out of this cluster, or in to another one. Run 'qs login'.");
}
