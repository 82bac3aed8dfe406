using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Api.AdminProtocol;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>Owns the links of a principal to the HTTP ports through which it administers a cluster. Safe for concurrent use.</summary>
/// <param name="tokens">Opens the principal's tokens for one link.</param>
internal sealed class AdminRelay(IReadOnlyList<string> ports, Func<TokenSource> tokens, TimeProvider time) : IAdminRelay, IAsyncDisposable
{
    private readonly Dictionary<string, Lazy<GatewayLink>> _links =
        ports.Distinct().ToDictionary(port => port, port => new Lazy<GatewayLink>(() => Open([port], tokens(), time)));

    public IReadOnlyList<string> Ports => ports;

    /// <summary>For a walk, which gives its first address the longest time.</summary>
    public IReadOnlyList<string> ConnectedFirst => [.. ports.OrderBy(port => TroubleAt(port) is not null)];

    public IGatewayDialer DialerFor(GatewayLinkOptions options, AdminTarget target) =>
        new RelayDialer(this, options, target, StartClock.Unpaused(time));

    /// <summary>For the SDK's own calls, to any of the ports. Owned by the caller.</summary>
    public GatewayLink OpenLink() => Open(ports, tokens(), time);

    private static GatewayLink Open(IReadOnlyList<string> ports, TokenSource tokens, TimeProvider time)
    {
        var (options, loggers) = (new GatewayLinkOptions { Gateways = ports, UseFrames = false }, NullLoggerFactory.Instance);
        var link = new GatewayLink(options, new(() => ports, time), new ApiDialer(options, tokens, time, loggers), time, loggers);
        link.Start();
        return link;
    }

    /// <summary>Throws <see cref="QuicksilverException"/> if the node does not answer in time, or refuses the principal.</summary>
    public async Task<AdminEntry> EnterAsync(string port, TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            return new(await _links[port].Value.ConnectAsync(timeout, cancellation).ConfigureAwait(false), time);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.NotAGateway)
        {
            throw new QuicksilverException(QuicksilverErrorCode.CredentialsNeeded, e.Message, inner: e);
        }
    }

    /// <summary>Why there is no connection to a port; null if there is one.</summary>
    public string? TroubleAt(string port) => _links[port].Value is { Current: null } link ? link.Trouble : null;

    /// <summary>Returns when a node says that it would permit an operation. Otherwise throws <see cref="QuicksilverException"/>.</summary>
    public Task RequireAsync(AdminOperation operation, TimeSpan timeout, CancellationToken cancellation) =>
        ReachAnyAsync(new() { Operation = (uint)operation }, timeout, cancellation);

    /// <summary>False without the right to see the cluster. Any other failure is left to the next call.</summary>
    public async Task<bool> MaySeeAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            var request = new ReachRequest { Operation = (uint)AdminOperation.SeeCluster, IsOptional = true };
            return (await ReachAnyAsync(request, timeout, cancellation).ConfigureAwait(false)).Problem.Length == 0;
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            return true;
        }
    }

    private async Task<Reached> ReachAnyAsync(ReachRequest request, TimeSpan timeout, CancellationToken cancellation)
    {
        List<QuicksilverException> failures = [];
        await foreach (var asked in Task.WhenEach(_links.Keys.Select(AskAsync)).ConfigureAwait(false))
        {
            try
            {
                return await asked.ConfigureAwait(false);
            }
            catch (QuicksilverException e)
            {
                failures.Add(e);
            }
        }

        throw failures.Find(failure => !failure.IsTransient) ?? new(
            failures[0].Code, $"{failures[0].Message} --gateway can name the HTTP port of any other node.", inner: failures[0]);

        async Task<Reached> AskAsync(string port)
        {
            var entry = await EnterAsync(port, timeout, cancellation).ConfigureAwait(false);
            return await entry.ReachAsync(request, cancellation).ConfigureAwait(false);
        }
    }

    public ValueTask DisposeAsync() =>
        new(Task.WhenAll(_links.Values.Where(link => link.IsValueCreated).Select(link => link.Value.DisposeAsync().AsTask())));
}
