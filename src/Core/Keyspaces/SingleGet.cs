using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The call for one key. A keyspace uses it again for its next get, in place of a new closure. For one get at a time.</summary>
internal sealed class SingleGet
{
    private readonly ByteWriter _packed = new(32);
    private readonly Session _session;

    public SingleGet(Session session) => (_session, Call) = (session, Send);

    public Func<KeyspaceInfo, INodeCalls, ValueTask<GetManyAnswer>> Call { get; }

    public (Key Key, ReadOptions Options, bool MayDefer) Read { get; set; }

    private ValueTask<GetManyAnswer> Send(KeyspaceInfo keyspace, INodeCalls node)
    {
        // As ReadBlocks.PackKeys. The request gets a copy, because it can outlive a get that was given up.
        _packed.Clear();
        _packed.WriteVarint(1);
        _packed.WriteBytes(Read.Key.Span);
        var request = new GetManyRequest(_session.Require(Read.Options), new(_packed.ToArray())) { MayDefer = Read.MayDefer };
        return node.GetManyAsync(KeyspaceClient.ShardOf(keyspace, Read.Key), request);
    }
}
