using System.CommandLine;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Trust;

/// <summary><c>qs access explain</c>: checks a token as a node does, by the hub's rules. The token is not sent.</summary>
internal sealed class ExplainCommand(string token, TokenClaims claims, AccessPolicy policy, CancellationToken cancellation)
{
    private readonly List<string> _lines = [];
    private readonly SortedSet<string> _principals = new(StringComparer.Ordinal);

    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var file = new Argument<string>("file") { Description = "File with the token of an outside issuer" };
        var region = new Option<string?>("--region") { Description = "Region of the node that gets the token. Default: any", HelpName = "REGION" };
        var verb = new Verb(
            "explain", Needs.ReadAccess.WithOtherServers, "Shows whom a token stands for, or which claim or rule fails",
            "qs access explain token")
        {
            file, region,
        };
        return add(verb, async (parsed, run) =>
        {
            var path = parsed.GetRequiredValue(file);
            var token = path.StartsWith("eyJ", StringComparison.Ordinal) && !File.Exists(path)
                ? throw new FormatException("Name a file with the token: others can read a command line.")
                : TextFile.Parse(path, isStrict: false, text => text.Trim());
            var claims = Jwt.ClaimsOf(token) ?? throw new FormatException(
                $"'{path}' does not have a JSON Web Token of at most {RenewedToken.MaxLength} characters, and nothing else. "
                + "Opaque tokens are not accepted: ask the issuer for an ID token, or for an access token for your own audience.");
            var explanation = new ExplainCommand(token, claims, (await TrustRows.ReadAsync(run)).Policy, run.Cancellation);
            await explanation.ExplainAsync(parsed.GetValue(region));
            return explanation.Print(run);
        });
    }

    private async Task ExplainAsync(string? region)
    {
        _lines.Add($"token of {claims.Describe("iss")}, for {claims.Describe("aud")}; its claim 'sub' is {claims.Describe("sub")}");
        var issuers = policy.Trust.Issuers.Where(named => named.Value.Url == claims.Issuer).ToList();
        if (issuers.Count == 0)
        {
            var known = string.Concat(policy.Trust.Issuers.Select(named => $" {named.Key} is {RowWords.Escape(named.Value.Url)}."));
            _lines.Add($"no issuer has exactly this URL.{known}{claims.AdviceOnIssuer}");
        }

        foreach (var (name, issuer) in issuers)
        {
            var problem = ProblemOf(issuer, region) ?? await CheckSignatureAsync(name, issuer);
            var regions = issuer.Regions.Count == 0 ? "all regions" : string.Join(", ", issuer.Regions);
            _lines.Add($"issuer {name} ({regions}): {problem ?? "accepts it"}");
            ExplainRules(name);
            _principals.UnionWith(problem is null ? policy.Match(name, claims).Select(match => match.Principal) : []);
        }
    }

    private string? ProblemOf(Issuer issuer, string? region)
    {
        if (region is not null && !issuer.IsFor(region))
        {
            return $"it is not an issuer of region '{region}'";
        }

        return TokenClaims.Algorithms.Contains(claims.Algorithm)
            ? claims.ProblemWith(issuer, TimeProvider.System.GetUtcNow())
            : "the algorithm of the token is not RS256, PS256 or ES256";
    }

    private async Task<string?> CheckSignatureAsync(string name, Issuer issuer)
    {
        try
        {
            var keys = await new IssuerClient(issuer).FetchKeysAsync(cancellation);
            return await keys.HaveSignedAsync(token, claims.KeyId) ? null : "none of its keys has signed the token";
        }
        catch (IssuerException e)
        {
            _lines.Add($"issuer {name}: the signature is not checked, because qs cannot get the keys from here: {e.Message}");
            return null;
        }
    }

    private void ExplainRules(string issuer)
    {
        var rules = policy.Trust.Rules.SelectMany(of => of.Value.Where(rule => rule.Issuer == issuer), (of, rule) => (of.Key, rule))
            .ToList();
        _lines.AddRange(rules.Count == 0 ? ["  it has no trust rule. Add one with qs access trust"] : []);
        foreach (var (principal, rule) in rules)
        {
            var outcome = claims.FirstMissing(rule) is var (name, value)
                ? $"needs {RowWords.Escape($"{name}={value}")}, but that claim is {claims.Describe(name)}"
                : policy.FindRule(principal) is null ? "matches, but the principal does not exist" : "matches";
            _lines.Add($"  rule of {principal}: {outcome}");
        }
    }

    private int Print(Invocation run)
    {
        _lines.Add(_principals.Count switch
        {
            0 => $"The token is refused.{claims.AdviceOnRules}",
            1 => $"The token stands for {_principals.Min}.",
            _ => $"The token stands for {string.Join(", ", _principals)}, and has the rights of all of them.",
        });
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                foreach (var (field, texts) in new[] { ("principals", _principals.ToList()), ("explanation", _lines) })
                {
                    json.WriteStartArray(field);
                    texts.ForEach(json.WriteStringValue);
                    json.WriteEndArray();
                }
            });
        }
        else
        {
            _lines.ForEach(run.WriteLine);
        }

        return _principals.Count > 0 ? ExitCodes.Ok : ExitCodes.ConditionFailed;
    }
}
