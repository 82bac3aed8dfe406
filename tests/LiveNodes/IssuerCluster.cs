using System.Net;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;

namespace Quicksilver.Testing;

/// <summary>A secured hub and the region eu in this process, with a <see cref="TestIssuer"/> named <c>idp</c>.</summary>
public sealed class IssuerCluster : IAsyncLifetime
{
    private readonly TempDirectory _directory = new();

    public LiveCluster Live { get; private set; } = null!;

    /// <summary>How many members the hub has.</summary>
    public int Members { get; init; } = 1;

    /// <summary>Of all nodes.</summary>
    public LogLines Log { get; } = new();

    public string Certificate => PathOf("ca/admin.pem");

    public string Authorities => PathOf("ca/ca.pem");

    public TestIssuer Issuer { get; } = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public string PathOf(string file) => _directory.Sub(file);

    public async ValueTask InitializeAsync()
    {
        var authority = CertificateAuthority.Create(PathOf("ca"), "prod", TimeProvider.System);
        authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
        Live = LiveCluster.Create(Members, proxied: false, Secure, Log);
        await Task.WhenAll([Issuer.StartAsync(), .. Live.Hubs.Append("eu").Select(node => Task.Run(() => Live.StartAsync(node, Stop)))]);
        await QsAsync($"access issuer add idp {Issuer.Url} --audience {TestIssuer.Audience} --ca {Issuer.AuthorityFile} --name-claim name");

        NodeSettings Secure(NodeSettings settings)
        {
            var name = settings.NodeId.Value;
            authority.IssueNode(name, settings.Region.Value, [IPAddress.Loopback.ToString()], CertificateAuthority.DefaultLife).Dispose();
            return settings with { Certificate = CertificateFiles.Of(PathOf($"ca/{name}.pem")) };
        }
    }

    /// <summary>As <see cref="RunAsync"/>, and waits until the region has caught up.</summary>
    public async Task<string> QsAsync(string line, int code = 0)
    {
        var text = await RunAsync(line, code);
        await Live.LevelAsync("eu", Stop);
        return text;
    }

    /// <summary>Runs qs with the administrator's certificate. Returns the output and the errors.</summary>
    public async Task<string> RunAsync(string line, int code = 0)
    {
        var run = await QsRun.StartAsync(
            [.. line.Split(' '), "--gateway", Live.Gateway(Live.Hubs[0]), "--certificate", Certificate, "--timeout", "60"]);
        Assert.True(run.ExitCode == code, $"qs {line} ended with {run.ExitCode}: {run.Output}{run.Errors}");
        return run.Output + run.Errors;
    }

    public string Save(string token)
    {
        var file = PathOf(Path.GetRandomFileName());
        File.WriteAllText(file, token + "\r\n");
        return file;
    }

    /// <summary>To the region's node.</summary>
    public HttpClient OpenHttp(string token)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(Authorities);
        var handler = new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 };
        handler.SslOptions.CertificateChainPolicy = policy;
        return new(handler)
        {
            BaseAddress = new($"https://127.0.0.1:{Live.HttpPort("eu")}"), DefaultRequestHeaders = { Authorization = new("Bearer", token) },
        };
    }

    public async Task<(int Status, string Body)> GetAsync(string token, string target = "/access")
    {
        using var http = OpenHttp(token);
        using var answer = await http.GetAsync(target, Stop);
        return ((int)answer.StatusCode, await answer.Content.ReadAsStringAsync(Stop));
    }

    public async ValueTask DisposeAsync()
    {
        await Live.DisposeAsync();
        await Issuer.DisposeAsync();
        _directory.Dispose();
    }
}
