using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>Who asks a node, and the node.</summary>
/// <param name="Principal">Null for whoever may do everything.</param>
/// <param name="Self">What the node is.</param>
/// <param name="NotReady">Why the node should get no requests now, or null. A principal only hears that it is so.</param>
internal sealed record NodeCaller(INodeCalls Node, string? Principal, GatewayHello Self, string? NotReady)
{
    /// <summary>The name of the caller's certificate, or of a principal's user, for the change log; null without one.</summary>
    internal string? Writer { get; init; }

    /// <summary>The <see cref="CredentialId"/> with which <see cref="Principal"/> was authenticated.</summary>
    internal string? Credential { get; init; }

    /// <summary>As <see cref="Credential"/>, for a change: with the caller's token, if the hub checks that itself.</summary>
    internal string? CredentialForHub { get; init; }

    /// <summary>How many writes of the request are within the caller's limit, and the outcome of those behind them; null if all are.</summary>
    internal (int Admitted, CommitOutcome Others)? Limited { get; init; }
}

/// <summary>
/// Where the HTTP API below <c>/v1</c> gets its data from. Its methods throw <see cref="QuicksilverException"/> (CredentialsNeeded, AccessDenied) for
/// callers that may not.
/// </summary>
internal interface IApiClients
{
    /// <summary>A client for one request, with the rights of whoever sent it.</summary>
    /// <param name="session">The session to continue; null for a new one.</param>
    /// <param name="writes">How many writes the request has; 0 for a read. Throws <see cref="QuicksilverException"/> (Overloaded) for a caller who sends too many.</param>
    ValueTask<IQuicksilverClient> OpenAsync(HttpContext request, SessionToken? session, int writes);

    /// <summary>Throws where the sender of a request is nobody, or is nobody any more: his token has expired, or his key was removed.</summary>
    ValueTask CheckAsync(HttpContext request);

    /// <summary>Is told once that an open request is a watch, which has a limit of its own. Throws <see cref="QuicksilverException"/> (Overloaded) for a caller with too many.</summary>
    void OnWatch(HttpContext request)
    {
    }

    /// <summary>Hears of a request that its sender had no right to.</summary>
    /// <param name="why">As the sender hears it.</param>
    void OnRefused(HttpContext request, string why);
}

/// <summary>The node that the API answers for.</summary>
internal interface IApiNode : IApiClients
{
    /// <summary>True where only programs of this machine reach the node, which need no credentials.</summary>
    bool IsLocal { get; }

    /// <summary>True for a node without certificates that serves the containers and programs of one machine, as in Compose.</summary>
    internal bool IsInLocalContainer => false;

    /// <summary>As <see cref="IApiClients.OpenAsync"/>, for a client that has sessions and retries of its own.</summary>
    /// <param name="writes">Null for a request that no limit counts.</param>
    ValueTask<NodeCaller> CallAsync(HttpContext request, int? writes);

    /// <summary>Who sent a request, and his rights as the policies write them; null for whoever may do everything.</summary>
    ValueTask<(string Principal, IReadOnlyList<string> Rights)?> FindCallerAsync(HttpContext request);

    /// <summary>The state of the node.</summary>
    ValueTask<NodeStatus> StatusAsync(HttpContext request);
}
