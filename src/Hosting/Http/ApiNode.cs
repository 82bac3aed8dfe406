using System.Diagnostics.Metrics;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>Gives the API the SDK over this node, in this process: answers, retries and errors are the same in every language.</summary>
internal sealed class ApiNode : IApiNode, IFlagAccess, IReportNode, IWatchedNode, IAsyncDisposable
{
    /// <summary>Calls in one process cost nothing that merging them could save.</summary>
    private readonly QuicksilverClientOptions _options;

    /// <summary>A fence lasts until an operator acts, so a write at a fenced node is not retried for long.</summary>
    private readonly QuicksilverClientOptions _fencedWrites = OptionsWith(TimeSpan.FromSeconds(1));

    private readonly NodeSettings _settings;
    private readonly NodeEngines _engines;
    private readonly NodeCalls _calls;
    private readonly GatewayHello _self;
    private readonly LocalLink _link;
    private readonly TokenReader _tokens;
    private readonly FlagTickets _tickets;
    private readonly RefusalLog _audit;
    private readonly PrincipalLimits _limits;
    private readonly AccessGate _access;
    private readonly HttpRights _certificates;
    private readonly ReaderIntake _readers;
    private readonly TimeProvider _time;
    private readonly Counter<long> _evaluations;

    public ApiNode(NodeSettings settings, NodeEngines engines, NodeCalls calls, TimeProvider time, ILoggerFactory loggers)
    {
        _evaluations = engines.Meter.CreateCounter<long>(
            "quicksilver.flag.evaluations", description: "Requests of OpenFeature for one flag, by keyspace, flag and result.");
        _settings = settings;
        _options = OptionsWith(settings.Patience ?? QuicksilverClientOptions.DefaultDeadline);
        _engines = engines;
        _time = time;
        _calls = calls;
        _self = new("", "", settings.NodeId, settings.Region, settings.Role, []);
        _link = new(time);
        _link.Open(calls, settings.ToRuntime());
        _access = new(engines.Node);
        _certificates = new(settings, engines, calls, time);
        _audit = new(time, loggers);
        _tokens = engines.Tokens.Reader;
        _tickets = new(time, settings.Region.Value);
        _limits = new(time);
        _readers = new(engines.Node, calls);
        engines.Node.Readers.Start();
    }

    private static QuicksilverClientOptions OptionsWith(TimeSpan deadline) => new()
    {
        Deadline = deadline, MergeCommits = false, MergeReads = false, FollowLeader = false, MaxReadBytes = Limits.MaxReadBytes,
    };

    /// <summary>Who sent a request, as it was found out last.</summary>
    private sealed record Sender(Authenticated? Caller);

    /// <summary>Marks a request of a secured node whose client was opened without a principal.</summary>
    private sealed class OpenedWithAllRights
    {
        public static readonly OpenedWithAllRights Mark = new();
    }

    /// <inheritdoc/>
    public bool IsLocal => _settings.Transport is null && IPAddress.IsLoopback(_settings.Listening);

    /// <summary>No other machine can reach a node by a name below <c>localhost</c>.</summary>
    bool IApiNode.IsInLocalContainer =>
        _settings.Transport is null && _settings.AdvertisedGateway?.Contains(".localhost:", StringComparison.OrdinalIgnoreCase) == true;

    /// <inheritdoc/>
    public async ValueTask<IQuicksilverClient> OpenAsync(HttpContext request, SessionToken? session, int writes)
    {
        var (caller, _) = await AdmitAsync(request, writes).ConfigureAwait(false);
        if (writes == 0)
        {
            ThrowIfCannotRead();
        }

        if (caller is null && _settings.Transport is not null)
        {
            request.Features.Set(OpenedWithAllRights.Mark);
        }

        var author = writes > 0 ? AuthorOf(request, caller) : null;
        var state = new Session(_time)
        {
            OnBehalf = caller?.Principal, Credential = (writes > 0 ? CredentialForHub(request, caller) : null) ?? caller?.Credential,
            Writer = author is null ? null : () => author,
        };
        var options = writes > 0 && _engines.Node.Store.Fence.Unconfirmed is not null ? _fencedWrites : _options;
        var link = _certificates.FindLink(CertificateToLog(request, caller?.Principal)) ?? _link;
        return new QuicksilverClient(link, options, _time, session: state) { Session = session };
    }

    /// <inheritdoc/>
    public void OnWatch(HttpContext request) =>
        request.Features.Get<PrincipalLimits.Admission>()?.CountAsWatch(WatchStreams.IsSecond(request.Request));

    /// <inheritdoc/>
    public string Name => _settings.NodeId.Value;

    /// <inheritdoc/>
    public string Region => _settings.Region.Value;

