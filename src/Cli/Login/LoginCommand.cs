using System.CommandLine;
using Duende.IdentityModel.Client;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Trust;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Login;

/// <summary><c>qs login</c></summary>
internal sealed class LoginCommand(CommonOptions common)
{
    public const string Name = "login";

    private readonly Argument<string[]> _nodes = new("node")
    {
        Description = "The HTTP ports of nodes, as HOST:PORT. Default: --gateway, else those of the last sign-in",
        Arity = ArgumentArity.ZeroOrMore,
    };

    private readonly Option<string?> _issuer = IssuerCommands.Text("--issuer", "NAME|URL", "Default: the one that the node names");
    private readonly Option<string?> _client = IssuerCommands.Text("--client-id", "ID", "Its name at the issuer. Default: its first audience");
    private readonly Option<string?> _ca = IssuerCommands.Text("--ca", "FILE", "The authorities of the issuer. Default: as the node says");
    private readonly Option<bool> _device = new("--device") { Description = "Confirm a code on any machine. Default without a desktop" };
    private readonly Option<bool> _browser = new("--browser") { Description = "Use a browser on this machine. Default with a desktop" };

    private readonly Option<int?> _port = new("--port")
    {
        Description = "Port of the redirect URI. Default: the one that the node names, else any", Validators = { Checks.Between(1, 65_535) },
    };

