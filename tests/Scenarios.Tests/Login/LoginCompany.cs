using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>A secured cluster that trusts oidc-provider, beside an issuer that is not for people.</summary>
public sealed class LoginCompany : IAsyncLifetime
{
    private readonly int _port = Ports.Free();
    private Task? _started;

    public IssuerCluster Cluster { get; } = new();

    public ChildProcess Provider { get; private set; } = null!;

    public string Url => $"https://localhost:{_port}";

    public string Pem => Cluster.PathOf("provider.pem");

    public string Node(string name = "eu") => $"127.0.0.1:{Cluster.Live.HttpPort(name)}";

    public ValueTask InitializeAsync() => Cluster.InitializeAsync();

    /// <summary>In a test, which is skipped if there is no npm.</summary>
    public Task StartAsync() => _started ??= StartOnceAsync();

    private async Task StartOnceAsync()
    {
        Provider = await OpenIdProvider.StartAsync(_port, Pem, new("https://localhost/unused"), TestContext.Current.CancellationToken);
        await Cluster.RunAsync($"access issuer add company {Url} --audience qs --audience qs-short-token --ca {Pem} --name-claim name");
        await Cluster.RunAsync("keyspace create shop");
        await Cluster.RunAsync("access trust editors --issuer company --claim roles=Editor");
        await Cluster.RunAsync("access trust editors --issuer company --claim teams=Support");
        await Cluster.QsAsync("access grant editors --read shop --write shop");
    }

    public async ValueTask DisposeAsync()
    {
        await (Provider?.DisposeAsync() ?? default);
        await Cluster.DisposeAsync();
    }
}