    /// <inheritdoc/>
    public string Address => field ??= new IPEndPoint(_settings.Address, _settings.Ports.Http).ToString();

    /// <inheritdoc/>
    public bool IsPaused => _engines.Monitor.IsPaused;

    /// <inheritdoc/>
    public Staleness Staleness => _engines.Monitor.Staleness;

    /// <inheritdoc/>
    public int MaxWatches => _settings.MaxWaiters;

    /// <inheritdoc/>
    public string? FindStaleness(HttpContext request) =>
        (_settings.Role == NodeRole.Hub ? _engines.Monitor.NotReady : _engines.Monitor.NotPreferred) is not { } reason ? Staleness.Describe()
        : NodeSecurity.IsTrusted(request, _settings) ? reason
        : "it is paused or not ready; see 'qs status'";

    /// <inheritdoc/>
    public async ValueTask CheckAsync(HttpContext request)
    {
        // A watch asks for each event, and a new feature makes the request look up all others again.
        var caller = await AuthenticateAsync(request).ConfigureAwait(false);
        if (caller is not null && request.Features.Get<OpenedWithAllRights>() is not null)
        {
            throw CertificateRights.LimitedMeanwhile();
        }

        if (request.Features.Get<Sender>() is not { } known || known.Caller != caller)
        {
            request.Features.Set(new Sender(caller));
        }
    }

    /// <inheritdoc/>
    public async ValueTask<NodeCaller> CallAsync(HttpContext request, int? writes)
    {
        var (caller, admission) = await AdmitAsync(request, writes).ConfigureAwait(false);
        var principal = caller?.Principal;
        var reason = _engines.Monitor.NotPreferred;
        var calls = _certificates.CallsOf(CertificateToLog(request, principal));

        // It names files and other nodes.
        return new(
            calls, principal, _self,
            reason is null || principal is null ? reason : $"{Health.ReadyPath} gives the reason to callers with a certificate")
        {
            Writer = writes > 0 ? AuthorOf(request, caller) : caller?.Writer, Limited = admission?.Limited, Credential = caller?.Credential,
            CredentialForHub = writes > 0 || IsAdministration(request) ? CredentialForHub(request, caller) : null,
        };
    }

    /// <inheritdoc/>
    public ValueTask<bool> ReportAsync(NodeCaller caller, KeyspaceName keyspace, ReaderReport report, CancellationToken cancellation)
    {
        ThrowIfCannotRead();
        (caller.Node as LoggedCalls)?.OnReport(keyspace);
        return _readers.TakeAsync(keyspace, report, caller.Principal, caller.Credential, cancellation);
    }

    /// <inheritdoc/>
    public (bool IsStaged, bool IsRing) StagingOf(KeyspaceId keyspace)
    {
        using var view = _engines.Node.Store.AcquireView();
        return view.FindKeyspace(keyspace)?.Name.Value is { } name
            ? (_engines.Node.Store.Rollouts.Of(view).Find(name) is not null, RolloutNames.AsRing(name) is not null)
            : default;
    }

