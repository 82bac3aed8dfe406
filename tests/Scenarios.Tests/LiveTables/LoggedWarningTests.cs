using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: the client logs the mistakes that would otherwise do harm in silence. Method: a cluster, and the client's log.</summary>
public sealed class LoggedWarningTests : IAsyncLifetime
{
    private readonly LogLines _log = new();
    private readonly string _name = $"warned-{System.Security.Cryptography.RandomNumberGenerator.GetHexString(16, lowercase: true)}";
    private readonly ILoggerFactory _loggers;
    private readonly QuicksilverClient _client;

    public LoggedWarningTests(SharedCluster shared)
    {
        _loggers = LoggerFactory.Create(logging => logging.AddProvider(_log));
        _client = new(new() { Gateways = { shared.Cluster.Gateway("eu") }, Deadline = Eventually.Deadline }, TimeProvider.System, _loggers);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => await _client.Catalog.CreateAsync(_name);

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        _loggers.Dispose();
    }

    [Theory]
    [InlineData("field", true)]
    [InlineData("field and local", true)]
    [InlineData("method", true)]
    [InlineData("nested scopes", true)]
    [InlineData("reference", false)]
    [InlineData("reference beside a timer", false)]
    public async Task Listener_that_runs_the_code_of_a_grain_is_logged(string kind, bool warns)
    {
        await using var table = await _client.OpenAsync(_name);
        var grain = new Cache();

        using var subscription = kind switch
        {
            "field" => grain.ListenWithField(table),
            "field and local" => grain.ListenWithFieldAndLocal(table, "key"),
            "method" => table.OnChange(grain.ClearAsync),
            "nested scopes" => grain.ListenInNestedScopes(table, "key"),
            "reference beside a timer" => grain.ListenBesideTimer(table, new Reference()),
            _ => Cache.ListenWithReference(table, new Reference()),
        };

        Assert.Equal(warns, _log.Has("uses the grain Cache directly"));
    }

    private sealed class Reference : IAddressable;

    private sealed class Cache : IGrainBase
    {
        private readonly HashSet<string> _keys = [];

        public IGrainContext GrainContext => throw new NotSupportedException();

        public static IDisposable ListenWithReference(LiveTable<int> table, IAddressable self) => table.OnChange(_ => GC.KeepAlive(self));

        public IDisposable ListenWithField(LiveTable<int> table) => table.OnChange(_ => _keys.Clear());

        public IDisposable ListenWithFieldAndLocal(LiveTable<int> table, string key) => table.OnChange(_ => _keys.Remove(key));

        public IDisposable ListenInNestedScopes(LiveTable<int> table, string key)
        {
            List<IDisposable> subscriptions = [];
            foreach (var suffix in key)
            {
                subscriptions.Add(table.OnChange(_ => _keys.Remove(key + suffix)));
            }

            return subscriptions[0];
        }

        public IDisposable ListenBesideTimer(LiveTable<int> table, IAddressable self)
        {
            Func<bool> onTimer = () => _keys.Remove($"{self}");
            onTimer();
            return table.OnChange(_ => GC.KeepAlive(self));
        }

        public Task ClearAsync(TableChange<int> change)
        {
            _keys.ExceptWith(change.Keys);
            return Task.CompletedTask;
        }
    }
}
