using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Operator;

/// <summary>
/// The right to stop a member of a spread hub, which one operator has at a time: a key at the hub, with a time to live. It covers the
/// time from an operator's check of the members until the others can see that its member is down. Not safe for concurrent use.
/// </summary>
/// <param name="holder">Differs between the releases.</param>
/// <param name="certificate">Path of the operator's own.</param>
internal sealed class HubTurn(string holder, string certificate, TimeProvider time)
{
    private const string Keyspace = "helm-operator";
    private const string Key = "turn";

    /// <summary>How long after taking the turn a stop may begin.</summary>
    private static readonly TimeSpan Usable = TimeSpan.FromMinutes(1);

    /// <summary>Leaves time for the eviction, and for the pod's grace period of a minute.</summary>
    private static readonly TimeSpan Life = TimeSpan.FromMinutes(3);

    private (long At, Revision Revision)? _taken;

    public bool IsUsable => _taken is { At: var at } && time.GetElapsedTime(at) < Usable;

    /// <summary>Returns the other holder if it is known, and otherwise null.</summary>
    public async Task<string?> TakeAsync(IReadOnlyList<string> gateways, CancellationToken cancellation)
    {
        await using var client = OperatorClient.Open(gateways, certificate, time);
        var keyspace = await client.EnsureKeyspaceAsync(Keyspace, cancellation);
        var entry = await keyspace.GetAsync(Key, ReadOptions.Linearizable, cancellation);
        if (entry is not null && entry.Text != holder)
        {
            return entry.Text;
        }

        var began = time.GetTimestamp();
        WriteOptions options = new() { IfAbsent = entry is null, IfRevision = entry?.Revision, TimeToLive = Life };
        var result = await keyspace.PutAsync(Key, holder, options, cancellation);
        _taken = result.Status == CommitStatus.Committed ? (began, result.Revision) : null;
        return null;
    }

    /// <summary>Does nothing without the turn. After a failure the turn expires.</summary>
    public async Task ReturnAsync(IReadOnlyList<string> gateways, CancellationToken cancellation)
    {
        if (_taken is { Revision: var revision })
        {
            // First, because the key may be gone even if the call fails.
            _taken = null;
            await using var client = OperatorClient.Open(gateways, certificate, time);
            await client.Keyspace(Keyspace).DeleteAsync(Key, new() { IfRevision = revision }, cancellation);
        }
    }
}
