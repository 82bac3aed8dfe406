using System.CommandLine;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Streams;
using Quicksilver.Core;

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

    public string Context => first.Context;

    /// <summary>As the issuer names the person; null if it does not.</summary>
    public string? User => Jwt.ClaimsOf(first.Tokens.Token)?.ValuesOf("name").FirstOrDefault();

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    /// <summary>Null if there is no sign-in, or it is not for this command. Throws <see cref="LoginException"/>.</summary>
    /// <param name="gateways">Those that the caller has named; null for none.</param>
    /// <param name="context">The name of the sign-in; null for the one to those gateways, or else the current one.</param>
    public static async Task<LoginSession?> FindAsync(ParseResult parsed, string[]? gateways, string? context, Surroundings around)
    {
        if (Needs.Of(parsed).IsLocal || (around.LoginPath is null && context is null))
        {
            return null;
        }

        var contexts = new LoginContexts(around.LoginPath ?? throw new LoginException($"--context needs the file of ${LoginFile.Variable}."));
        SavedLogin? saved = null;
        try
        {
            var file = context is null ? await FindFileAsync(contexts, gateways, around.Interrupted) : contexts.Get(context);
            if (file is null || (saved = file.Read()) is null)
            {
                return null;
            }

            if (context is not null && gateways is not null && !await saved.Cluster.IsAtAsync(gateways, around.Interrupted))
            {
                throw new LoginException($"--gateway is no reachable node of the cluster of '{context}'. Leave one of the two options out.", ExitCodes.Unavailable);
            }

            if (PrivateFiles.IsExposed(file.Location))
            {
                await around.Messages.WriteLineAsync($"qs: warning: Other users have access to your sign-in. Run: chmod 600 {Shell.Word(file.Location)}");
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
                await around.Messages.WriteLineAsync($"qs: using the sign-in to the {cluster}");
            }

            return session;
        }
        catch (LoginException e) when (saved is null && context is null && gateways is not null)
        {
            // The command may be for a cluster that needs no sign-in.
            await around.Messages.WriteLineAsync($"qs: warning: {e.Message}");
            return null;
        }
        catch (LoginException e) when (saved is not null && (context is not null || gateways is not null))
        {
            // A plain sign-in would go to the current cluster.
            throw new LoginException(KnownTexts.WithLoginContext(e.Message, saved.Context), e.ExitCode);
        }
        catch (OperationCanceledException)
        {
            throw new LoginException("interrupted");
        }
    }

    private static async Task<LoginFile?> FindFileAsync(LoginContexts contexts, string[]? gateways, CancellationToken cancellation)
    {
        var current = contexts.Current;
        if (gateways is null)
        {
            return current.Exists || contexts.ReadAll() is [] ? current : throw new LoginException($"No sign-in is chosen. {contexts.Choices()}");
        }

        var all = contexts.ReadAll().OrderByDescending(one => one.Saved.Cluster.Gateways.Intersect(gateways).Any())
            .ThenByDescending(one => one.File.Location == current.Location);
        foreach (var (file, saved) in all)
        {
            if (await saved.Cluster.IsAtAsync(gateways, cancellation))
            {
                return file;
            }
        }

        // Throws if it is corrupted, which may be why none was found.
        current.Read();
        return null;
    }

    /// <param name="given">As the options have it. They and the variables win.</param>
    public OutsideIdentity Complete(OutsideIdentity given, Func<string, string?> variable) => given with
    {
        Login = this,
        Principal = given.Principal ?? variable(OutsideIdentity.PrincipalVariable) ?? first.Principal,
        Authorities = given.Authorities ?? variable(OutsideIdentity.AuthoritiesVariable)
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

        return Now < saved.Tokens.Expires ? saved.Tokens.Token : throw new LoginException(
            "The sign-in has expired, and the issuer renews it with no token that this cluster accepts. Run 'qs login'.");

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
