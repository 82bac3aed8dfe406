using System.Diagnostics.Metrics;
using Quicksilver.Core;

namespace Quicksilver.Client;

/// <summary>Options of a client.</summary>
public sealed class QuicksilverClientOptions
{
    private List<string> _gateways = [];

    /// <summary>
    /// The nodes and the identity, in the form of the connection string of settings and flags. In place of <see cref="Gateways"/>.
    /// Default: in a host, the setting <c>ConnectionStrings:quicksilver</c>.
    /// </summary>
    public string? ConnectionString { get; set; }

    /// <summary>
    /// The URLs of HTTP ports, or Orleans gateways as <c>host:port</c>, in order of preference: those of the nearest region first.
    /// Orleans gateways need the package Quicksilver.Orleans.Client. Default <c>127.0.0.1:30000</c>, the gateway of the development
    /// cluster's hub. An IPv6 address stands in brackets. The nodes may be in different regions, but must belong to one cluster.
    /// </summary>
    public IList<string> Gateways => _gateways;

    /// <summary>
    /// Keeps reading while the region is cut off from the hub, even if the region lacks something that this client has written or
    /// read. Default false: such reads fail with NotYet. While the hub is reachable, reads see the client's writes in either case.
    /// </summary>
    public bool AllowStaleWhenCutOff { get; set; }

    /// <summary>
    /// How long one operation may take, including connecting and all retries, unless it has a deadline of its own
    /// (<see cref="ReadOptions.Deadline"/>, <see cref="WriteOptions.Deadline"/>). 1 ms to 24 hours. Default 8 s, longer than a leader election takes.
    /// A write without a certain outcome by then throws an exception that says whether it may have happened.
    /// </summary>
    public TimeSpan Deadline { get; set; } = DefaultDeadline;

    /// <summary>The default of <see cref="Deadline"/>.</summary>
    public static readonly TimeSpan DefaultDeadline = TimeSpan.FromSeconds(8);

    /// <summary>Pause before the first retry; it doubles up to 500 ms, and up to half of it is left out at random. 1 to 500 ms. Default 10 ms.</summary>
    public TimeSpan MinBackoff { get; set; } = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// Sends concurrent writes in one call. Default true: 1.5 to 2 times the throughput at 64 callers. False: one call for each write.
    /// </summary>
    public bool MergeCommits { get; set; } = true;

    /// <summary>
    /// Sends concurrent gets of one keyspace together, in at most two calls at a time. Default true. False: one call for each get.
    /// </summary>
    public bool MergeReads { get; set; } = true;

    /// <summary>
    /// Sends writes of a client of a hub node directly to the hub's leader if it can be reached. Default true: 1.2 to 1.3 times the throughput.
    /// False: everything goes through one gateway. It has no effect at the HTTP port.
    /// </summary>
    public bool FollowLeader { get; set; } = true;

