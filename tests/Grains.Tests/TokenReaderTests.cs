using Microsoft.Extensions.Time.Testing;
using Quicksilver.Contracts;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Policies;
using Quicksilver.Sequencing;
using Quicksilver.Testing;

namespace Quicksilver.Grains.Tests;

/// <summary>Goal: tokens and secrets name their principal, in bounded memory. Method: the reader over a store at the first feature level with rights.</summary>
public sealed class TokenReaderTests : IDisposable
{
    private const int MaxKnown = 4;

    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly HubStore _hub;
    private readonly TokenReader _reader;

    public TokenReaderTests()
    {
        _hub = new(_directory.Sub("hub"));
        _hub.JudgePrincipals();
        var clock = new HubLogClock(_hub.Store, () => true, _time);
        _reader = new(new(new(NodeId.Parse("hub-0"), NodeRole.Hub, RegionName.Parse("hub"), "hub:1", [], _hub.Store, clock)), _time, MaxKnown);
    }

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }

    private Task<string> FindAsync(string token, bool isTls = true) => _reader.FindPrincipalAsync(token, _hub.Store.Progress.Cluster, isTls).AsTask();

    private void Allow(params string[] keys) => Assert.Equal(CommitKind.Committed, _hub.ApplyOne(_hub.Allow("web", new AccessRule { Keys = keys }.ToString())).Kind);

    [Fact]
    public async Task The_cache_of_tokens_is_bounded_and_a_forgotten_token_is_still_accepted()
    {
        using var credentials = Credentials.Create("web", _hub.Store.Progress.Cluster, []);
        Allow(credentials.PublicKey);
        var tokens = Enumerable.Range(0, 3 * MaxKnown).Select(i => credentials.CreateToken(_time.GetUtcNow().AddSeconds(-i))).ToList();
        foreach (var token in tokens.Append(tokens[0]))
        {
            Assert.Equal("web", await FindAsync(token));
            Assert.InRange(_reader.KnownCount, 1, MaxKnown);
        }
    }

    [Fact]
    public async Task A_secret_is_accepted_over_tls_until_it_is_removed_and_does_not_disturb_keys()
    {
        using var credentials = Credentials.Create("web", _hub.Store.Progress.Cluster, []);
        var (first, second) = (StaticSecret.Create(), StaticSecret.Create());

        // Before the key: a token is tried with them as with public keys, which is all that earlier builds do.
        Allow(StaticSecret.KeyOf(first)!, StaticSecret.KeyOf(second)!, credentials.PublicKey);
        Assert.Equal(["web", "web", "web"], [await FindAsync(first), await FindAsync(second), await FindAsync(credentials.CreateToken(_time.GetUtcNow()))]);
        Assert.Contains("TLS only", (await Assert.ThrowsAsync<QuicksilverException>(() => FindAsync(first, isTls: false))).Message, StringComparison.Ordinal);
        Allow(StaticSecret.KeyOf(second)!, credentials.PublicKey);
        Assert.Equal("web", await FindAsync(second));
        foreach (var wrong in new[] { first, second[..^1], second[..^1] + '!', "qss_", StaticSecret.KeyOf(second)!, credentials.PublicKey })
        {
            Assert.Equal(QuicksilverErrorCode.CredentialsNeeded, (await Assert.ThrowsAsync<QuicksilverException>(() => FindAsync(wrong))).Code);
        }
    }
}
