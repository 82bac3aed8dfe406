using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.WebUtilities;
using Quicksilver.Cli;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: once a provider is set up as the guide says, a person types only the address. Method: an issuer that imitates its documented rules.
/// </summary>
public sealed class ProviderRuleTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    private readonly LoginTerminal _qs = new(cluster);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("Entra ID", "")]
    [InlineData("Google", "")]
    [InlineData("A client without the device flow", "")]
    [InlineData("Google for TVs", "")]
    [InlineData("Okta and Auth0", "")]
    [InlineData("Okta and Auth0", "--browser")]
    [InlineData("Keycloak", "")]
    [InlineData("Keycloak", "--browser")]
    [InlineData("Dex", "")]
    [InlineData("Dex", "--browser")]
    public async Task A_person_signs_in_and_the_sign_in_is_renewed(string provider, string flow)
    {
        var said = await _qs.RunAsync($"{await ImitateAsync(provider)} {flow}".Trim(), person: (address, _) => BrowseAsync(address));

        Assert.Equal(flow == "" && !ImitatedProvider.All[provider].BlocksDeviceFlow, said.Contains("confirm the code", StringComparison.Ordinal));
        await _qs.ExpireAsync();
        Assert.StartsWith("product", await _qs.RunAsync("access whoami"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Over_SSH_the_person_pastes_the_address_at_which_the_browser_ends()
    {
        var keys = new Pipe();
        var terminal = new LoginTerminal(cluster) { Keyboard = keys.Reader.AsStream() };
        var said = await terminal.RunAsync(await ImitateAsync("Entra ID"), person: async (address, _) =>
            await keys.Writer.WriteAsync(Encoding.UTF8.GetBytes($"yes\n {EndOf(address, nonce: null)}\r\n"), Stop));

        Assert.Matches("(?s)signed in.*Paste its address.*That is not the address", said);
    }

    [Fact]
    public async Task A_token_with_the_nonce_of_another_sign_in_is_refused() => Assert.Contains(
        "another sign-in",
        await _qs.RunAsync($"{await ImitateAsync("Dex")} --browser", ExitCodes.Error, (address, _) => BrowseAsync(EndOf(address, "other"))),
        StringComparison.Ordinal);

    [Fact]
    public async Task The_settings_are_listed_and_go_with_their_issuer()
    {
        await ImitateAsync("Entra ID");
        Assert.Contains("login/idp\n  redirect http://localhost/callback\n  device no", await cluster.RunAsync("access list"), StringComparison.Ordinal);
        await cluster.RunAsync($"access issuer add idp {cluster.Issuer.Url} --audience a --redirect-uri https://example.com/", ExitCodes.Usage);
        await cluster.RunAsync("access issuer remove idp");
        Assert.DoesNotContain("login/", await cluster.RunAsync("access list"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_valid_token_works_while_the_issuer_hangs_and_an_expired_one_names_the_issuer()
    {
        await _qs.RunAsync(await ImitateAsync("Dex"));
        cluster.Issuer.Fault = context => Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, context.RequestAborted);

        await _qs.EditAsync(saved => saved with { Tokens = saved.Tokens with { RenewAt = default } });
        await _qs.RunAsync("access whoami");

        await _qs.ExpireAsync();
        Assert.Contains($"issuer {cluster.Issuer.Url} (no answer", await _qs.RunAsync("access whoami", ExitCodes.Unavailable), StringComparison.Ordinal);
    }

    /// <summary>Returns the command that a person types.</summary>
    private async Task<string> ImitateAsync(string name)
    {
        var (provider, issuer) = (ImitatedProvider.All[name], cluster.Issuer);
        issuer.Fault = context => context.Request.Path == "/keys" ? null : provider.AnswerAsync(context, issuer);
        var add = $"access issuer add idp {issuer.Url} --audience {TestIssuer.Audience} --ca {issuer.AuthorityFile}";
        await cluster.RunAsync($"{add} --name-claim sub --redirect-uri none --scope none --public-secret none --no-device-flow false");
        await cluster.RunAsync($"{add} {provider.Options}".Trim());
        await cluster.QsAsync("access trust product --issuer idp --claim sub=ada");
        return $"login 127.0.0.1:{cluster.Live.HttpPort("eu")} --authorities {cluster.Authorities}";
    }

    private static Uri EndOf(Uri address, string? nonce)
    {
        var query = QueryHelpers.ParseQuery(address.Query);
        return new($"{query["redirect_uri"]}?code={query["code_challenge"]}.{nonce ?? query["nonce"]}&state={query["state"]}");
    }

    private async Task BrowseAsync(Uri address) => Assert.DoesNotContain(
        "error", await OpenIdProvider.SignInAsync(address, cluster.Issuer.AuthorityFile, "", Stop), StringComparison.Ordinal);
}
