using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Gives the API the SDK over one link to the cluster, which is made when somebody first asks, and goes on with another gateway by itself.</summary>
internal sealed class ClusterClients : IApiClients, IAsyncDisposable
{
    private readonly QuicksilverClientOptions _options;
    private readonly AdminConnection _connection;

    /// <summary>Null unless the dashboard runs as a principal, whose reads and writes are not relayed as administration.</summary>
    private readonly GatewayLink? _ofPrincipal;
    private readonly SignIn _signIn;
    private readonly KeyUsers _users;
    private readonly AuditLog _log;
    private readonly RefusalLog _refusals;
    private readonly PrincipalLimits _limits;
    private readonly TimeProvider _time;

    public ClusterClients(
        DashboardOptions options, KnownGateways known, SignIn signIn, KeyUsers users, AuditLog log, TimeProvider time,
        ILoggerFactory loggers)
    {
        (_signIn, _log, _time) = (signIn, log, time);
        _refusals = new(time, loggers);
        _limits = new(time, "dashboard");
        _users = users;
        _options = new() { Deadline = options.Deadline, FollowLeader = false, MaxReadBytes = Limits.MaxReadBytes };
        _connection = new(options.GivenGateways, options.Certificate, time, loggers)
        {
            HubFirst = options.Relay is null ? known : null, Relay = options.Relay,
        };
        _ofPrincipal = options.Relay?.OpenLink();
    }

    private string[] UserNames => [.. _users.Current.Select(user => user.Name)];

    /// <summary>Without them, a write through a region would need that region's right to write too. Null without a certificate.</summary>
    private WriteTokens? Tokens => field ??= _connection.Transport is { } transport ? new(transport) : null;

    private GatewayLink Link => _ofPrincipal ?? _connection.Link;

    /// <summary>Only <see cref="ReaderLists"/> may walk over it: a connection has one walk at a time.</summary>
    public AdminConnection Connection => _connection;

    /// <inheritdoc/>
    public ValueTask<IQuicksilverClient> OpenAsync(HttpContext request, SessionToken? session, int writes) =>
        new(Open(request, session, writes));

    /// <inheritdoc/>
    public void OnWatch(HttpContext request) => request.Features.Get<PrincipalLimits.Admission>()?.CountAsWatch();

    private LoggedClient Open(HttpContext request, SessionToken? session, int writes)
    {
        if (_signIn.NameOf(request.Request) is not { } user)
        {
            // Nodes count only the requests that they authenticate themselves.
            var (caller, rights) = (request.Features.Get<CallerIdentity>() ?? throw SignedOut(), request.Features.Get<CallerRights>()!);
            _limits.Admit(request, caller.Principal, new() { MaxCalls = rights.MaxCalls, MaxWrites = rights.MaxWrites }, writes);
            return OpenFor(caller, session);
        }

        var client = new QuicksilverClient(Link, _options, _time) { Session = session };
        client.SessionState.Writer = () => _connection.Transport is { } transport ? Author.Of(transport.Current.Name, user) : null;
        client.SessionState.Tokens = Tokens;
        return new LoggedClient(client, user, UserNames, _log);
    }

    /// <summary>The nodes enforce the rights of the person's principals, and check that their trust rules still exist.</summary>
    private LoggedClient OpenFor(CallerIdentity caller, SessionToken? session)
    {
        var state = new Session(_time)
        {
            OnBehalf = caller.Principal, Credential = caller.Credential, Writer = () => caller.Writer, Tokens = Tokens,
        };
        var client = new QuicksilverClient(Link, _options, _time, session: state) { Session = session };
        return new(client, caller.Writer!, UserNames, _log);
    }

    /// <summary>With all rights of the dashboard's certificate.</summary>
    public IQuicksilverClient OpenOwn() => new QuicksilverClient(Link, _options, _time, session: new(_time) { Tokens = Tokens });

    /// <inheritdoc cref="NewestAccess.ReadAsync(LinkSession, TimeProvider)"/>
    public async Task<NewestAccess?> ReadNewestAccessAsync()
    {
        var session = await Link.ConnectAsync(_options.Deadline, CancellationToken.None).ConfigureAwait(false);

        // A node tells these rows only at its gateway.
        return session.Node is GrainCalls ? await NewestAccess.ReadAsync(session, _time).ConfigureAwait(false) : null;
    }

    /// <inheritdoc/>
    public ValueTask CheckAsync(HttpContext request) =>
        _signIn.NameOf(request.Request) is null && request.Features.Get<CallerIdentity>() is null ? throw SignedOut() : default;

    private static QuicksilverException SignedOut() =>
        new(QuicksilverErrorCode.CredentialsNeeded, "You are not signed in any more. Open the dashboard with its whole address.");

    /// <inheritdoc/>
    public void OnRefused(HttpContext request, string why)
    {
        // DashboardSite and PersonGate log what they refuse, and the cluster refuses nothing to a certificate.
        if (request.Features.Get<CallerIdentity>() is { } caller)
        {
            _refusals.Refused(request.Connection.RemoteIpAddress, request.Request.Method, $"'{caller.Writer}': {why}");
        }
    }

    /// <summary>Logs and refuses a change of a keyspace that this dashboard does not change.</summary>
    public void ThrowIfReserved(HttpContext request, KeyspaceName keyspace, DashboardOptions options)
    {
        if (Guard.ProblemOfKeyspace(keyspace.Value, options) is { } problem)
        {
            OnRefused(request, problem);
            throw new QuicksilverException(QuicksilverErrorCode.AccessDenied, problem, WriteOutcome.NotCommitted);
        }
    }

    /// <summary>True if the caller may know the names and states of regions, and all keyspaces.</summary>
    public static bool SeesCluster(HttpContext request) =>
        request.Features.Get<CallerRights>()?.Operations.Contains(AdminOperation.SeeCluster) != false;

    public ValueTask DisposeAsync() =>
        new(Task.WhenAll(_connection.DisposeAsync().AsTask(), _ofPrincipal?.DisposeAsync().AsTask() ?? Task.CompletedTask));
}
