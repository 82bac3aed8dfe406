using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Gives the API the SDK over one link to the cluster, which is made when somebody first asks, and goes on with another gateway by itself.</summary>
internal sealed class ClusterClients : IApiClients, IAsyncDisposable
{
    private readonly QuicksilverClientOptions _options;
    private readonly AdminConnection _connection;
    private readonly SignIn _signIn;
    private readonly string[] _users;
    private readonly AuditLog _log;
    private readonly TimeProvider _time;

    public ClusterClients(DashboardOptions options, KnownGateways known, SignIn signIn, AuditLog log, TimeProvider time, ILoggerFactory loggers)
    {
        (_signIn, _log, _time) = (signIn, log, time);
        _users = [.. options.Users.Select(user => user.Name)];
        _options = new() { Deadline = options.Deadline, FollowLeader = false, MaxReadBytes = Limits.MaxReadBytes };
        _connection = new(options.GivenGateways, options.Certificate, time, loggers) { HubFirst = known };
    }

    /// <summary>For <see cref="ReaderLists"/> alone: a connection has one walk at a time.</summary>
    public AdminConnection Connection => _connection;

    /// <inheritdoc/>
    public async ValueTask<IQuicksilverClient> OpenAsync(HttpContext request, SessionToken? session, int writes)
    {
        await CheckAsync(request).ConfigureAwait(false);
        var user = _signIn.NameOf(request.Request)!;
        var client = new QuicksilverClient(_connection.Link, _options, _time) { Session = session };
        client.SessionState.Writer = () => _connection.Transport is { } transport ? Author.Of(transport.Current.Name, user) : null;
        return new LoggedClient(client, user, _users, _log);
    }

    /// <inheritdoc/>
    public ValueTask CheckAsync(HttpContext request) => _signIn.NameOf(request.Request) is null
        ? throw new QuicksilverException(QuicksilverErrorCode.CredentialsNeeded, "You are not signed in any more. Open the dashboard with its whole address.")
        : default;

    /// <inheritdoc/>
    public void OnRefused(HttpContext request, string why)
    {
        // DashboardSite logs what it refuses, and the cluster refuses nothing to a certificate.
    }

    public ValueTask DisposeAsync() => _connection.DisposeAsync();
}
