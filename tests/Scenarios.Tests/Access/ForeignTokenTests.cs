using System.Security.Cryptography.X509Certificates;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a node reads the keys and the unusual tokens of another project's issuer. Method: oauth2-mock-server from npm.</summary>
public sealed class ForeignTokenTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Tokens_of_another_issuer_are_accepted_or_rejected_with_their_reason()
    {
        using var certificate = TestIssuer.NewCertificate();
        var (port, pem) = (Ports.Free(), cluster.Save(certificate.ExportCertificatePem()));
        var key = cluster.Save(certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        var script = Repository.PathOf("tests", "Scenarios.Tests", "Access", "issuer.mjs");
        await using var issuer = await NpmPackage.ServeAsync("oauth2-mock-server", "9.4.0", script, [$"{port}", pem, key], Stop);
        await cluster.QsAsync($"access issuer add mock https://localhost:{port} --audience quicksilver --ca {pem}");
        await cluster.QsAsync("access trust editors --issuer mock --claim roles=Editor");

        var cases = issuer.Output.Split('\n').Select(line => line.Split(' ')).Where(words => words.Length == 3).ToList();
        Assert.Equal(10, cases.Count);
        foreach (var words in cases)
        {
            var (status, body) = await cluster.GetAsync(words[2]);
            Assert.True($"{status}" == words[0] && body.Contains(words[1], StringComparison.Ordinal), $"{words[1]}: {status} {body}");
        }
    }
}
