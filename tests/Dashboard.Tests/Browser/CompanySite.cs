using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>A secured cluster, and a dashboard whose users sign in at oidc-provider. Each role is the principal of that name.</summary>
public sealed class CompanySite : IAsyncLifetime
{
    public const string LetProductSteer =
        "access grant product --read quicksilver.rollouts/features/ --write quicksilver.rollouts/features/";

    private static readonly Dictionary<string, string> s_roles = new()
    {
        ["team"] = "--read shared/shop/ --write shared/shop/ --read shared/web/",
        ["product"] = "--read features/shop/ --write features/shop/ --read features/web/ --read settings/shop/ --write settings/shop/",
        ["release"] = "--read launch --write launch --write quicksilver.rollouts/launch/",
        ["on-call"] = "--operate --access --read * --write * --manage * --write quicksilver.rollouts",
    };

    private readonly int _port = Ports.Free();
    private Site? _site;
    private ChildProcess? _provider;

    public IssuerCluster Cluster { get; } = new();

    internal Uri Root => new(_site!.Entry, "/");

    internal IReadOnlyCollection<string> Log => _site!.Log;

    public async ValueTask InitializeAsync()
    {
        await Cluster.InitializeAsync();
        _site = await Site.StartAsync([Cluster.Live.Gateway("hub")], mayWrite: true, change: options =>
            (options.Certificate, options.SignIn) = (Cluster.Certificate, new("company", "dashboard") { ClientSecret = "se+cr:et" }));
        await QsAsync("keyspace create features", "keyspace create launch");
    }

    public async Task QsAsync(params string[] lines)
    {
        foreach (var line in lines)
        {
            await Cluster.RunAsync(line);
        }
    }

    /// <summary>Starts the provider, and gives the roles their rights. Only a test can be skipped for a missing npm.</summary>
    public async Task TrustAsync()
    {
        if (_provider is null)
        {
            var (pem, stop) = (Cluster.PathOf("company.pem"), TestContext.Current.CancellationToken);
            _provider = await OpenIdProvider.StartAsync(_port, pem, new Uri(Root, "/signin/callback"), stop);
            await QsAsync($"access issuer add company https://localhost:{_port} --audience dashboard --ca {pem} --name-claim name");
            foreach (var (role, rights) in s_roles)
            {
                await QsAsync($"access trust {role} --issuer company --claim roles={role}", $"access grant {role} {rights}");
            }
        }
    }

    /// <param name="account">As <c>NAME:ROLE</c>.</param>
    internal async Task<BrowserPage> SignInAsync(Browser browser, string account, params int[] allowed)
    {
        await TrustAsync();
        var page = await browser.VisitAsync(Root, allowed);
        page.OtherSite = new($"https://localhost:{_port}");
        await page.FollowAsync("Sign in with company");
        await page.TypeAsync("User", account);
        await page.FollowAsync("Continue");
        await page.SeeAsync("Sign out");
        return page;
    }

    public async ValueTask DisposeAsync()
    {
        await (_site?.DisposeAsync() ?? default);
        await (_provider?.DisposeAsync() ?? default);
        await Cluster.DisposeAsync();
    }
}
