using System.Text;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>What the <see cref="IIdentityGrain"/> says. Its methods throw <see cref="QuicksilverException"/> without an answer.</summary>
internal sealed class NodeVerdicts
{
    private readonly DashboardOptions _options;
    private readonly ClusterClients _clients;
    private readonly SignOuts _signOuts;
    private readonly LastAnswers<string, string?> _issuers;
    private readonly LastAnswers<PersonRequest, PersonVerdict> _people;
    private readonly LastAnswers<bool, CallerRights?> _own;

    public NodeVerdicts(DashboardOptions options, ClusterClients clients, SignOuts signOuts, TimeProvider time)
    {
        (_options, _clients, _signOuts) = (options, clients, signOuts);
        _issuers = new(name => AskAsync(node => node.FindIssuer(name)), time);
        _people = new(person => AskAsync(node => node.Match(person)), time);

        _own = new(_ => AskOwnAsync(), time);
    }

    /// <summary>What the dashboard itself may do; null if it has all rights.</summary>
    public async Task<CallerRights?> DescribeOwnAsync(CancellationToken cancellation) =>
        _options.Relay is null && (_clients.Connection.Transport is not { Current.Name.HasAllRights: false } || _clients.Connection.Link.Current is null)
            ? null
            : await _own.GetAsync(true, mayBeOld: true, cancellation).ConfigureAwait(false);

    private async Task<CallerRights?> AskOwnAsync()
    {
        try
        {
            // The node puts in the caller that it has authenticated.
            return await AskAsync(node => node.Describe(new("", "", null))).ConfigureAwait(false);
        }
        catch (QuicksilverException) when (_options.Relay is null)
        {
            // A node knows no principal for a certificate that has all rights. It judges each call in any case.
            return null;
        }
    }

    /// <summary>The issuer of this dashboard; null if the cluster does not have it.</summary>
    public async Task<Issuer?> FindIssuerAsync(CancellationToken cancellation) =>
        await _issuers.GetAsync(_options.SignIn!.Issuer, mayBeOld: true, cancellation).ConfigureAwait(false) is { } row
            ? Issuer.Read(Encoding.ASCII.GetBytes(row))
            : null;

    /// <summary>Includes a sign-out that this dashboard knows, and the node does not.</summary>
    /// <param name="mayBeOld">False before a change.</param>
    public async Task<PersonVerdict> JudgeAsync(Person person, bool mayBeOld, CancellationToken cancellation)
    {
        var request = new PersonRequest(_options.SignIn!.Issuer, person.Claims, person.Name, person.As, person.Signer) { IsSignerOther = person.IsSignerOther };
        var verdict = await _people.GetAsync(request, mayBeOld, cancellation).ConfigureAwait(false);
        return verdict with { SignedOut = _signOuts.Note(person, verdict.SignedOut) };
    }

    private async Task<T> AskAsync<T>(Func<IIdentityGrain, ValueTask<T>> ask)
    {
        for (var isRetry = false; ; isRetry = true)
        {
            var session = await _clients.Connection.Link.ConnectAsync(_options.Deadline, CancellationToken.None).ConfigureAwait(false);
            try
            {
                var node = session.Grains.GetGrain<IIdentityGrain>(0);
                return await ask(node).AsTask().WaitOrAbandonAsync(session).ConfigureAwait(false);
            }
            catch (Exception) when (!isRetry && session.Lost.IsCancellationRequested)
            {
                // The link changes to another gateway.
            }
            catch (Exception e) when (e is not (QuicksilverException or OutOfMemoryException))
            {
                throw Unavailable($"{session.Gateway} has not answered what you may do: {e.Message}");
            }
        }
    }

    private static QuicksilverException Unavailable(string why) => new(QuicksilverErrorCode.Unavailable, why, WriteOutcome.NotCommitted);
}
