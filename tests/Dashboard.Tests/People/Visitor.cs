using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>The cookies of one browser, behind a load balancer: all dashboards get the same host name.</summary>
internal sealed class Visitor(TestIssuer issuer)
{
    private static readonly Uri s_site = new("http://localhost:8090");

    public CookieContainer Cookies { get; } = new();

    /// <summary>Of the largest response so far.</summary>
    public int HeaderBytes { get; private set; }

    public Visitor Copy()
    {
        var copy = new Visitor(issuer);
        copy.Cookies.SetCookies(s_site, Cookies.GetCookieHeader(s_site).Replace(';', ','));
        return copy;
    }

    public async Task<(int Status, string Body)> SignInAsync(DashboardServer start, DashboardServer? finish = null)
    {
        var left = await SendAsync(start, "GET /signin/start");
        Assert.True(left.Status == 302, left.Body);
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(issuer.AuthorityFile);
        using var http = new HttpClient(
            new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false, SslOptions = { CertificateChainPolicy = policy } });
        using var back = await http.GetAsync(new Uri(left.Body), TestContext.Current.CancellationToken);
        return await SendAsync(finish ?? start, $"GET {back.Headers.Location!.PathAndQuery}");
    }

    /// <summary>The principals that the person has there, or the status of the refusal.</summary>
    public async Task<string> WhoAsync(DashboardServer at) => await SendAsync(at, "GET /api/me") switch
    {
        (200, var body) => string.Join(' ', JsonElement.Parse(body).GetProperty("principals").EnumerateArray()),
        var (status, _) => $"{status}",
    };

    /// <summary>The body of an answer without one is its location, or why it is pending.</summary>
    /// <param name="line">METHOD TARGET [BODY]</param>
    public async Task<(int Status, string Body)> SendAsync(DashboardServer to, string line)
    {
        var (words, stop) = (line.Split(' ', 3), TestContext.Current.CancellationToken);
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false, UseCookies = false });
        using var request = new HttpRequestMessage(new(words[0]), new Uri(to.Address, words[1]));
        (request.Headers.Host, request.Content) = (s_site.Authority, words is [_, _, var body] ? new StringContent(body) : null);
        request.Headers.Add("X-Quicksilver-Dashboard", "1");
        request.Headers.TryAddWithoutValidation("Cookie", Cookies.GetCookieHeader(s_site));
        using var answer = await http.SendAsync(request, stop);
        IEnumerable<string> Header(string name) => answer.Headers.TryGetValues(name, out var values) ? values : [];
        Header("Set-Cookie").ToList().ForEach(cookie => Cookies.SetCookies(s_site, cookie));
        HeaderBytes = Math.Max(HeaderBytes, $"{answer.Headers}".Length);
        var text = await answer.Content.ReadAsStringAsync(stop);
        return ((int)answer.StatusCode, text + answer.Headers.Location?.OriginalString + string.Concat(Header("Quicksilver-Pending")));
    }
}
