using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Model;
using Quicksilver.Policies;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// The keys of the issuers of this node's region. It fetches them before the first token comes, because the issuer may be down by then.
/// Owns one loop, from <see cref="Start"/> to <see cref="DisposeAsync"/>. Safe for concurrent use.
/// </summary>
/// <param name="policies">Returns null if the node does not have them.</param>
internal sealed class IssuerKeyRing(
    string dataDirectory, string region, Func<AccessPolicy?> policies, DiscoveryAccess? access, TimeProvider time, ILoggerFactory loggers)
    : IAsyncDisposable
{
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, IssuerKeys> _issuers = [];
    private readonly BackgroundLoop _loop = new(LoopKind.IssuerKeys, s_period, time);

    public string Region => region;

    public void Start(NodeLoops node) => _loop.Start(node, Refresh);

    public IssuerKeys Of(string name, Issuer issuer)
    {
        lock (_issuers)
        {
            var source = IssuerKeys.SourceOf(issuer);
            if (!_issuers.TryGetValue(name, out var keys) || keys.Source != source)
            {
                var stop = _loop.Stopping;
                keys = _issuers[name] = new(
                    FileOf(name), source, row => new IssuerClient(row, access).FetchKeysAsync(stop), time,
                    loggers.CreateLogger<IssuerKeys>());
                keys.Load();
            }

            return keys;
        }
    }

    private string FileOf(string name) => Path.Combine(dataDirectory, "issuers", name);

    private void Refresh()
    {
        if (policies()?.Trust.Issuers is not { } issuers)
        {
            return;
        }

        foreach (var (name, issuer) in issuers.Where(named => named.Value.IsFor(region)))
        {
            _ = Of(name, issuer).Refresh(issuer, isMissed: false);
        }

        lock (_issuers)
        {
            foreach (var (name, _) in _issuers.Where(known => !issuers.ContainsKey(known.Key) && known.Value.Fetching.IsCompleted).ToList())
            {
                _issuers.Remove(name);
                File.Delete(FileOf(name));
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _loop.DisposeAsync().ConfigureAwait(false);
        Task fetches;
        lock (_issuers)
        {
            fetches = Task.WhenAll(_issuers.Values.Select(keys => keys.Fetching));
        }

        await fetches.ConfigureAwait(false);
    }
}
