using System.Net;
using DotNext.Net.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: followers learn of a commit by a notice. Method: three members whose connections can clear the commit index in AppendEntries.
/// </summary>
public sealed class CommitNoticeTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private volatile bool _hidesCommits;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Followers_apply_a_write_whose_commit_is_in_no_request()
    {
        await using var hub = HubMembers.Empty(new(), TimeSpan.FromMilliseconds(500));
        await StartAsync(hub);
        var commands = new Commands(hub.LogTime);
        _hidesCommits = true;
        var created = (await hub.CommitAsync([commands.Create("flags")], Stop))[0].Revision;

        // More than one write, because a follower gets no notice of a commit that a heartbeat has just carried.
        await Eventually.TrueAsync(
            async () =>
            {
                await hub.CommitAsync([commands.Put(new(1), "k", "v")], Stop);
                return hub.Members.TrueForAll(member => member.Store!.Progress.Position.Revision >= created);
            },
            "the write on all members", Stop);
    }

    private async Task StartAsync(HubMembers hub)
    {
        List<HubMember> addresses = [.. Enumerable.Range(0, 3).Select(
            i => new HubMember(NodeId.Parse($"hub-{i}"), new(IPAddress.Loopback, Ports.Free())))];
        hub.Members.AddRange(addresses.Select(address => new HubMembers.Member(address.Node, _directory.Sub(address.Node.Value))
        {
            Link = (_, stream) => new Link(stream, this),
        }));
        await Task.WhenAll(hub.Members.Select(member => hub.RestartAsync(member, Stop, addresses)));
        await Eventually.TrueAsync(
            () => hub.Members.TrueForAll(member => member.Store!.Progress.FeatureLevel == FeatureLevels.Supported), "a formed hub", Stop);
    }

    public void Dispose() => _directory.Dispose();

    /// <summary>Requests are small here, so each is one write.</summary>
    private sealed class Link(Stream inner, CommitNoticeTests test) : DuplexStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            inner.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var request = buffer.ToArray();
            var kind = (RaftRequestKind)request[0];
            if (kind == RaftRequestKind.AppendEntries && test._hidesCommits)
            {
                // After the kind, the leader, its term and the previous entry.
                request.AsSpan(1 + ClusterMemberId.Size + 8 + 16, sizeof(long)).Clear();
            }

            return inner.WriteAsync(request, cancellationToken);
        }

        public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

        public override void Flush() => inner.Flush();
    }
}
