using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing.Tests.Search;

/// <summary>Which requests between the nodes of a search get through. The answer to a request that got through always arrives.</summary>
/// <param name="isSilent">True if lost requests vanish; false if their connection is reset.</param>
internal sealed class SearchNetwork(bool isSilent)
{
    private readonly Lock _gate = new();
    private readonly HashSet<NodeId> _deaf = [];
    private readonly HashSet<NodeId> _mute = [];

    /// <summary>Requests to a node are lost.</summary>
    /// <param name="bothWays">Its own requests too.</param>
    public void Cut(NodeId node, bool bothWays)
    {
        lock (_gate)
        {
            _deaf.Add(node);
            if (bothWays)
            {
                _mute.Add(node);
            }
        }
    }

    public void Heal(NodeId node)
    {
        lock (_gate)
        {
            _deaf.Remove(node);
            _mute.Remove(node);
        }
    }

    public bool Reaches(NodeId from, NodeId to)
    {
        lock (_gate)
        {
            return !_mute.Contains(from) && !_deaf.Contains(to);
        }
    }

    public Stream Wrap(NodeId from, NodeId to, Stream connection) => new Link(connection, () => Reaches(from, to), isSilent);

    private sealed class Link(Stream inner, Func<bool> isOpen, bool isSilent) : DuplexStream
    {
        // After lost bytes the rest of the stream has no meaning.
        private bool _isBroken;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            inner.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            _isBroken |= !isOpen();
            if (!_isBroken)
            {
                return inner.WriteAsync(buffer, cancellationToken);
            }

            return isSilent ? ValueTask.CompletedTask : ValueTask.FromException(new IOException("The search has cut this link."));
        }

        public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

        public override void Flush() => inner.Flush();
    }
}
