using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: a node accepts exactly the tokens that a rule names, and no issuer or caller can stall it. Method: the reader with an issuer
/// over HTTPS, on fake time.
/// </summary>
public sealed class OutsideTokenReaderTests : IAsyncLifetime
{
    private readonly TestIssuer _issuer = new();
    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly LogLines _log = new();
    private IssuerKeyRing _ring = null!;
    private OutsideTokenReader _reader = null!;
    private AccessPolicy _policy = AccessPolicy.Empty;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        await _issuer.StartAsync();
        _ring = new(_directory.Path, "eu", () => _policy, null, _time, new LoggerFactory([_log]));
        _reader = new(_ring, _time);
        Put("issuer/idp", _issuer.Row);
        Put("principal/web", "");
        Put("trust/web", "idp sub=web\nidp roles=Editor /kubernetes.io/namespace=shop verified=true\n");
    }

    public async ValueTask DisposeAsync()
    {
        await _ring.DisposeAsync();
        await _issuer.DisposeAsync();
        _directory.Dispose();
    }

    private void Put(string key, string row) => _policy = _policy.WithPut(Encoding.ASCII.GetBytes(key), Encoding.ASCII.GetBytes(row));

    private async Task<string> AskAsync(string token, string? principal = null, bool isTls = true)
    {
        try
        {
            return (await _reader.AuthenticateAsync(token, principal, _policy, isTls))?.Writer ?? "not of an issuer";
        }
        catch (QuicksilverException e)
        {
            return $"{e.Code}: {e.Message}";
        }
    }

    [Theory]
    [InlineData("web", "'name':'ada'", "RS256", "web/ada")]
    [InlineData("web", "'aud':['other','quicksilver']", "PS256", "web/web")]
    [InlineData("web", "'name':'Zo\u00eb <b>\\n'", "ES256", "web/Zo%C3%AB%20<b>%0A")]
    [InlineData("x", "'roles':['A','Editor'],'kubernetes.io':{'namespace':'shop'},'verified':true", "ES256", "web/x")]
    [InlineData("x", "'roles':['Editor'],'kubernetes.io':{'namespace':'shop2'},'verified':true", "ES256", "no trust rule")]
    [InlineData("Web", "", "ES256", "its claim 'sub' is 'Web'")]
    [InlineData("x", "'_claim_names':{'groups':'src1'}", "ES256", "Use app roles")]
    [InlineData("web", "", "none", "its algorithm is not")]
    [InlineData("web", "", "HS256", "its algorithm is not")]
    [InlineData("web", "'exp':null", "ES256", "no claim 'exp'")]
    [InlineData("web", "'exp':1", "ES256", "has expired")]
    [InlineData("web", "'exp':9999999999", "ES256", "more than 25 hours")]
    [InlineData("web", "'nbf':99999999999", "ES256", "not valid yet")]
    [InlineData("web", "'aud':'other'", "ES256", "'aud' is 'other'")]
    [InlineData("web", "'aud':null", "ES256", "'aud' is missing")]
    public async Task Token_is_judged_by_its_claims(string subject, string claims, string algorithm, string expected)
    {
        var answer = await AskAsync(_issuer.Sign(subject, claims, algorithm));
        Assert.Matches(expected.StartsWith("web/", StringComparison.Ordinal) ? "^web/" : "^CredentialsNeeded: ", answer);
        Assert.Contains(expected, answer, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "", "CredentialsNeeded")]
    [InlineData(",'alg':'RS256'", "", "not of an issuer")]
    [InlineData("", ",'sub':'admin'", "not of an issuer")]
    [InlineData("", ",'kubernetes.io':{'namespace':'a','namespace':'b'}", "not of an issuer")]
    public async Task Token_with_a_name_twice_is_not_read(string header, string claims, string expected)
    {
        static string Part(string json) => System.Buffers.Text.Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json.Replace('\'', '"')));
        var token = $"{Part($"{{'alg':'none'{header}}}")}.{Part($"{{'iss':'{_issuer.Url}','sub':'web'{claims}}}")}.AA";
        Assert.StartsWith(expected, await AskAsync(token), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Remembered_token_follows_the_rules_the_clock_and_the_keys()
    {
        var token = _issuer.Sign("web", seconds: 7_200);
        Assert.Equal("web/web", await AskAsync(token));
        Assert.Contains("TLS only", await AskAsync(token, isTls: false), StringComparison.Ordinal);
        Assert.Contains("not signed", await AskAsync(token[..^4]), StringComparison.Ordinal);
        var forged = $"{token.Split('.')[0]}.{_issuer.Sign("web", "'name':'x'").Split('.')[1]}.{token.Split('.')[2]}";
        Assert.Contains("not signed", await AskAsync(forged), StringComparison.Ordinal);

        Put("trust/other", "idp sub=web\n");
        Assert.Equal("web/web", await AskAsync(token));
        Put("principal/other", "");
        Assert.Equal("other+web", PrincipalSet.Shown((await _reader.AuthenticateAsync(token, null, _policy, isTls: true))!.Principal));
        Assert.Contains("stands for other, web", await AskAsync(token, "admin"), StringComparison.Ordinal);
        Assert.Equal("other/web", await AskAsync(token, "other"));
        Put("issuer/idp", _issuer.Row + "region us*\n");
        Assert.Equal("not of an issuer", await AskAsync(token, "other"));
        Put("issuer/idp", _issuer.Row);
        Assert.Equal("other/web", await AskAsync(token, "other"));

        // The hourly refresh finds that its key is retired.
        _issuer.Rotate();
        _ring.Start(new());
        _time.Advance(IssuerKeys.RefreshPeriod);
        await Eventually.TrueAsync(async () => (await AskAsync(token, "other")).Contains("not signed"), "the end of the old key", Stop);
        token = _issuer.Sign("web", seconds: 7_200);
        Assert.Equal("other/web", await AskAsync(token, "other"));
        _time.Advance(TimeSpan.FromMinutes(70));
        Assert.Contains("has expired", await AskAsync(token, "other"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"keys":[]}""", "not signed")]
    [InlineData("""{"error":"busy"}""", "web/web")]
    public async Task Only_an_empty_key_set_ends_the_keys_also_after_a_restart(string published, string expected)
    {
        var token = _issuer.Sign("web");
        Assert.Equal("web/web", await AskAsync(token));
        _issuer.Fault = context => context.Request.Path == "/keys" ? context.Response.WriteAsync(published) : null;
        await AskAsync(_issuer.Sign("web", keyId: "unknown"));
        Assert.Contains(expected, await AskAsync(token), StringComparison.Ordinal);

        await _issuer.StopAsync();
        await _ring.DisposeAsync();
        _ring = new(_directory.Path, "eu", () => _policy, null, _time, new LoggerFactory([_log]));
        _reader = new(_ring, _time);
        Assert.Contains(expected, await AskAsync(token), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Issuer_that_is_added_again_does_not_get_the_old_keys()
    {
        var leaked = _issuer.Sign("web");
        Assert.Equal("web/web", await AskAsync(leaked));
        _issuer.Rotate();
        Put("issuer/idp", _issuer.Row + "id second\n");
        Assert.Contains("not signed", await AskAsync(leaked), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Ten_thousand_unknown_keys_cause_one_fetch_and_a_new_key_is_found_after_it()
    {
        Assert.Equal("web/web", await AskAsync(_issuer.Sign("web")));
        var rest = _issuer.Sign("web").Split('.', 2)[1];
        static string HeaderOf(int i) =>
            System.Buffers.Text.Base64Url.EncodeToString(Encoding.ASCII.GetBytes($$"""{"alg":"ES256","kid":"{{i}}"}"""));
        var answers = await Task.WhenAll(Enumerable.Range(0, 10_000).Select(i => AskAsync($"{HeaderOf(i)}.{rest}")));
        Assert.Contains("not signed", Assert.Single(answers.Distinct()), StringComparison.Ordinal);
        Assert.Equal(2, _issuer.Fetches);

        _issuer.Rotate();
        _time.Advance(IssuerKeys.RetryPeriod);
        Assert.Equal("web/web", await AskAsync(_issuer.Sign("web")));

        _issuer.Rotate(keepsId: true);
        _time.Advance(IssuerKeys.RetryPeriod);
        Assert.Equal("web/web", await AskAsync(_issuer.Sign("web")));
    }

    [Theory]
    [InlineData("huge", "1048576")]
    [InlineData("redirect", "redirects")]
    [InlineData("<html>", "not a discovery document")]
    [InlineData("""{"issuer":"https://other","jwks_uri":"URL/keys"}""", "names the issuer")]
    [InlineData("""{"issuer":"URL","jwks_uri":"http://127.0.0.1:1/keys"}""", "not a URL with https")]
    [InlineData("""{"issuer":"URL","jwks_uri":"URL/keys","keys":[{"kty":"oct","k":"AA"},7]}""", "no key set")]
    public async Task Issuer_that_answers_wrongly_is_unavailable_until_it_recovers(string answer, string logged)
    {
        _issuer.Fault = async context =>
        {
            context.Response.Headers.Location = $"{_issuer.Url}/keys";
            context.Response.StatusCode = answer == "redirect" ? StatusCodes.Status302Found : StatusCodes.Status200OK;
            do
            {
                await context.Response.WriteAsync(answer.Replace("URL", _issuer.Url).PadRight(10_000), context.RequestAborted);
            }
            while (answer == "huge");
        };
        Assert.StartsWith("Unavailable", await AskAsync(_issuer.Sign("web")), StringComparison.Ordinal);
        Assert.Contains(logged, Assert.Single(_log.Lines), StringComparison.Ordinal);

        _issuer.Fault = null;
        _time.Advance(IssuerKeys.RetryPeriod);
        Assert.Equal("web/web", await AskAsync(_issuer.Sign("web")));
    }

    [Fact]
    public async Task Silent_issuer_delays_only_tokens_of_an_unknown_key_and_only_briefly()
    {
        Assert.Equal("web/web", await AskAsync(_issuer.Sign("web")));
        _issuer.Fault = context => new TaskCompletionSource().Task.WaitAsync(context.RequestAborted);
        var waiting = AskAsync(_issuer.Sign("web", keyId: "new"));
        Assert.Equal("web/ada", await AskAsync(_issuer.Sign("web", "'name':'ada'")));
        Assert.False(waiting.IsCompleted);
        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.StartsWith("Unavailable", await waiting, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("trust/web", "idp a=1\nidp b=2\n", "idp a=1 c=3\nidp d=4\n", "idp a=1 c=3\n")]
    [InlineData("trust/web", "idp a=1\n", "other a=1\n", null)]
    [InlineData("issuer/i", "url https://a\naudience x\naudience y\n", "url https://a\naudience y\naudience z\nregion eu\n",
        "url https://a\naudience y\nregion eu\n")]
    [InlineData("issuer/i", "url https://a\naudience x\nregion e*\n", "url https://a\naudience x\nregion us\n", null)]
    [InlineData("issuer/i", "url https://a\naudience x\nkeys https://b\n", "url https://a\naudience x\n", null)]
    [InlineData("issuer/i", "url https://a\naudience x\n", "url https://a\naudience x\nca AA==\n", null)]
    public void Restore_keeps_only_the_trust_that_both_revisions_have(string key, string restored, string latest, string? kept) =>
        Assert.Equal([new(key, kept)], KeptRevocations.Between(
            new Dictionary<string, string> { [key] = restored }, new Dictionary<string, string> { [key] = latest }));
}
