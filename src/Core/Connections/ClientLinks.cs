using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>The links of a client or of readers, with the session whose cluster and history they follow. It owns the links.</summary>
/// <param name="Writes">Null if writes go as reads do.</param>
/// <param name="Transport">Null without a certificate.</param>
internal sealed record ClientLinks(ILink Reads, Session Session, IWriteLink? Writes = null, PeerTransport? Transport = null) : IAsyncDisposable
{
    /// <summary>Starts the links of a client. Throws as the constructor of the client does.</summary>
    /// <param name="options">From <see cref="ClientAddresses.Resolve"/>.</param>
    public static ClientLinks ForClient(QuicksilverClientOptions options, TimeProvider time, ILoggerFactory loggers)
    {
        ArgumentNullException.ThrowIfNull(time);
        ArgumentNullException.ThrowIfNull(loggers);
        if (!options.IsOverHttp && !options.HasNoCluster && OrleansTransport.Current is null)
        {
            var change = options.Certificate is null ? "Set UseHttp = true" : "Replace Certificate by Credentials (qs access add)";
            throw OrleansTransport.Unsupported(
                $"{change} in the options of the Quicksilver client, and name HTTP ports of nodes as Gateways, such as 127.0.0.1:8080.");
        }

        var (session, links) = (new Session(time), OptionsOf(options, time, loggers));
        session.Writer = () => links.Transport is { } transport ? Author.Of(transport.Current.Name) : null;
        session.Tokens = links.Transport is null ? null : new(links.Transport);
        if (options.HasNoCluster)
        {
            return new(new NoLink(), session, Transport: links.Transport);
        }

        var reads = Start(session, options, links, DialerOf(options, links, tokens: null, time, loggers), isOfReaders: false, time, loggers);
        var writes = options is { FollowLeader: true, IsOverHttp: false }
            ? OrleansTransport.Required.CreateWriteLink(reads, links, () => session.History, time, loggers)
            : null;
        return new(reads, session, writes, links.Transport);
    }

    /// <summary>Starts links that stay with a paused node, and that continue in a cluster that was built anew.</summary>
    /// <param name="tokens">Null for those that the options name.</param>
    public static ClientLinks ForReaders(QuicksilverClientOptions options, TokenSource? tokens, TimeProvider time, ILoggerFactory loggers)
    {
        var (session, links) = (new Session(time), OptionsOf(options, time, loggers));
        var reads = Start(session, options, links, DialerOf(options, links, tokens, time, loggers), isOfReaders: true, time, loggers);

        // Another cluster at a later address may be a mistake, which would show only during an outage.
        var first = GatewayAddress.Normalize(links.Gateways[0]);
        session.MayChangeCluster = () => reads.Current?.Gateway == first;
        return new(reads, session, Transport: links.Transport);
    }

    private static GatewayLinkOptions OptionsOf(QuicksilverClientOptions options, TimeProvider time, ILoggerFactory loggers) =>
        options.ToLinkOptions(ClientCertificate.Load(options.Certificate, time, loggers, options.CertificateKey, options.Authorities))
            with { StartsWithFrames = time is not StartClock };

    private static IGatewayDialer DialerOf(
        QuicksilverClientOptions options, GatewayLinkOptions links, TokenSource? tokens, TimeProvider time, ILoggerFactory loggers)
    {
        links = GatewayLink.Checked(links, time, loggers);
        return options.IsOverHttp
            ? new ApiDialer(links, tokens ?? ClientTokens.Open(options, time, loggers) ?? FixedToken.None, time, loggers)
            : OrleansTransport.Required.CreateDialer(links, time, loggers);
    }

    private static ILink Start(
        Session session, QuicksilverClientOptions options, GatewayLinkOptions links, IGatewayDialer dialer, bool isOfReaders,
        TimeProvider time, ILoggerFactory loggers)
    {
        // Of a single gateway nothing is asked: there is nothing to choose.
        var link = links.Gateways.Count > 1
            ? GatewayLink.ToReadyNode(
                links, options.ReturnAfter, () => session.Cluster, new(RandomNumberGenerator.GetInt32(int.MaxValue)), dialer, time, loggers,
                session.HasLeft, staysWhenPaused: isOfReaders)
            : new GatewayLink(links, new(() => links.Gateways, time), dialer, time, loggers);
        link.Start();
        if (!options.SecondNode)
        {
            return link;
        }

        var (clock, logger) = (StartClock.Unpaused(time), loggers.CreateLogger<LinkPair>());
        var spare = new SpareLink(link, links.Gateways, dialer, session, clock, logger);
        return new LinkPair(link, spare, () => options.PartsUp.IsInUse || options.PartsDown.IsInUse, clock, logger)
        {
            OtherRegion = isOfReaders && links.Gateways.Count > 1 ? new(link, links.Gateways, dialer, session, clock, logger) { InPlaceOf = spare } : null,
            StartsSpareAfter = isOfReaders && links.Gateways.Count > 1 ? TimeSpan.Zero : LinkPair.SpareAfter,
        };
    }

    public async ValueTask DisposeAsync()
    {
        if (Writes is not null)
        {
            await Writes.DisposeAsync().ConfigureAwait(false);
        }

        await Reads.DisposeAsync().ConfigureAwait(false);
        Transport?.Dispose();
    }
}
