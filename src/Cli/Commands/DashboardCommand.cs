using System.CommandLine;
using System.Net;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Core;
using Quicksilver.Dashboard;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs dashboard</c></summary>
internal static class DashboardCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var write = new Option<bool>("--write") { Description = "Allow changes of keys, keyspaces and hub members, except guards and access rights" };
        var writeGuards = new Option<bool>("--write-guards") { Description = "As --write, and also allow changes of guards" };
        var writeAccess = new Option<bool>("--write-access") { Description = "As --write, and also allow changes of access rights" };
        var port = new Option<int>("--port") { Description = "Port to listen on; 0 for a free one", Validators = { Checks.Between(0, 65_535) } };
        var browser = new Option<bool>("--no-browser") { Description = "Print the address, do not open it" };
        var listen = new Option<string>("--listen")
        {
            Description = "Address to listen on, or * for all. Another one than loopback needs --certificate or --plain-http",
            DefaultValueFactory = _ => IPAddress.Loopback.ToString(), HelpName = "ADDRESS",
        };
        var plain = new Option<bool>("--plain-http")
        {
            Description = "Serve plain HTTP on any address of --listen, as in a container. Only for a cluster without certificates",
        };
        var users = new Option<string?>("--users") { Description = "File with a line 'NAME KEY' for each person who can sign in. Default: whoever has the address", HelpName = "FILE" };
        var name = new Option<string?>("--name") { Description = "Name of the cluster, shown on every page. Default: the name in the sign-in or certificate", HelpName = "TEXT" };
        var signIn = new SignInOptions();
        return add(
            new Verb(
                "dashboard", Needs.Read.WithOtherServers,
                "Shows the cluster in a browser until it is interrupted. Starts even if no node can be reached", "qs dashboard",
                "qs dashboard --write",
                "qs dashboard --listen 0.0.0.0 --port 8443 --users users --certificate dashboard.pem")
            {
                write, writeGuards, writeAccess, port, browser, listen, plain, users, name,
                signIn.Issuer, signIn.ClientId, signIn.ClientSecret, signIn.Scopes, signIn.Address, signIn.Contact,
            },
            (parsed, run) =>
            {
                var address = ListenAddress.Parse(parsed.GetRequiredValue(listen))
                    ?? throw new FormatException($"--listen is '{parsed.GetValue(listen)}'; it must be an IP address, or * for all.");
                var options = new DashboardOptions { Certificate = run.Certificate, MayWriteGuards = parsed.GetValue(writeGuards), MayWriteAccess = parsed.GetValue(writeAccess) };
                (options.SignIn, options.ClusterName) = (signIn.Read(parsed), parsed.GetValue(name) ?? run.Token?.Login?.Context);
                options.MayWrite = parsed.GetValue(write) || options.MayWriteGuards || options.MayWriteAccess;
                if (parsed.GetValue(plain))
                {
                    RequireOpenCluster(run, options);
                    options.UsesPlainHttp = true;
                }

                return RunAsync(run, new(address, parsed.GetValue(port)), parsed.GetValue(users), options, mayOpen: !parsed.GetValue(browser));
            });
    }

    /// <summary>
    /// Others on the network can read the dashboard's key from plain HTTP. Without an identity, the dashboard has no right
    /// that they lack at the gateways, and a secured cluster rejects it.
    /// </summary>
    private static void RequireOpenCluster(Invocation run, DashboardOptions options)
    {
        var identity = run switch
        {
            { Certificate: { } file } => $"the certificate '{file}'",
            { Credentials: not null } => "credentials",
            { Token.Login: { } login } => $"the sign-in '{login.Context}'",
            { HasAllRights: false } => "a token",
            _ => options.SignIn is null ? null : "--issuer",
        };
        if (identity is not null)
        {
            throw new ArgumentException(
                $"--plain-http works only with a cluster without certificates, but this dashboard would use {identity}. "
                + "Leave the option out, and either listen on loopback or serve HTTPS with --certificate.");
        }
    }

    private sealed class SignInOptions
    {
        public Option<string?> Issuer { get; } = Text("--issuer", "NAME", "People sign in at this issuer, and have their own rights");

        public Option<string?> ClientId { get; } = Text("--client-id", "ID", "Client ID of the dashboard at that issuer");

        public Option<string?> ClientSecret { get; } =
            Text("--client-secret-file", "FILE", "File with the secret of that client. Default: none");

        public Option<string[]> Scopes { get; } =
            new("--scope") { Description = "Scope to request in addition to openid and profile", HelpName = "SCOPE" };

        public Option<string?> Address { get; } = Text("--address", "URL", "Address of the dashboard for browsers, if it is behind a proxy");

        public Option<string?> Contact { get; } = Text("--contact", "TEXT", "Whom a person without access is told to ask");

        private static Option<string?> Text(string name, string value, string about) => new(name) { Description = about, HelpName = value };

        public DashboardSignIn? Read(ParseResult parsed)
        {
            var (secret, address, scopes) = (parsed.GetValue(ClientSecret), parsed.GetValue(Address), parsed.GetValue(Scopes) ?? []);
            if ((parsed.GetValue(Issuer), parsed.GetValue(ClientId)) is not ({ } issuer, { } id))
            {
                return (parsed.GetValue(Issuer) ?? parsed.GetValue(ClientId) ?? secret ?? address ?? scopes.FirstOrDefault()) is null
                    && parsed.GetValue(Contact) is null
                    ? null
                    : throw new FormatException("To sign in at an issuer takes both --issuer and --client-id.");
            }

            if (secret is not null && !File.Exists(secret))
            {
                // Not quoted: it may be the secret itself.
                throw new FormatException("--client-secret-file must name a file that exists.");
            }

            return new(issuer, id)
            {
                ClientSecret = secret is null ? null : TextFile.Parse(secret, isStrict: true, text => text.Trim()), Scopes = scopes,
                Address = address is null ? null : new Uri(address, UriKind.RelativeOrAbsolute), Contact = parsed.GetValue(Contact),
            };
        }
    }

    private static async Task<int> RunAsync(Invocation run, IPEndPoint endpoint, string? users, DashboardOptions options, bool mayOpen)
    {
        options.Remembered = run.Remembered;
        options.UsersFile = users;
        foreach (var gateway in run.Gateways)
        {
            options.Gateways.Add(gateway);
        }

        var isPersonal = users is null && options.SignIn is null;
        if (isPersonal)
        {
            // The printed address has the key.
            StandardOutput.MakePrivate(run.Output);
        }

        options.Connection = isPersonal ? ConnectionOf(run) : null;
        if (run.IsOfPrincipal)
        {
            options.Relay = isPersonal ? run.Relay : throw new ArgumentException(
                "A dashboard for several people acts on their behalf, which takes --certificate, and gateway ports in --gateway.");
            await RequireAdmissionAsync(run);
        }

        foreach (var user in isPersonal ? [DashboardUser.Create(NameOfUser(run.Token?.Login?.User ?? Environment.UserName))] : users is null ? [] : DashboardUser.ReadFile(users))
        {
            options.Users.Add(user);
        }

        await using var server = await DashboardServer.StartAsync(options, endpoint, run.Cancellation);

        // Keys of a file are for their owners only, and not for a log.
        var address = (isPersonal ? server.AddressOf(options.Users[0]) : server.Address).AbsoluteUri;
        if (run.Json)
        {
            run.WriteJson(json => json.WriteString("address", address));
        }
        else
        {
            run.WriteLine($"The dashboard is at {address}");
            if (options.SignIn is { } signIn)
            {
                var root = (signIn.Address ?? server.Address).AbsoluteUri.TrimEnd('/');
                run.WriteLine($"Its redirect URI for issuer '{signIn.Issuer}' is {root}/signin/callback");
                if (signIn.Address is null && !IPAddress.IsLoopback(endpoint.Address))
                {
                    run.WriteLine("If browsers use another host or port, register the URI with these, or set --address.");
                }
            }

            run.WriteLine($"{(options.MayWrite ? "It can change keys, keyspaces and hub members." : "It only reads; --write allows changes.")} Ctrl-C stops it.");
        }

        if (mayOpen && isPersonal)
        {
            Streams.Desktop.TryOpen(server.AddressForOnce());
        }

        await Task.Delay(Timeout.InfiniteTimeSpan, run.Cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return ExitCodes.Ok;
    }

    /// <summary>With these options, a command in another terminal reaches the same cluster as the same person.</summary>
    private static Dictionary<string, string> ConnectionOf(Invocation run)
    {
        (string Option, string? Path)[] files =
        [
            ("--certificate", run.Certificate), ("--credentials", run.Credentials), ("--token-file", run.Token?.File),
            ("--authorities", run.Token?.Authorities),
        ];
        return run.Token?.Login is { } login ? new() { ["--context"] = login.Context } : new(
            files.Where(file => file.Path is not null).ToDictionary(file => file.Option, file => Path.GetFullPath(file.Path!)))
        {
            ["--gateway"] = run.Gateways[0],
        };
    }

    /// <summary>A refused token is reported in the terminal.</summary>
    private static async Task RequireAdmissionAsync(Invocation run)
    {
        try
        {
            await run.Relay!.RequireAsync(AdminOperation.Connect, run.Deadline, run.Cancellation);
        }
        catch (QuicksilverException e) when (e.IsTransient)
        {
            run.Warn(e.Message);
        }
    }

    /// <summary>As the issuer or the system names the user, as far as that is a name here.</summary>
    private static string NameOfUser(string given) =>
        new string([.. given.ToLowerInvariant().Replace(' ', '.').Where(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-')]).TrimStart('.', '_', '-') is { Length: > 0 and <= 63 } name ? name : "operator";
}
