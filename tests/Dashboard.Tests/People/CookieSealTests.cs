using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: only an application of the cluster vouches for a sign-in. Method: seals of dashboards with other options.</summary>
public sealed class CookieSealTests
{
    [Fact]
    public async Task Seal_of_a_node_another_authority_another_client_or_the_client_secret_alone_is_refused()
    {
        using var directory = new TempDirectory();
        foreach (var name in new[] { "own", "foreign" })
        {
            var authority = CertificateAuthority.Create(directory.Sub(name), "prod", TimeProvider.System);
            authority.IssueApplication("board", CertificateAuthority.DefaultLife).Dispose();
            authority.IssueNode("node", "eu", ["127.0.0.1"], CertificateAuthority.DefaultLife).Dispose();
        }

        ServiceProvider Open(string? file, string client) => new ServiceCollection().AddQuicksilverDashboard(options =>
        {
            options.Certificate = file is null ? null : directory.Sub($"{file}.pem");
            options.SignIn = new("idp", client) { ClientSecret = "s" };
        }).BuildServiceProvider();

        await using var own = Open("own/board", "a");
        foreach (var (file, client, opened) in new (string?, string, string?)[]
        {
            ("own/board", "a", "text"), ("own/board", "b", null), ("own/node", "a", null), ("foreign/board", "a", null), (null, "a", null),
        })
        {
            await using var other = Open(file, client);
            var seal = other.GetRequiredService<CookieSeal>();
            Assert.Equal("text", seal.Open(seal.Seal("text")).Text);
            Assert.Equal(opened, own.GetRequiredService<CookieSeal>().Open(seal.Seal("text")).Text);
        }
    }
}