    /// <summary>
    /// How often a client that has failed over checks whether a preferred gateway is ready again. 1 s to 1 day. Default 10 s. Calls in flight end at
    /// the old gateway.
    /// </summary>
    public TimeSpan ReturnAfter { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Keeps a spare connection to a second node of the same region, at another gateway or behind the same address. Reads that are late
    /// go there too, and all calls if the first node is silent. Tables also use a node of another region. Default true.
    /// </summary>
    public bool SecondNode { get; set; } = true;

    /// <summary>
    /// PEM file with the certificate of this application, for a cluster with TLS (<c>qs certificates application</c>). It needs Orleans
    /// gateways, and the package Quicksilver.Orleans.Client. A file that is replaced is used for new connections. Default none.
    /// </summary>
    public string? Certificate { get; set; }

    /// <summary>PEM file with the private key of <see cref="Certificate"/>, which other users must not be able to read. Default: the same name with <c>.key</c>.</summary>
    public string? CertificateKey { get; set; }

    /// <summary>
    /// PEM file with the authorities of the cluster. A file that is replaced is used within 5 s. Default: <c>ca.pem</c> beside
    /// <see cref="Certificate"/>, or the authorities in <see cref="Credentials"/>.
    /// </summary>
    public string? Authorities { get; set; }

    /// <summary>
    /// File with credentials (<c>qs access add</c>), for an application with limited rights. <see cref="Gateways"/> are HTTP ports of nodes then. A file
    /// that is replaced is used within 5 s. Default none.
    /// </summary>
    public string? Credentials { get; set; }

    /// <summary>
    /// File with the token of an outside issuer, such as that of a Kubernetes service account, in place of <see cref="Credentials"/>. It
    /// is read again every 2 s. <see cref="Gateways"/> are HTTP ports then, and <see cref="Authorities"/> checks them. Default none.
    /// </summary>
    public string? TokenFile { get; set; }

    /// <summary>
    /// Returns the token, in place of <see cref="TokenFile"/>. It is called about once a minute, and is given up after 30 s. If it
    /// throws, the last token stays in use until it expires. Default none.
    /// </summary>
    public Func<CancellationToken, ValueTask<string>>? TokenCallback { get; set; }

    /// <summary>Narrows the token to one of its principals. Default: it has the rights of all that it matches.</summary>
    public string? Principal { get; set; }

    /// <summary>The static secret of a connection string.</summary>
    internal string? Secret { get; set; }

    /// <summary>The scheme of the URLs that named the nodes; null if they were named as <c>host:port</c>.</summary>
    internal string? Scheme { get; set; }

    /// <summary>True for the connection string <c>none</c>.</summary>
    internal bool HasNoCluster { get; set; }

    /// <summary>The key of a keyed client.</summary>
    internal string? Name { get; set; }

    /// <summary>Null outside of a container.</summary>
    internal IMeterFactory? Meters { get; set; }

    internal ServerCheck? CheckServer { get; set; }

    internal bool HasToken => TokenFile is not null || TokenCallback is not null;

    internal bool IsOfPrincipal => Credentials is not null || Secret is not null || HasToken;

    /// <summary>
    /// Takes each <c>host:port</c> in <see cref="Gateways"/> for an HTTP port, by default <c>127.0.0.1:8080</c>, so that the client
    /// needs no Orleans. URLs, credentials and tokens always connect this way, and a <see cref="Certificate"/> cannot. Default false.
    /// </summary>
    public bool UseHttp { get; set; }

    internal bool IsOverHttp => UseHttp || IsOfPrincipal;

    /// <summary>
    /// At an HTTP port: after its first calls the client sends them over one long-lived connection, if node and
    /// proxies permit it. Default true, which is faster. False: each call is a gRPC request, which a proxy can log and balance.
    /// </summary>
    public bool UseFrames { get; set; } = true;

    /// <summary>
    /// Reports the application's state for its tables and for the staged keyspaces that it reads, so that receipts and rollouts wait for
    /// it. Default true. Set it to false in a tool that reads values without using them.
    /// </summary>
    public bool ReportState { get; set; } = true;

    /// <summary>
    /// Reports how many HTTP requests, gRPC calls and grain calls of the application fail, and which kinds of exceptions it throws, so
    /// that a rollout stops a change that causes them. Default true. Nothing is counted unless the application reads a staged keyspace.
    /// </summary>
    public bool ReportRequests { get; set; } = true;

    /// <summary>
    /// The name of this instance in its reports. A rollout compares the instances whose names are equal before the <c>@</c>. Null, the
    /// default: <c>APPLICATION@MACHINE</c>.
    /// </summary>
    public string? InstanceName { get; set; }

    /// <summary>Leaves out the client's health check in a host. Tables keep theirs. Default false.</summary>
    public bool DisableHealthChecks { get; set; }

    internal TimeSpan ReportPeriod { get; set; } = StateReporter.DefaultPeriod;

    /// <summary>Null outside of a container.</summary>
    internal ReportingHost? Host { get; set; }

    /// <summary>A session starts only once its frames are open, so that a test knows how its calls travel.</summary>
    internal bool RequiresFrames { get; init; }

    /// <summary>Most bytes of values that one read of many keys returns: a node does not hold more for whoever asks.</summary>
    internal long MaxReadBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// Places for the parts of large values that are written by all clients with these options: a node has a client for each request.
    /// </summary>
    internal PartLimiter PartsUp { get; } = new();

    /// <summary>The same of parts that are read. Apart from the others, which wait for the hub where a region is cut off: reads go on there.</summary>
    internal PartLimiter PartsDown { get; } = new();

    /// <summary>The gateway that is used if <see cref="Gateways"/> is empty.</summary>
    public const string DefaultGateway = "127.0.0.1:30000";

    private const string DefaultHttpGateway = "127.0.0.1:8080";

    private static readonly TimeSpan MinReturnAfter = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxReturnAfter = TimeSpan.FromDays(1);

    /// <summary>
    /// Longer than a link takes to find out that its gateway is silent: else a read would be made again over the same dead link, and once more over
    /// the next. A call that is lost behind a gateway that lives is made again after it.
    /// </summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    /// <summary>What is wrong with these options beside their gateways, of which the link judges; or null.</summary>
    internal string? Problem()
    {
        if (Core.Deadline.Problem(Deadline) is { } problem)
        {
            return problem;
        }

        // Without a pause the next try would be made at once, and the one after it.
        if (MinBackoff < TimeSpan.FromMilliseconds(1) || MinBackoff > Backoff.Max)
        {
            return $"MinBackoff is {MinBackoff}; it must be 1 to {Backoff.Max.TotalMilliseconds:0} ms";
        }

        if (Certificate is null && CertificateKey is not null)
        {
            return "CertificateKey belongs to a Certificate, which is not set";
        }

        if (HasToken && new object?[] { TokenFile, TokenCallback, Certificate, Credentials, Secret }.Count(way => way is not null) > 1)
        {
            return "Set only one of TokenFile, TokenCallback, Certificate and Credentials";
        }

        if (UseHttp && Certificate is not null)
        {
            return "UseHttp does not work with a Certificate; set Credentials (qs access add) or a token instead";
        }

        if (HasToken && Gateways.Count == 0)
        {
            return "A token needs Gateways: the HTTP ports of nodes, as HOST:PORT";
        }

        if (Principal is not null && !(HasToken && Names.IsValid(Principal)))
        {
            return "Principal must be the name of a principal, and belongs to TokenFile or TokenCallback";
        }

        if (Certificate is null && !IsOfPrincipal && Authorities is not null && Scheme != Uri.UriSchemeHttps)
        {
            return "Authorities belong to a Certificate or to Credentials, and neither is set";
        }

        if (Credentials is not null && (Certificate is not null || Gateways.Count == 0))
        {
            return Certificate is not null ? "Credentials and Certificate are both set; use one of them" : "Credentials need Gateways: the HTTP ports of nodes, as HOST:PORT";
        }

        return ReturnAfter < MinReturnAfter || ReturnAfter > MaxReturnAfter
            ? $"ReturnAfter is {ReturnAfter}; it must be {MinReturnAfter.TotalSeconds:0} s to {MaxReturnAfter.TotalDays:0} day"
            : null;
    }

    /// <summary>A copy with other gateways, and without a connection string.</summary>
    internal QuicksilverClientOptions With(IEnumerable<string> gateways)
    {
        var copy = (QuicksilverClientOptions)MemberwiseClone();
        (copy._gateways, copy.ConnectionString) = ([.. gateways], null);
        return copy;
    }

    internal GatewayLinkOptions ToLinkOptions(PeerTransport? transport = null) => new()
    {
        Gateways = Gateways.Count > 0 ? [.. Gateways] : [UseHttp ? DefaultHttpGateway : DefaultGateway],
        ResponseTimeout = ResponseTimeout, Transport = transport,
        UseFrames = UseFrames, RequiresFrames = RequiresFrames, HasUrls = Scheme is not null,
    };
}
