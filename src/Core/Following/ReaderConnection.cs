using Microsoft.Extensions.Logging;
using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>
/// The links and the session through which readers follow their keys. Unlike the calls of a client, they stay with a paused node, and
/// continue in a cluster that was built anew. Safe for concurrent use.
/// </summary>
/// <param name="client">Makes the requests. It never writes.</param>
internal sealed class ReaderConnection(QuicksilverClient client, ILink link) : IAsyncDisposable
{
    /// <summary>The connections that <see cref="Without"/> has opened; null after the disposal.</summary>
    private Dictionary<string, ReaderConnection>? _narrower = [];
    private readonly Lock _gate = new();
    private Func<string, ReaderConnection?>? _openWithout;

    public QuicksilverClient Client => client;

    public ILink Link => link;

    /// <summary>They stand for the cluster while no node answers. An embedded replica has none.</summary>
    public string[] Addresses { get; private set; } = [];

    /// <summary>True while a second node can deliver changes.</summary>
    public bool HasSecondNode => link is LinkPair { Current: { } session } pair && pair.SecondForReader(session) is not null;

    /// <summary>The connection of a client's tables. With one address there is no node to choose, so they use the client's link.</summary>
    public static ReaderConnection OfClient(QuicksilverClient owner, ILink link, QuicksilverClientOptions options)
    {
        var (time, loggers, own) = (owner.Requests.Time, owner.Loggers, options.With(options.Gateways));
        own.Host = owner.Reports?.Host ?? owner.Host;
        var connection = own.Gateways.Count > 1
            ? Open(own, own.Host?.Readers.Links ?? new(), tokens: null, time, loggers)
            : new(new(link, own, time, session: new(time) { Parent = owner.SessionState, MayChangeCluster = static () => true }) { OwnedLinks = null }, link);
        var client = connection.Client;
        connection.Addresses = SharedLinks.AddressesOf(own);
        (client.Host, client.Reports) = (own.Host, own.ReportState ? new(client, own, loggers.CreateLogger<QuicksilverClient>()) : null);
        return connection;
    }

    /// <param name="shared">The links of the application's other readers.</param>
    /// <param name="tokens">Opens the identity for new links. Null for the one that the options name.</param>
    public static ReaderConnection Open(
        QuicksilverClientOptions options, SharedLinks shared, Func<TokenSource>? tokens, TimeProvider time, ILoggerFactory loggers)
    {
        var lease = shared.Take(options, () => ClientLinks.ForReaders(options, tokens?.Invoke(), time, loggers));
        return new(new(lease.Links.Reads, options, time, session: lease.Links.Session) { OwnedLinks = lease }, lease.Links.Reads)
        {
            Addresses = SharedLinks.AddressesOf(options),
            _openWithout = gateway => options.Gateways.Where(other => GatewayAddress.Normalize(other) != gateway).ToList() is [_, ..] rest
                && rest.Count < options.Gateways.Count ? Open(options.With(rest), shared, tokens, time, loggers) : null,
        };
    }

    public KeyspaceClient Keyspace(string name) => (KeyspaceClient)client.Keyspace(name);

    /// <summary>
    /// A connection to the other addresses, which ends with this one; null if there are none. The links of this connection stay with
    /// their node, because other readers may share them.
    /// </summary>
    public ReaderConnection? Without(string gateway)
    {
        lock (_gate)
        {
            return _narrower is null ? null
                : _narrower.TryGetValue(gateway, out var known) ? known
                : _openWithout?.Invoke(gateway) is { } opened ? _narrower[gateway] = opened
                : null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        List<ReaderConnection> narrower;
        lock (_gate)
        {
            (narrower, _narrower) = ([.. _narrower?.Values.AsEnumerable() ?? []], null);
        }

        await Task.WhenAll([client.DisposeAsync().AsTask(), .. narrower.Select(one => one.DisposeAsync().AsTask())]).ConfigureAwait(false);
    }
}
