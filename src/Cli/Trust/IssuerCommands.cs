using System.CommandLine;
using System.Security.Cryptography;
using System.Text;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Commands;
using Quicksilver.Cli.Login;
using Quicksilver.Core;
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

    private static Option<string?> KeysOption() => Text("--keys-url", "URL", "URL of the issuer's keys, or none for its discovery document");

    private static Command Add(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var (name, url) = (NameArgument(), UrlArgument());
        var audiences = new Option<string[]>("--audience")
        {
            Description = "Audience of the tokens, which a new issuer needs; repeat it for more. The first is the client ID of qs login", HelpName = "TEXT",
        };
        var regions = Text("--regions", "REGIONS", "Regions whose nodes accept the tokens, such as 'eu-*,hub'. A new issuer has '*'");
        var keys = KeysOption();
        var authorities = Text("--ca", "FILE", "The authorities of its server's certificate, or none for those of the system");
        var claim = Text("--name-claim", "CLAIM", "Claim that names the user in the audit. A new issuer has sub");
        var login = new LoginOptions();
        var noDevice = new Option<bool>("--no-device-flow") { Description = "Make qs login always use the browser, for an issuer that blocks the device flow; --no-device-flow false ends that" };
        var verb = new Verb(
            "add", Needs.ChangeAccess.WithOtherServers, "Adds an issuer, or changes the options that are given. Its tokens need a trust rule",
            "qs access issuer add github https://token.actions.githubusercontent.com --audience quicksilver")
        {
            name, url, audiences, regions, keys, authorities, claim, login.Redirect, login.Scopes, login.Secret, noDevice,
        };
        return add(verb, async (parsed, run) =>
        {
            var (issuerName, address) = (AccessCommands.Check(parsed.GetRequiredValue(name)), CheckUrl(parsed.GetRequiredValue(url)));
            var keysUrl = parsed.Choose(keys, null, CheckUrl);
            var trusted = parsed.Choose(authorities, null, ReadAuthorities) ?? [];
            var created = new Issuer(address, []) { Id = RandomNumberGenerator.GetHexString(16, lowercase: true) };
            (Issuer Issuer, LoginSettings Login) Plan(TrustPolicy trust)
            {
                var (old, settings) = (trust.Issuers.GetValueOrDefault(issuerName, created), trust.Logins.GetValueOrDefault(issuerName, LoginSettings.None));
                ThrowIfMoved(issuerName, old, created with { KeysUrl = keysUrl });
                var issuer = old with
                {
                    Audiences = parsed.GetValue(audiences) is [_, ..] given ? [.. given.Distinct()] : old.Audiences,
                    Regions = parsed.GetValue(regions) switch { null => old.Regions, "*" => [], var list => list.Split(',', StringSplitOptions.TrimEntries) },
                    KeysUrl = parsed.IsGiven(keys) ? keysUrl : old.KeysUrl,
                    Authorities = parsed.IsGiven(authorities) ? trusted : old.Authorities,
                    NameClaim = parsed.GetValue(claim) ?? old.NameClaim,
                };
                return issuer.Audiences.Count == 0
                    ? throw new ArgumentException($"Option '--audience' is required, because the issuer '{issuerName}' is new.")
                    : (issuer, login.Override(settings with { NoDeviceFlow = parsed.Choose(noDevice, settings.NoDeviceFlow) }, parsed));
            }

            await CheckAsync(run, Plan((await TrustRows.ReadAsync(run)).Policy.Trust).Issuer);
            var result = await TrustRows.ChangeAsync(run, policy =>
            {
                var (issuer, settings) = Plan(policy.Trust);
                return [new(AccessRows.IssuerPrefix + issuerName, issuer.ToString()), new(LoginSettings.Prefix + issuerName, settings.ToRow())];
            });
            return run.Report(result!.Value, $"set issuer {issuerName}");
        });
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

    private static void ThrowIfMoved(string name, Issuer old, Issuer wanted)
    {
        if (old.Url != wanted.Url)
        {
            var keys = wanted.KeysUrl is null ? "" : $" --keys-url {Shell.Word(wanted.KeysUrl)}";
            throw new FormatException(
                $"'{name}' is the issuer {old.Url}. For a second issuer, choose another name. "
                + $"To replace this one and keep its rules, run: qs access issuer set-url {name} {Shell.Word(wanted.Url)}{keys}");
        }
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
        var authorities = Text("--ca", "FILE", "The authorities of its server's certificate, or none for those of the system. Default: as before");
        var verb = new Verb(
            "set-url", Needs.ChangeAccess.WithOtherServers,
            "Changes the URL of an issuer, and keeps its trust rules. Tokens with the old URL are refused",
            "qs access issuer set-url github https://token.actions.githubusercontent.com") { argument, url, keys, authorities };
        return add(verb, async (parsed, run) =>
        {
            var (name, address) = (AccessCommands.Check(parsed.GetRequiredValue(argument)), CheckUrl(parsed.GetRequiredValue(url)));
            var keysUrl = parsed.Choose(keys, null, CheckUrl);
            var trusted = parsed.Choose(authorities, null, ReadAuthorities) ?? [];

            // The old URL of the keys does not stay: the old issuer could then sign for the new one.
            Issuer Moved(Issuer old) => old with
            {
                Url = address, KeysUrl = parsed.IsGiven(keys) || old.Url != address ? keysUrl : old.KeysUrl,
                Authorities = parsed.IsGiven(authorities) ? trusted : old.Authorities,
            };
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
