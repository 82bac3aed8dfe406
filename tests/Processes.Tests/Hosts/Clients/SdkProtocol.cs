using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>The SDK of this build.</summary>
internal sealed class SdkProtocol : IProtocol
{
    private readonly QuicksilverClient _client;

    private SdkProtocol(QuicksilverClient client) => _client = client;

    /// <summary>With one gateway it uses that node only, also if another one leads.</summary>
    public static SdkProtocol WithCertificate(HostCluster cluster, IReadOnlyList<Host> nodes, TimeSpan deadline) => Connect(
        new() { Certificate = cluster.Certificate, FollowLeader = nodes.Count > 1 }, nodes.Select(node => node.Gateway), deadline);

    public static SdkProtocol WithCredentials(HostCluster cluster, Host node, TimeSpan deadline) =>
        Connect(new() { Credentials = cluster.Credentials }, [node.Http], deadline);

    public static SdkProtocol Connect(QuicksilverClientOptions options, IEnumerable<string> gateways, TimeSpan? deadline = null)
    {
        options.Deadline = deadline ?? Limits.Call;
        foreach (var gateway in gateways)
        {
            options.Gateways.Add(gateway);
        }

        return new(new(options, TimeProvider.System, NullLoggerFactory.Instance));
    }

    public async Task<Reply> WriteAsync(string key, string value)
    {
        try
        {
            return new(CallOutcome.Done, Revision: (await _client.Keyspace(HostCluster.Keyspace).PutAsync(key, value)).Revision);
        }
        catch (QuicksilverException e)
        {
            return new(e.Outcome == WriteOutcome.NotCommitted ? CallOutcome.Failed : CallOutcome.Unknown, Error: $"{e.Code}: {e.Message}");
        }
    }

    public async Task<Reply> ReadAsync(string key, CallKind kind)
    {
        var options = kind switch
        {
            CallKind.LocalRead => ReadOptions.Eventual,
            CallKind.SessionRead => ReadOptions.Session,
            _ => ReadOptions.Linearizable,
        };
        try
        {
            var entry = await _client.Keyspace(HostCluster.Keyspace).GetAsync(key, options);
            return new(CallOutcome.Done, entry?.Text, entry?.Revision ?? Revision.None);
        }
        catch (QuicksilverException e)
        {
            return new(CallOutcome.Failed, Error: $"{e.Code}: {e.Message}");
        }
    }

    public ValueTask DisposeAsync() => _client.DisposeAsync();
}
