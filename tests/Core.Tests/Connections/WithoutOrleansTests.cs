using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: an application with only Core hears at its start that a gateway needs the package Client. Method: this project lacks that package.
/// </summary>
public sealed class WithoutOrleansTests
{
    [Theory]
    [InlineData("Gateway=127.0.0.1:9", null)]
    [InlineData("Gateway=127.0.0.1:9;Certificate=shop.pem", null)]
    [InlineData("Endpoint=https://127.0.0.1:9;Gateway=127.0.0.1:9;Certificate=shop.pem", null)]
    [InlineData("Endpoint=https://127.0.0.1:9;Gateway=127.0.0.1:9", "shop.pem")]
    public void A_gateway_or_a_certificate_is_refused_with_the_name_of_the_package(string connection, string? certificate)
    {
        var options = new QuicksilverClientOptions { ConnectionString = connection, Certificate = certificate };

        var refusal = Assert.Throws<NotSupportedException>(() => new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance));

        Assert.Contains("needs the package Quicksilver.Orleans.Client", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_connection_string_with_both_kinds_of_addresses_uses_the_HTTP_port()
    {
        var resolved = ClientAddresses.Resolve(new() { ConnectionString = "Endpoint=http://127.0.0.1:8;Gateway=127.0.0.1:9" });

        Assert.Equal((true, "127.0.0.1:8"), (resolved.UseHttp, resolved.Gateways.Single()));
    }
}
