using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Model;
using Quicksilver.Policies;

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

    // Not disposed: a late request may still read it. It holds nothing that has to be given back.
    private readonly CancellationTokenSource _stop = new();
    private Task _loop = Task.CompletedTask;

    public string Region => region;

    public void Start() => _loop = RunAsync();

    public IssuerKeys Of(string name, Issuer issuer)
    {
        lock (_issuers)
        {
            var source = IssuerKeys.SourceOf(issuer);
            if (!_issuers.TryGetValue(name, out var keys) || keys.Source != source)
            {
                var stop = _stop.Token;
                keys = _issuers[name] = new(
                    FileOf(name), source, row => new IssuerClient(row, access).FetchKeysAsync(stop), time,
                    loggers.CreateLogger<IssuerKeys>());
                keys.Load();
            }

            return keys;
        }
    }

    private string FileOf(string name) => Path.Combine(dataDirectory, "issuers", name);

    private async Task RunAsync()
    {
        while (true)
        {
            await Task.Delay(s_period, time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_stop.IsCancellationRequested)
            {
                return;
            }

            try
            {
                Refresh();
            }
            catch (Exception e)
                when (e is IOException or UnauthorizedAccessException or ObjectDisposedException or Storage.StorageException)
            {
                // The node reports the state of its store. The next round tries again.
            }
        }
    }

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
        await _stop.CancelAsync().ConfigureAwait(false);
        await _loop.ConfigureAwait(false);
        Task fetches;
        lock (_issuers)
        {
            fetches = Task.WhenAll(_issuers.Values.Select(keys => keys.Fetching));
        }

        await fetches.ConfigureAwait(false);
    }
}
