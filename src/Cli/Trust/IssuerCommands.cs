using System.CommandLine;
using System.Security.Cryptography;
using System.Text;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Commands;
using Quicksilver.Cli.Login;
using Quicksilver.Model;

namespace Quicksilver.Cli.Trust;

/// <summary><c>qs access issuer add|set-url|remove</c></summary>
internal static class IssuerCommands
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add) =>
        new("issuer", "Accepts the tokens of Kubernetes, Entra ID, GitHub Actions or another OpenID Connect provider")
        {
            Add(add), SetUrl(add), Remove(add),
        };

    private static Argument<string> NameArgument() => new("name") { Description = "Your name for it: a-z, 0-9, '.', '_', '-'" };

    private static Argument<string> UrlArgument() => new("url") { Description = "Exactly as in the claim 'iss' of its tokens" };

    private static Option<string?> KeysOption() => Text("--keys-url", "URL", "URL of the issuer's keys. Default: from its discovery document");

    private static Command Add(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var (name, url) = (NameArgument(), UrlArgument());
        var audiences = new Option<string[]>("--audience")
        {
            Description = "Audience of the tokens; repeat it for more. The first is the client ID of qs login", HelpName = "TEXT", Required = true,
        };
        var regions = Text("--regions", "REGIONS", "Regions whose nodes accept the tokens, such as 'eu-*,hub'. Default: all");
        var keys = KeysOption();
        var authorities = Text("--ca", "FILE", "The authorities of its server's certificate. Default: those of the system");
        var claim = Text("--name-claim", "CLAIM", "Claim that names the user in the audit. Default: sub");
        var login = new LoginOptions();
        var noDevice = new Option<bool>("--no-device-flow") { Description = "Make qs login always use the browser, for an issuer that blocks the device flow" };
        var verb = new Verb(
            "add", Needs.ChangeAccess.WithOtherServers, "Adds an issuer, or replaces its options. Its tokens need a trust rule",
            "qs access issuer add github https://token.actions.githubusercontent.com --audience quicksilver")
        {
            name, url, audiences, regions, keys, authorities, claim, login.Redirect, login.Scopes, login.Secret, noDevice,
        };
        return add(verb, (parsed, run) => AddAsync(
            run, AccessCommands.Check(parsed.GetRequiredValue(name)),
            new(CheckUrl(parsed.GetRequiredValue(url)), [.. parsed.GetRequiredValue(audiences).Distinct()])
            {
                Regions = parsed.GetValue(regions)?.Split(',', StringSplitOptions.TrimEntries) ?? [],
                KeysUrl = parsed.GetValue(keys) is { } given ? CheckUrl(given) : null,
                Authorities = parsed.GetValue(authorities) is { } file ? ReadAuthorities(file) : [],
                NameClaim = parsed.GetValue(claim) ?? Issuer.DefaultNameClaim,
            },
            login.Override(new(NoDeviceFlow: parsed.GetValue(noDevice)), parsed)));
    }

    public static Option<string?> Text(string name, string value, string description) =>
        new(name) { Description = description, HelpName = value };

    public static string[] ReadAuthorities(string file) =>
        [.. TextFile.Parse(file, isStrict: false, Pem.RequireCertificates).Select(authority => Convert.ToBase64String(authority.RawData))];

    private static string CheckUrl(string text)
    {
        if (!text.StartsWith("https://", StringComparison.Ordinal)
            || !Uri.TryCreate(text, UriKind.Absolute, out var url) || url.UserInfo != "")
        {
            throw new FormatException("The URLs of an issuer must start with https:// and have no user, or its keys could be forged.");
        }

        return url.Host.StartsWith("login.microsoftonline.", StringComparison.Ordinal)
            && url.Segments is [_, var tenant, ..] && tenant.TrimEnd('/') is "common" or "organizations" or "consumers"
            ? throw new FormatException($"'{text}' stands for all tenants. Put the ID of your tenant in place of '{tenant.TrimEnd('/')}'.")
            : text;
    }

    private static async Task<int> AddAsync(Invocation run, string name, Issuer issuer, LoginSettings login)
    {
        issuer = issuer with { Id = RandomNumberGenerator.GetHexString(16, lowercase: true) };
        await CheckAsync(run, issuer);
        var keys = issuer.KeysUrl is null ? "" : $" --keys-url {issuer.KeysUrl}";
        var result = await TrustRows.ChangeAsync(
            run, policy => (policy.Trust.Issuers.GetValueOrDefault(name) ?? issuer) is var old && old.Url != issuer.Url
                ? throw new FormatException(
                    $"'{name}' is the issuer {old.Url}. If the new one replaces it, keep its rules with "
                    + $"'qs access issuer set-url {name} {issuer.Url}{keys}'. Otherwise choose another name.")
                : [new(AccessRows.IssuerPrefix + name, (issuer with { Id = old.Id }).ToString()), new(LoginSettings.Prefix + name, login.ToRow())]);
        return run.Report(result!.Value, $"set issuer {name}");
    }

    private static async Task CheckAsync(Invocation run, Issuer issuer)
    {
        if (issuer.Url.Contains("/.well-known/", StringComparison.Ordinal))
        {
            throw new FormatException("That is the URL of a document of the issuer. Leave out '/.well-known/' and what follows it.");
        }

        if (Issuer.Read(Encoding.ASCII.GetBytes(issuer.ToString())) is null)
        {
            throw new FormatException(
                $"An option is empty, --regions is not a list of patterns, or --ca has more than {AccessRule.MaxBytes >> 10} KiB.");
        }

        try
        {
            if ((await new IssuerClient(issuer).FetchKeysAsync(run.Cancellation)).IsEmpty)
            {
                run.Warn("The issuer publishes no RSA or EC keys. Nodes reject its tokens until it does.");
            }
        }
        catch (IssuerException e) when (e.IsWrongIssuer)
        {
            throw new FormatException(e.Message);
        }
        catch (IssuerException e)
        {
            run.Warn($"qs cannot get the keys from here: {e.Message.TrimEnd('.')}. The nodes fetch them by themselves, and log a failure.");
        }
    }

    private static Command SetUrl(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var (argument, url, keys) = (NameArgument(), UrlArgument(), KeysOption());
        var authorities = Text("--ca", "FILE", "The authorities of its server's certificate. Default: as before");
        var verb = new Verb(
            "set-url", Needs.ChangeAccess.WithOtherServers,
            "Changes the URL of an issuer, and keeps its trust rules. Tokens with the old URL are refused",
            "qs access issuer set-url github https://token.actions.githubusercontent.com") { argument, url, keys, authorities };
        return add(verb, async (parsed, run) =>
        {
            var (name, address) = (AccessCommands.Check(parsed.GetRequiredValue(argument)), CheckUrl(parsed.GetRequiredValue(url)));
            var keysUrl = parsed.GetValue(keys) is { } given ? CheckUrl(given) : null;
            var trusted = parsed.GetValue(authorities) is { } file ? ReadAuthorities(file) : null;

            // The old URL of the keys does not stay: the old issuer could then sign for the new one.
            Issuer Moved(Issuer old) => old with { Url = address, KeysUrl = keysUrl, Authorities = trusted ?? old.Authorities };
            if ((await TrustRows.ReadAsync(run)).Policy.Trust.Issuers.TryGetValue(name, out var current))
            {
                await CheckAsync(run, Moved(current));
            }

            var result = await TrustRows.ChangeAsync(run, policy =>
                policy.Trust.Issuers.TryGetValue(name, out var old) ? [new(AccessRows.IssuerPrefix + name, Moved(old).ToString())] : []);
            return result is { } done
                ? run.Report(done, $"set the URL of issuer {name}")
                : Removal.NotFound(run, $"There is no issuer '{name}', so nothing was changed. See qs access list.");
        });
    }

    private static Command Remove(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var argument = NameArgument();
        var verb = new Verb(
            "remove", Needs.ChangeAccess, "Removes an issuer and all trust rules for it", "qs access issuer remove github") { argument };
        return add(verb, async (parsed, run) =>
        {
            var name = AccessCommands.Check(parsed.GetRequiredValue(argument));
            var result = await TrustRows.ChangeAsync(run, policy => !policy.Trust.Issuers.ContainsKey(name) ? [] :
            [
                new(AccessRows.IssuerPrefix + name, null), new(LoginSettings.Prefix + name, null),
                .. policy.Trust.Rules.Where(of => of.Value.Exists(rule => rule.Issuer == name))
                    .Select(of => TrustRows.RulesOf(of.Key, of.Value.Where(rule => rule.Issuer != name))),
            ]);
            return result is { } done
                ? await Removal.ReportAccessAsync(run, done, $"removed issuer {name}")
                : Removal.NotFound(run, $"There is no issuer '{name}', so nothing was removed. See qs access list.");
        });
    }
}
