using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Model;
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

        List<string> problems = [];
        foreach (var (name, issuer) in issuers.Where(named => named.Value.IsFor(region)))
        {
            var keys = Of(name, issuer);
            _ = keys.Refresh(issuer, isMissed: false);
            problems.AddRange(keys.Problem is { } problem ? [$"issuer '{name}': {problem}"] : []);
        }

        lock (_issuers)
        {
            foreach (var (name, _) in _issuers.Where(known => !issuers.ContainsKey(known.Key) && known.Value.Fetching.IsCompleted).ToList())
            {
                _issuers.Remove(name);
                File.Delete(FileOf(name));
            }
        }

        // Last, so that an issuer that cannot be reached shows in the status and delays no other.
        if (problems.Count > 0)
        {
            throw new IOException(string.Join(' ', problems));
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