    /// <summary>The client in this process would retry until its deadline, while the caller could use another node.</summary>
    private void ThrowIfCannotRead()
    {
        if (_engines.CannotRead)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"{ReadHandler.NoData}. Use another node, or retry later.");
        }
    }

    private AccessRule? LimitsOf(string principal) =>
        _access.Current()?.FindRule(principal, PrincipalSet.Is(principal) ? _access.Now : LogTime.None);

    /// <summary>
    /// The certificate of a caller that acts with all rights, if certificates are judged at all. Reading its name takes time.
    /// </summary>
    private PeerName? CertificateToLog(HttpContext request, string? principal) =>
        principal is null && _engines.Certificates.Mode != CertificateMode.All ? NodeSecurity.NameOf(request) : null;

    private static bool IsAdministration(HttpContext request) => request.Request.Path.Value?.StartsWith("/quicksilver.admin.", StringComparison.Ordinal) == true;

    /// <summary>Of a request that was authenticated; null if it has only a certificate.</summary>
    private static string? BearerOf(HttpContext request) =>
        request.Request.Headers.Authorization.ToString() is { Length: > 0 } header ? header["Bearer ".Length..].Trim() : null;

    /// <summary>Null unless the hub checks the caller's token itself. It cannot do so for an issuer that is only for regions.</summary>
    private string? CredentialForHub(HttpContext request, Authenticated? caller) =>
        caller is { IsRegional: false } && _settings.Role != NodeRole.Hub && _engines.Certificates.Mode != CertificateMode.All
            && BearerOf(request) is { } token ? CredentialId.WithToken(caller.Credential, token) : null;

    private static string? AuthorOf(HttpContext request, Authenticated? caller) =>
        caller is null && NodeSecurity.NameOf(request) is { } name ? Author.Of(name) : caller?.Writer;

    /// <summary>Who asks, as <see cref="FindPrincipalAsync"/>; counts until the request ends.</summary>
    private async ValueTask<(Authenticated? Caller, PrincipalLimits.Admission? Admission)> AdmitAsync(HttpContext request, int? writes)
    {
        try
        {
            var caller = await FindPrincipalAsync(request).ConfigureAwait(false);
            if (caller?.Writer is not null && request.Features.Get<Sender>() is null)
            {
                // For the log of refusals.
                request.Features.Set(caller);
            }

            if (caller is not { Principal: var principal } || writes is not { } count)
            {
                return (caller, null);
            }

            return (caller, _limits.Admit(request, principal, LimitsOf(principal), count));
        }
        catch (QuicksilverException e)
        {
            _calls.Outcomes.CountRefusal(e.Code);
            throw;
        }
    }

    /// <inheritdoc/>
    public async ValueTask<(string Principal, IReadOnlyList<string> Rights)?> FindCallerAsync(HttpContext request)
    {
        if (await FindPrincipalAsync(request).ConfigureAwait(false) is not { Principal: var principal })
        {
            return null;
        }

        using var view = _engines.Node.Store.AcquireView();
        return (principal, _access.Find(view, principal)?.Lines ?? []);
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> AllowedOrigins => _settings.FlagOrigins;

    /// <inheritdoc/>
    public string DefaultKeyspace => _settings.FlagKeyspace.Value;

    /// <inheritdoc/>
    async ValueTask<FlagCaller> IFlagAccess.AdmitAsync(HttpContext request, string keyspace, bool isStream, string? ticket)
    {
        async ValueTask<string?> ReadPrincipalAsync() => ticket is null
            ? (await AuthenticateAsync(request).ConfigureAwait(false))?.Principal
            : _tickets.FindPrincipal(ticket, keyspace, _access.Current(), request.Request.IsHttps);

        var principal = await ReadPrincipalAsync().ConfigureAwait(false);
        if (principal is not null)
        {
            var name = PrincipalSet.Shown(principal);
            request.Response.RegisterForDispose(_limits.Take(isStream ? $"{name} (event streams)" : name, LimitsOf(principal), 0));
        }

        ThrowIfCannotRead();
        _certificates.OnFlags(CertificateToLog(request, principal), keyspace);
        var next = principal is null || isStream ? null : await CreateTicketAsync(request, principal, keyspace).ConfigureAwait(false);
        return new(new QuicksilverClient(_link, _options, _time), async () => FindFlagRights(await ReadPrincipalAsync().ConfigureAwait(false), keyspace))
        {
            HasEvents = principal is null || next is not null, Ticket = next,
        };
    }

    /// <inheritdoc/>
    string? IFlagAccess.FindUnfinishedLoad(string keyspace, IReadOnlyList<string> prefixes)
    {
        using var view = _engines.Node.Store.AcquireView();
        return KeyspaceName.TryParse(keyspace, out var name) && view.FindKeyspace(name) is { } found
            ? UnfinishedLoads.Find(view, found.Id, WatchPrefixes.Of([.. prefixes.DefaultIfEmpty("").Select(Encoding.UTF8.GetBytes)]))
            : null;
    }

    /// <inheritdoc/>
    void IFlagAccess.CountEvaluation(string keyspace, string flag, bool isEnabled) =>
        _evaluations.Add(1, new("keyspace", keyspace), new("flag", flag), new("result", isEnabled ? "on" : "off"));

    private async ValueTask<string?> CreateTicketAsync(HttpContext request, string principal, string keyspace)
    {
        if (BearerOf(request) is not { } bearer)
        {
            return null;
        }

        if (StaticSecret.KeyOf(bearer) is { } secret)
        {
            return FlagTickets.Create(principal, secret, keyspace);
        }

        // The ticket of a token differs by node and token, and the ETag with it. Only browsers need one; other callers keep their 304.
        return request.Request.Headers.ContainsKey("Sec-Fetch-Mode") && await AuthenticateAsync(request).ConfigureAwait(false) is { } caller
            ? _tickets.Create(caller, bearer, keyspace)
            : null;
    }

    private FlagRights FindFlagRights(string? principal, string keyspace)
    {
        if (principal is null)
        {
            return FlagRights.All;
        }

        using var view = _engines.Node.Store.AcquireView();
        if (_access.Admit(view, principal, out var who) is { } refusal)
        {
            throw new QuicksilverException(QuicksilverErrorCode.NotYet, $"{refusal.Problem}.");
        }

        var target = _access.RightsOf(view, keyspace);
        return who.ForFlags(target) is { IsEmpty: false } flags ? new(flags, who.For(AccessRight.Read, target))
            : _access.FindStale(view, principal, target) is { } stale
            ? throw new QuicksilverException(QuicksilverErrorCode.NotYet, $"{stale.Problem}.")
            : who.Sees(target) ? throw new QuicksilverException(
                QuicksilverErrorCode.AccessDenied,
                $"'{PrincipalSet.Shown(principal)}' may not evaluate flags of keyspace '{Names.Shown(keyspace)}'. "
                + $"Give it the right with 'qs access grant {(PrincipalSet.Is(principal) ? "PRINCIPAL" : principal)} "
                + $"--evaluate {Names.Shown(target.Name)}'.")
            : throw FlagApi.NoKeyspace(keyspace);
    }

    /// <summary>Whether who asks over HTTP may see figures of the node.</summary>
    public async ValueTask<bool> IsOperatorAsync(HttpContext request)
    {
        if (NodeSecurity.IsTrusted(request, _settings) && _certificates.MayOperate(NodeSecurity.NameOf(request)))
        {
            return true;
        }

        try
        {
            await StatusAsync(request).ConfigureAwait(false);
            return true;
        }
        catch (QuicksilverException e)
        {
            OnRefused(request, $"/metrics: {e.Message}");
            return false;
        }
    }

    /// <inheritdoc/>
    public void OnRefused(HttpContext request, string why)
    {
        // The warm-up calls this port with the node's own certificate, and expects the refusal.
        if (_engines.Monitor.IsWarmingUp && NodeSecurity.NameOf(request) is { IsNode: true } caller && caller.Name == _settings.NodeId)
        {
            return;
        }

        _audit.Refused(
            request.Connection.RemoteIpAddress, request.Request.Method, why,
            Author.ShownUserOf((request.Features.Get<Sender>()?.Caller ?? request.Features.Get<Authenticated>())?.Writer));
    }

    /// <inheritdoc/>
    public async ValueTask<NodeStatus> StatusAsync(HttpContext request)
    {
        if (await FindPrincipalAsync(request).ConfigureAwait(false) is { Principal: var principal })
        {
            using var view = _engines.Node.Store.AcquireView();
            if (_access.Find(view, principal)?.May(AccessRight.Operate) != true)
            {
                throw new QuicksilverException(
                    QuicksilverErrorCode.AccessDenied, $"'{PrincipalSet.Shown(principal)}' may not see the state of nodes.");
            }
        }
        else if (!_certificates.MayOperate(NodeSecurity.NameOf(request)))
        {
            throw CertificateRights.Denied("This caller may not see the state of nodes");
        }

        return _engines.Monitor.Status;
    }

    /// <summary>Who asks; null for whoever is trusted with everything. Known already where the request was checked.</summary>
    private ValueTask<Authenticated?> FindPrincipalAsync(HttpContext request) =>
        request.Features.Get<Sender>() is { } sender ? new(sender.Caller) : AuthenticateAsync(request);

    private async ValueTask<Authenticated?> AuthenticateAsync(HttpContext request)
    {
        const string Scheme = "Bearer ";
        if (request.Request.Headers.Authorization.ToString() is { Length: > 0 } header)
        {
            if (_engines.Node.IsEmpty)
            {
                throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"{ReadHandler.NoData}. It cannot check credentials before.");
            }

            return header.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
                ? await _tokens.AuthenticateAsync(
                    header[Scheme.Length..].Trim(), _engines.Node.Store.Progress.Cluster, request.Request.IsHttps,
                    request.Request.Headers[RenewedToken.PrincipalHeader]).ConfigureAwait(false)
                : throw new QuicksilverException(
                    QuicksilverErrorCode.CredentialsNeeded,
                    "The header Authorization must be 'Bearer TOKEN'. A proxy that checks passwords itself must remove the header (nginx: proxy_set_header Authorization '').");
        }

        if (NodeSecurity.NameOf(request) is { IsNode: true } node && _settings.Transport is { AllowsPlain: false })
        {
            throw new QuicksilverException(QuicksilverErrorCode.AccessDenied, $"The certificate of node {node.Name} is for the node. Use one that was made with qs certificates application.");
        }

        if (!NodeSecurity.IsTrusted(request, _settings))
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.CredentialsNeeded, "This cluster needs credentials. Send a token in the header Authorization (qs access token), or use a certificate of the cluster.");
        }

        var certificate = NodeSecurity.NameOf(request);
        return _certificates.ActsAsPrincipal(certificate) ? new(certificate!.Principal, CredentialId.Certificate) : null;
    }

    public async ValueTask DisposeAsync()
    {
        await _link.DisposeAsync().ConfigureAwait(false);
        await _certificates.DisposeAsync().ConfigureAwait(false);
    }
}
