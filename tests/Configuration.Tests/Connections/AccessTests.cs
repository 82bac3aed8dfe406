using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: credentials and secrets work for as long as the application runs. Method: a secured node, and a clock that jumps.</summary>
public sealed class AccessTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    private sealed class Clock : TimeProvider
    {
        public TimeSpan Passed { get; set; }

        public TimeSpan Error { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Passed.TotalSeconds * TimestampFrequency);

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Error;
    }

    /// <summary>Counts how often the application has read its credentials again.</summary>
    private sealed class Looks : TimeProvider
    {
        private int _count;

        public int Count => Volatile.Read(ref _count);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            period != PeerTransport.LookPeriod ? base.CreateTimer(callback, state, dueTime, period) : base.CreateTimer(
                _ =>
                {
                    callback(state);
                    Interlocked.Increment(ref _count);
                },
                state, dueTime / 20, period / 20);
    }

    [Fact]
    public async Task Reports_go_on_after_the_key_was_replaced_by_the_guide()
    {
        await node.PutAsync("rotated", ("k", "1"));
        var (file, old, looks) = (node.PathOf("rotated.key"), node.PathOf("rotated.old"), new Looks());
        await node.QsAsync("access", "add", "rotated", "--read", "rotated", "--output", file);
        using var app = new App($"Endpoint=https://127.0.0.1:{node.Port};Credentials={file}", "rotated", options => options.Time = looks);
        await node.QsAsync("readers", "rotated", "--wait", "60");

        File.Copy(file, old);
        await node.QsAsync("access", "key", "rotated", "--output", $"{file}.new");
        File.Move($"{file}.new", file, overwrite: true);
        var before = looks.Count;
        await app.UntilAsync(() => looks.Count > before + 2);
        await node.QsAsync("access", "remove-key", "rotated", old);
        await node.PutAsync("rotated", ("k", "2"));

        await node.QsAsync("readers", "rotated", "--wait", "60");
        Assert.Equal("2", app.Settings["k"]);
        Assert.DoesNotContain("Cannot", app.Log);
    }

    [Fact]
    public async Task Token_is_renewed_and_a_lost_right_keeps_the_state()
    {
        await node.PutAsync("shop", ("k", "1"));
        await File.WriteAllTextAsync(node.PathOf("web.key"), await node.QsAsync("access", "add", "web", "--read", "shop"));
        await using var proxy = new TcpProxy(node.Port);
        var clock = new Clock();
        using var app = new App($"Endpoint=https://{proxy.Address};Credentials={node.PathOf("web.key")}", "shop", options => options.Time = clock);

        // The node rejects a token by this clock, which shows that a new one was made.
        (clock.Error, clock.Passed) = (TimeSpan.FromHours(-1), Credentials.TokenLife);
        await node.PutAsync("shop", ("k", "2"));
        await app.IsAsync(HealthStatus.Degraded, "token");
        clock.Error = default;
        await app.IsAsync(HealthStatus.Healthy);
        await app.HasAsync("k", "2");

        await node.QsAsync("access", "set", "web", "--read", "shop/other/");
        await node.PutAsync("shop", ("k", "3"));
        await app.IsAsync(HealthStatus.Degraded, "may not read");
        Assert.Equal("2", app.Settings["k"]);
        await node.QsAsync("access", "set", "web", "--read", "shop");
        await app.HasAsync("k", "3");
    }

    [Fact]
    public async Task Credentials_that_appear_after_the_start_are_used()
    {
        await node.PutAsync("late", ("k", "v"));
        var (file, credentials) = (node.PathOf("late.key"), await node.QsAsync("access", "add", "late", "--read", "late"));
        App Start(string scheme) => new(
            $"{scheme}://127.0.0.1:{node.Port};Credentials={file}", "late", options => (options.Optional, options.StartTimeout) = (true, TimeSpan.Zero));
        using App app = Start("https"), clear = Start("http");
        await app.IsAsync(HealthStatus.Degraded, file);

        await File.WriteAllTextAsync(file + ".new", credentials, TestContext.Current.CancellationToken);
        File.Move(file + ".new", file);

        await app.HasAsync("k", "v");
        await clear.IsAsync(HealthStatus.Degraded, "with https://");
    }

    [Fact]
    public async Task Static_secret_works_only_with_a_trusted_node()
    {
        await node.PutAsync("fixed", ("k", "v"));
        await node.QsAsync("access", "add", "fixed", "--read", "fixed");
        var connection = $"Endpoint=https://127.0.0.1:{node.Port};Secret={await node.QsAsync("access", "secret", "add", "fixed")}";
        using var app = new App($"{connection};Authority={node.PathOf("ca/ca.pem")}", "fixed");
        Assert.Equal("v", app.Settings["k"]);
        await node.PutAsync("fixed", ("k", "new"));
        await app.Get<IServiceProvider>().WaitForQuicksilverAsync(TestContext.Current.CancellationToken);
        Assert.Equal("new", app.Settings["k"]);

        Model.CertificateAuthority.Create(node.PathOf("other"), "prod", TimeProvider.System);
        using var wary = new App($"{connection};Authority={node.PathOf("other/ca.pem")}", "fixed", options => (options.Optional, options.StartTimeout) = (true, TimeSpan.Zero));
        await wary.IsAsync(HealthStatus.Degraded, "not from this cluster's authority");
        Assert.DoesNotContain("qss_", wary.Log);
    }
}