    private readonly LoginOptions _settings = new();

    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add, CommonOptions common)
    {
        var login = new LoginCommand(common);
        var verb = new Verb(
            Name, Needs.Local.WithOtherServers, "Signs you in with your company's account, and remembers the cluster for other commands",
            "qs login 10.1.0.1:8080 --authorities ca.pem")
        {
            login._nodes, login._issuer, login._client, login._ca, login._device, login._browser, login._port,
            login._settings.Redirect, login._settings.Scopes, login._settings.Secret,
        };
        return add(verb, async (parsed, run) =>
        {
            try
            {
                await login.RunAsync(parsed, run);
                return ExitCodes.Ok;
            }
            catch (Exception e) when (e is OperationCanceledException or LoginException && run.Cancellation.IsCancellationRequested)
            {
                throw new LoginException("The sign-in was interrupted, and nothing was saved.");
            }
        });
    }

    private async Task RunAsync(ParseResult parsed, Invocation run)
    {
        if (parsed.GetValue(_device) && WantsBrowser(parsed))
        {
            throw new FormatException("--device cannot be combined with --browser or --port.");
        }

        var (contexts, wanted) = (LoginContexts.Of(run), parsed.GetValue(common.Context));
        var all = contexts.ReadAll().ConvertAll(one => one.Saved);
        var last = wanted is null ? contexts.Current.ReadIfValid() : all.Find(one => one.Context == wanted);
        var gateways = GatewaysOf(parsed, last);
        last = all.Prepend(last).FirstOrDefault(one => one?.Cluster.Gateways.Intersect(gateways).Any() == true);
        var authorities = (parsed.GetValue(common.Authorities) ?? Variables.Find(OutsideIdentity.AuthoritiesVariable)) is { } pem
            ? TextFile.Parse(pem, isStrict: false, Pem.RequireCertificates).ExportCertificatePems()
            : last?.Cluster.Authorities;

        var (node, offer) = await FindNodeAsync(gateways, authorities, run);
        var cluster = new KnownCluster(offer.Cluster, node.ClusterName, gateways, authorities);

        // Before the person is asked for anything.
        await contexts.Place(cluster, wanted).File.ChangeAsync(() => Task.FromResult<SavedLogin?>(null), run.Cancellation);
        using var issuer = await ChooseAsync(IssuersOf(parsed, offer, last?.Cluster.IsSameAs(cluster) == true ? last.Issuer : null), run);
        var answer = await SignInAsync(parsed, issuer, run);
        var tokens = LoginTokens.Of(issuer.Issuer, answer.IdentityToken, answer.RefreshToken)
            ?? throw new LoginException("The issuer gave no ID token for this client, or one of more than 16 KiB. Allow the scope openid.");
        var principal = parsed.GetValue(common.Principal);
        var (isAccepted, text) =
            await node.TryAsync(tokens.Token, principal ?? Variables.Find(OutsideIdentity.PrincipalVariable), run.Cancellation);
        if (!isAccepted)
        {
            var advice = await issuer.FindMissingClaimsAsync(answer, run.Cancellation) is [_, ..] missing
                ? $" These claims are only in UserInfo, which nodes do not read: {string.Join(", ", missing)}. "
                    + "If a trust rule needs one, set the issuer to put it into the ID token."
                : "";
            throw new LoginException($"The issuer signed you in, but the cluster does not accept you. {text}{advice}");
        }

        // Another sign-in may have taken the free file meanwhile.
        var (file, name) = contexts.Place(cluster, wanted);
        await file.ChangeAsync(() => Task.FromResult<SavedLogin?>(new(cluster, issuer.Issuer, tokens, principal, name)), run.Cancellation);
        contexts.Choose(file);
        Report(run, cluster, tokens, text);
        if (contexts.ReadAll().Count > 1)
        {
            await run.Errors.WriteLineAsync($"qs: Commands now use the sign-in '{name}'. {contexts.Choices()}");
        }
    }

    private bool WantsBrowser(ParseResult parsed) => parsed.GetValue(_browser) || parsed.GetValue(_port) is not null;

    private string[] GatewaysOf(ParseResult parsed, SavedLogin? last)
    {
        var named = parsed.GetValue(_nodes) is [_, ..] nodes ? nodes : common.GatewaysOf(parsed) ?? last?.Cluster.Gateways ?? [];
        var gateways = Array.ConvertAll(named, text =>
            Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Scheme: "https", PathAndQuery: "/" }
                ? $"{url.Host}:{url.Port}"
                : text);
        return gateways.Length > 0 && Array.TrueForAll(gateways, gateway => GatewayAddress.TryParse(gateway, out _))
            ? gateways
            : throw new FormatException("Name the HTTP port of a node as HOST:PORT, as in: qs login 10.1.0.1:8080 --authorities ca.pem");
    }

    private static async Task<(LoginNode Node, LoginOffer Offer)> FindNodeAsync(string[] gateways, string? authorities, Invocation run)
    {
        for (var i = 0; ; i++)
        {
            var node = new LoginNode(gateways[i], authorities, run.Deadline);
            try
            {
                return (node, await node.AskAsync(run.Cancellation));
            }
            catch (LoginException e) when (i < gateways.Length - 1)
            {
                run.Warn(e.Message);
            }
        }
    }

    /// <param name="last">Of the last sign-in, if that was to the same cluster.</param>
    private LoginIssuer[] IssuersOf(ParseResult parsed, LoginOffer offer, LoginIssuer? last)
    {
        var (wanted, client) = (parsed.GetValue(_issuer), parsed.GetValue(_client));
        var known = offer.Issuers;
        var found = Array.FindAll(known, one => one.Name == (wanted ?? last?.Name) || one.Url == wanted) switch
        {
            [_, ..] named => named,
            _ when wanted is null || known is [] => known,
            _ => throw new FormatException($"The node's region has no issuer '{wanted}'. It has {NamesOf(known)}."),
        };
        var authorities = parsed.GetValue(_ca) is { } file ? IssuerCommands.ReadAuthorities(file) : null;
        return Array.ConvertAll(found, one => one with
        {
            ClientId = client ?? (last?.Url == one.Url && one.Audiences?.Contains(last.ClientId) == true ? last.ClientId : one.ClientId),
            Authorities = authorities ?? one.Authorities,
            Settings = _settings.Override(one.Settings ?? LoginSettings.None, parsed),
        });
    }

    private static string NamesOf(IEnumerable<LoginIssuer> issuers) =>
        LoginException.Shown(string.Join(", ", issuers.Select(issuer => issuer.Name)));

    /// <summary>The only one at which people can sign in.</summary>
    private static async Task<IssuerCalls> ChooseAsync(LoginIssuer[] issuers, Invocation run)
    {
        var asked = issuers.DistinctBy(one => (one.Url, one.ClientId)).Select(one => IssuerCalls.OpenAsync(one, run.Cancellation)).ToList();
        var (open, problems) = (new List<IssuerCalls>(), new List<string>());
        foreach (var opening in asked)
        {
            try
            {
                open.Add(await opening);
            }
            catch (LoginException e)
            {
                // That of Kubernetes is often reachable only for nodes.
                problems.Add(e.Message);
            }
        }

        var usable = open.FindAll(one => one.IsForPeople);
        open.FindAll(one => usable.Count > 1 || !one.IsForPeople).ForEach(one => one.Dispose());
        return usable switch
        {
            [var only] => only,
            [] when problems.Count > 0 => throw new LoginException(string.Join(' ', problems), ExitCodes.Unavailable),
            [] => throw new LoginException("The node's region has no issuer at which people sign in. Add one with 'qs access issuer add'."),
            _ => throw new FormatException($"Choose an issuer with --issuer: {NamesOf(usable.Select(one => one.Issuer))}."),
        };
    }

    private async Task<TokenResponse> SignInAsync(ParseResult parsed, IssuerCalls issuer, Invocation run)
    {
        var settings = issuer.Issuer.Settings ?? LoginSettings.None;
        var scope = string.Join(' ', (settings.Scopes ?? issuer.DefaultScopes).Prepend("openid").Distinct());
        var prefersBrowser = (BrowserFlow.HasBrowser(run) && issuer.Document.AuthorizeEndpoint is not null)
            || settings.NoDeviceFlow || issuer.Document.DeviceAuthorizationEndpoint is null;
        var mayUseBrowser = !parsed.GetValue(_device) && issuer.Document.AuthorizeEndpoint is not null;
        return (parsed.GetValue(_device) || !(WantsBrowser(parsed) || prefersBrowser) ? await DeviceFlow.TryAsync(issuer, scope, mayUseBrowser, run) : null)
            ?? await BrowserFlow.RunAsync(issuer, scope, parsed.GetValue(_port), run);
    }

    private static void Report(Invocation run, KnownCluster cluster, LoginTokens tokens, string principal)
    {
        var claims = Jwt.ClaimsOf(tokens.Token)!;
        var user = LoginException.Shown(claims.ValuesOf("name").Concat(claims.ValuesOf("email")).Concat(claims.ValuesOf("sub")).FirstOrDefault());
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteString("cluster", cluster.Uuid);
                json.WriteString("user", user);
                json.WriteString("principal", principal);
            });
        }
        else
        {
            run.WriteLine($"signed in to the {cluster.Describe(cluster.Gateways)} as {user} ({principal})");
        }

        if (tokens.RefreshToken is null)
        {
            run.Warn($"The sign-in ends at {tokens.Expires:u}, as the issuer gave no refresh token. Allow the scope offline_access there.");
        }

        WarnOfVariables(run, cluster);
    }

    public static void WarnOfVariables(Invocation run, KnownCluster cluster)
    {
        string[] identities =
            [QsCommand.CertificateVariable, QsCommand.CredentialsVariable, OutsideIdentity.FileVariable, OutsideIdentity.CommandVariable];
        foreach (var variable in identities.Where(name => Variables.Find(name) is not null))
        {
            run.Warn($"Commands use ${variable} in place of this sign-in, until you unset it.");
        }

        if (Variables.Find(QsCommand.GatewayVariable) is { } other && !cluster.Gateways.Intersect(other.Split(',')).Any())
        {
            run.Warn($"Commands connect to {other}, until you unset ${QsCommand.GatewayVariable}.");
        }
    }
}
