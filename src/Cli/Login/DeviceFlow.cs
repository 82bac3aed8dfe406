using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Duende.IdentityModel.Client;

namespace Quicksilver.Cli.Login;

/// <summary>The person confirms a code in a browser on any machine (RFC 8628).</summary>
internal static class DeviceFlow
{
    /// <summary>What <c>slow_down</c> adds. Source: RFC 8628, 3.5.</summary>
    private const int StepSeconds = 5;

    /// <summary>Polls in a row that the issuer may leave unanswered.</summary>
    private const int MaxFailures = 3;

    /// <param name="hasOtherFlow">If so, the result is null if the issuer gives this client no code.</param>
    public static async Task<TokenResponse?> TryAsync(IssuerCalls issuer, string scope, bool hasOtherFlow, Invocation run)
    {
        var endpoint = issuer.Document.DeviceAuthorizationEndpoint
            ?? throw new LoginException("The issuer does not offer the device flow. Use --browser.");

        // A client of Keycloak that requires PKCE does so in this flow too. Other providers ignore the parameters.
        var verifier = Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(32));
        using var start = issuer.To(endpoint, new DeviceAuthorizationRequest { Scope = scope });
        start.Parameters.Add("code_challenge", Base64Url.EncodeToString(SHA256.HashData(Encoding.ASCII.GetBytes(verifier))));
        start.Parameters.Add("code_challenge_method", "S256");
        var code = await IssuerCalls.AskAsync(issuer.Http.RequestDeviceAuthorizationAsync(start, run.Cancellation), run.Cancellation);
        if (hasOtherFlow && IssuerCalls.ErrorOf(code) is "invalid_request" or "unauthorized_client" or "unsupported_grant_type")
        {
            return null;
        }

        if (code.IsError || code.DeviceCode is not [_, ..])
        {
            throw issuer.Failure(code);
        }

        // The last name is that of Google.
        var address = IssuerCalls.HttpsUrl(code.VerificationUriComplete ?? code.VerificationUri ?? code.TryGet("verification_url")).AbsoluteUri;
        await run.Errors.WriteLineAsync($"Open this address, and confirm the code {LoginException.Shown(code.UserCode)}:");
        await run.Errors.WriteLineAsync($"{address}");
        var end = TimeProvider.System.GetUtcNow().AddSeconds(code.ExpiresIn ?? 600);
        var (seconds, failures) = (Math.Clamp(code.Interval, 1, 60), 0);
        do
        {
            await Task.Delay(TimeSpan.FromSeconds(seconds), TimeProvider.System, run.Cancellation);
            using var poll = issuer.To(issuer.Document.TokenEndpoint, new DeviceTokenRequest { DeviceCode = code.DeviceCode });
            poll.Parameters.Add("code_verifier", verifier);
            var answer = await IssuerCalls.AskAsync(issuer.Http.RequestDeviceTokenAsync(poll, run.Cancellation), run.Cancellation);
            if (!answer.IsError)
            {
                return answer;
            }

            (seconds, failures) = IssuerCalls.ErrorOf(answer) switch
            {
                "authorization_pending" => (seconds, 0),
                "slow_down" => (seconds + StepSeconds, 0),
                null when failures < MaxFailures => (seconds + StepSeconds, failures + 1),

                // An issuer may have forgotten a code that has expired.
                _ when TimeProvider.System.GetUtcNow() >= end => (seconds, failures),
                _ => throw issuer.Failure(answer),
            };
        }
        while (TimeProvider.System.GetUtcNow() < end);

        throw issuer.Refusal("expired_token", null);
    }
}
