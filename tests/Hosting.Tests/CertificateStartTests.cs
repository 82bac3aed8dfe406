using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: a node that is started again while its certificate is replaced starts, and one whose certificate is wrong says so and ends. Method: files that do
/// not fit together, and a clock that the test owns.
/// </summary>
public sealed class CertificateStartTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new(new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly LineLogger<NodeHost> _log = new();
    private readonly string _file;

    public CertificateStartTests()
    {
        CertificateAuthority.Create(_directory.Sub("ca"), "prod", _time).IssueNode("hub-0", "hub", [], CertificateAuthority.DefaultLife).Dispose();
        _file = _directory.Sub("ca/hub-0.pem");
    }

    private Task<PeerTransport?> LoadAsync(bool hasRun) => NodeSecurity.LoadAsync(
        new()
        {
            Role = NodeRole.Hub, NodeId = NodeId.Parse("hub-0"), Region = RegionName.Parse("hub"), DataDirectory = _directory.Sub("data"), Ports = new(1, 2, 3),
            Certificate = CertificateFiles.Of(_file),
        },
        hasRun, _time, new OneLogger(_log), TestContext.Current.CancellationToken);

    private Task PassAsync(Task end) => Eventually.TrueAsync(
        () =>
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return end.IsCompleted;
        },
        "an end", TestContext.Current.CancellationToken);

    [Fact]
    public async Task Files_that_are_being_replaced_are_waited_for_and_wrong_ones_end_the_node()
    {
        var whole = await File.ReadAllTextAsync(_file, TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(_file, whole[..(whole.Length / 2)], TestContext.Current.CancellationToken);
        await Assert.ThrowsAsync<ConfigurationException>(() => LoadAsync(hasRun: false));
        Assert.Empty(_log.Lines);

        var waiting = LoadAsync(hasRun: true);
        Assert.False(waiting.IsCompleted);
        Assert.Contains("cannot be used yet", Assert.Single(_log.Lines), StringComparison.Ordinal);
        await File.WriteAllTextAsync(_file, whole, TestContext.Current.CancellationToken);
        await PassAsync(waiting);
        (await waiting)!.Dispose();

        await File.WriteAllTextAsync(_file, "", TestContext.Current.CancellationToken);
        var start = _time.GetUtcNow();
        var ending = LoadAsync(hasRun: true);
        await PassAsync(ending);
        Assert.Contains("hub-0.pem", (await Assert.ThrowsAsync<ConfigurationException>(() => ending)).Message, StringComparison.Ordinal);
        Assert.True(_time.GetUtcNow() - start >= NodeSecurity.Patience);
    }

    [Fact]
    public async Task A_clock_that_is_behind_is_waited_for_and_one_that_is_ahead_is_left_to_the_supervisor()
    {
        var today = _time.GetUtcNow();
        _time.AdjustTime(today.AddYears(-5));
        await Assert.ThrowsAsync<ConfigurationException>(() => LoadAsync(hasRun: false));
        var waiting = LoadAsync(hasRun: true);
        await PassAsync(Eventually.TrueAsync(
            () => waiting.IsCompleted || _log.Lines.Length > 1, "a minute", TestContext.Current.CancellationToken));
        Assert.StartsWith("Waiting for the clock: it shows 2021-", _log.Lines[^1], StringComparison.Ordinal);
        _time.SetUtcNow(today);
        await PassAsync(waiting);
        (await waiting)!.Dispose();

        _time.SetUtcNow(today.AddYears(50));
        var ending = LoadAsync(hasRun: true);
        await PassAsync(ending);
        Assert.True(PassingTrouble.MayPass(await Assert.ThrowsAsync<ConfigurationException>(() => ending), hasRun: true));
    }

    public void Dispose() => _directory.Dispose();

    private sealed class OneLogger(ILogger logger) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => logger;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose()
        {
            // The logger is the test's.
        }
    }
}
