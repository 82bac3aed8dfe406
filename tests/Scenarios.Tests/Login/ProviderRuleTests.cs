using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;
using Quicksilver.Cli;
using Quicksilver.Cli.Login;
using Quicksilver.Cli.Streams;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: <c>qs login</c> works at providers that demand what the standard makes optional. Method: an issuer that imitates one rule of each.
/// </summary>
public sealed class ProviderRuleTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    private readonly string _file = cluster.PathOf($"{Path.GetRandomFileName()}/login.json");
    private volatile string? _challenge;
    private volatile string? _nonce;
    private volatile bool _isSilent;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_device_flow_sends_a_proof_key_and_takes_the_address_under_its_older_name()
    {
        var (code, said) = await LoginAsync("--device");

        Assert.True(code == 0, said);
        Assert.Contains($"{cluster.Issuer.Url}/confirm", said, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, ExitCodes.Ok, "signed in")]
    [InlineData(false, ExitCodes.Error, "another sign-in")]
    public async Task The_browser_flow_sends_a_nonce_and_takes_only_a_token_with_it(bool returnsNonce, int expected, string text)
    {
        var (code, said) = await LoginAsync("--browser", async address =>
        {
            var query = QueryHelpers.ParseQuery(address.Query);
            (_challenge, _nonce) = (query["code_challenge"], returnsNonce ? query["nonce"].Single() : "other");
            using var browser = new HttpClient();
            await browser.GetStringAsync($"{query["redirect_uri"]}?code=code&state={query["state"]}", Stop);
        });

        Assert.True(code == expected && said.Contains(text, StringComparison.Ordinal), said);
    }

    [Fact]
    public async Task A_valid_token_works_while_the_issuer_hangs_and_an_expired_one_names_the_issuer()
    {
        await LoginAsync("--device");
        _isSilent = true;
        var file = new LoginFile(_file);
        Task EditAsync(Func<LoginTokens, LoginTokens> edit) =>
            file.ChangeAsync(() => Task.FromResult<SavedLogin?>(file.Read()! with { Tokens = edit(file.Read()!.Tokens) }), Stop);

        await EditAsync(tokens => tokens with { RenewAt = default });
        Assert.Equal(ExitCodes.Ok, (await QsAsync("access whoami")).Code);

        await EditAsync(tokens => tokens with { Expires = default });
        var (code, said) = await QsAsync("access whoami");
        Assert.True(code == ExitCodes.Unavailable && said.Contains($"issuer {cluster.Issuer.Url} (no answer", StringComparison.Ordinal), said);
    }

    private async Task AnswerAsync(HttpContext context)
    {
        var url = cluster.Issuer.Url;
        await Task.Delay(_isSilent ? Timeout.InfiniteTimeSpan : TimeSpan.Zero, TimeProvider.System, context.RequestAborted);
        var form = context.Request.HasFormContentType ? await context.Request.ReadFormAsync() : null;
        _challenge = context.Request.Path == "/device" ? form!["code_challenge"] : _challenge;

        // Keycloak demands PKCE in the device flow too: https://github.com/keycloak/keycloak/issues/9710
        var proof = Base64Url.EncodeToString(SHA256.HashData(Encoding.ASCII.GetBytes($"{form?["code_verifier"]}")));
        if (context.Request.Path == "/token" && proof != _challenge)
        {
            context.Response.StatusCode = StatusCodes.Status400BadRequest;
            await context.Response.WriteAsJsonAsync(new { error = "invalid_grant" });
            return;
        }

        // Google names the address verification_url: https://github.com/cli/oauth/pull/24
        await context.Response.WriteAsJsonAsync(new
        {
            issuer = url, jwks_uri = $"{url}/keys", token_endpoint = $"{url}/token", device_authorization_endpoint = $"{url}/device",
            authorization_endpoint = $"{url}/authorize", device_code = "code", user_code = "ABCD", verification_url = $"{url}/confirm", interval = 1,
            access_token = "opaque", refresh_token = "again", id_token = cluster.Issuer.Sign("ada", $"'iat':1,'nonce':'{_nonce}'"),
        });
    }

    private async Task<(int Code, string Said)> LoginAsync(string flow, Func<Uri, Task>? person = null)
    {
        cluster.Issuer.Fault = context => context.Request.Path == "/keys" ? null : AnswerAsync(context);
        await cluster.QsAsync("access trust product --issuer idp --claim sub=ada");
        return await QsAsync($"login 127.0.0.1:{cluster.Live.HttpPort("eu")} --authorities {cluster.Authorities} {flow}", person);
    }

    private async Task<(int Code, string Said)> QsAsync(string line, Func<Uri, Task>? person = null)
    {
        using var output = new MemoryStream();
        await using var errors = new LoginTerminal.Screen();
        var running = QsCommand.RunAsync($"{line} --timeout 60".Split(' '), new Surroundings(output, errors) { LoginPath = _file, Interrupted = Stop });
        if (person is not null && await Task.WhenAny(running, errors.Address.Task) != running)
        {
            await person(await errors.Address.Task);
        }

        return (await running, Encoding.UTF8.GetString(output.ToArray()) + errors);
    }
}
