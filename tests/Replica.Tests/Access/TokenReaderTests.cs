using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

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

    private async Task<string> FindAsync(string token, bool isTls = true) =>
        (await _reader.AuthenticateAsync(token, _hub.Store.Progress.Cluster, isTls)).Principal;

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
    public async Task Each_cause_has_its_message_but_only_with_a_valid_signature()
    {
        using var own = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var other = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        Allow(Convert.ToBase64String(own.ExportSubjectPublicKeyInfo()));
        var (now, audience) = (_time.GetUtcNow().ToUnixTimeSeconds(), $"'aud':'{_hub.Store.Progress.Cluster}'");
        static string Part(string json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json.Replace('\'', '"')));
        static string Sign(ECDsa key, string claims, string algorithm = "ES256", DSASignatureFormat format = default)
        {
            var text = $"{Part($"{{'alg':'{algorithm}'}}")}.{Part($"{{{claims}}}")}";
            return $"{text}.{Base64Url.EncodeToString(key.SignData(Encoding.ASCII.GetBytes(text), HashAlgorithmName.SHA256, format))}";
        }

        async Task<string> RefusalAsync(string token) => (await Assert.ThrowsAsync<QuicksilverException>(() => FindAsync(token))).Message;
        var good = $"'sub':'web',{audience},'exp':{now + 900}";
        var unsigned = await RefusalAsync(Sign(own, good.Replace("web", "nobody", StringComparison.Ordinal)));
        Assert.Equal(unsigned, await RefusalAsync(Sign(other, good)));
        foreach (var (claims, cause) in new[]
        {
            ($"{audience},'exp':{now + 3_600}", "at most 15 minutes"), ($"{audience},'exp':{(now + 60) * 1000}", "in seconds"), ($"{audience},'exp':{now}", "has expired"),
            (audience, "no claim 'exp'"), ($"{audience},'exp':{now + 900},'nbf':{now + 61}", "not valid yet"), ($"'aud':'prod','exp':{now + 900}", "'aud'"), ($"'exp':{now + 900}", "'aud'"),
        })
        {
            Assert.Contains(cause, await RefusalAsync(Sign(own, $"'sub':'web',{claims}")), StringComparison.Ordinal);
            Assert.Equal(unsigned, await RefusalAsync(Sign(other, $"'sub':'web',{claims}")));
        }

        foreach (var (token, cause) in new[]
        {
            (Sign(own, good, "none"), "not ES256"), (Sign(own, good, format: DSASignatureFormat.Rfc3279DerSequence), "DER"), (Sign(own, audience), "no claim 'sub'"),
            ("a.b.c", "not a JSON Web Token"), (new string('a', 5_000), "longer than"), ("qss_cut", "too short"),
        })
        {
            Assert.Contains(cause, await RefusalAsync(token), StringComparison.Ordinal);
        }

        var known = Sign(own, $"{good},'nbf':{now + 60}");
        Assert.Equal("web", await FindAsync(known));
        _time.Advance(Credentials.TokenLife);
        Assert.Contains("has expired", await RefusalAsync(known), StringComparison.Ordinal);
        Allow(Convert.ToBase64String(other.ExportSubjectPublicKeyInfo()));
        Assert.Contains("was removed", await RefusalAsync(known), StringComparison.Ordinal);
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
