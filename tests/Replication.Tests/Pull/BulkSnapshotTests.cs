using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;
using static Quicksilver.Testing.SnapshotRegion;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// Goal: a node that installs a snapshot during an upload has the old list, and the new one with the commit. Method: each kind of receiver
/// takes its snapshot at each step of the upload, and then pulls the rest of the log record by record.
/// </summary>
public sealed class BulkSnapshotTests : IDisposable
{
    private const int Parts = 2;

    private readonly SnapshotRegion _region = new();
    private readonly BulkUpload _upload;
    private int _steps;

    public BulkSnapshotTests()
    {
        _region.Hub.RaiseTo(FeatureLevels.BulkTransactions);
        _upload = new(_region.Hub, [.. Keys.Select(key => Mutation.Put(key, NewValueOf(key))).Chunk(Keys.Length / Parts)]);
    }

    public enum Receiver
    {
        Region,
        Partial,
        Adding,
        Owner,
        Edge,
        EdgeOfOwner,
        Member,
    }

    public static MatrixTheoryData<Receiver, int> Cases => new(Enum.GetValues<Receiver>(), [1, Parts, Parts + 1]);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private NodeStore Hub => _region.Hub.Store;

    private static string NewValueOf(string key) => key.PadRight(ValueBytes, '+');

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_snapshot_and_the_log_after_it_give_the_old_list_and_then_the_new_one(Receiver receiver, int steps)
    {
        var node = await InstallAsync(receiver, steps);
        Assert.Equal(steps > Parts ? "new" : "old", ListIn(node));

        while (_steps <= Parts)
        {
            UploadTo(_steps + 1);
            await PullAsync(node, joins: receiver == Receiver.Member);
            Assert.Equal(_steps > Parts ? "new" : "old", ListIn(node));
        }

        string[] values = receiver switch
        {
            Receiver.Owner => OwnedBy("eu-a"),
            Receiver.Edge or Receiver.EdgeOfOwner => [],
            _ => Keys,
        };
        Assert.Equal(values, Keys.Where(key => Read(node, key, row => !row.IsStub)));

        // Only these snapshots have the records of the parts, or the kept rows. The others must know that they lack them.
        Assert.Equal(receiver is Receiver.Region or Receiver.Member ? Keys.Length : null, CountChanges(node));
        for (var pass = new ScrubPass(node); pass.Step(1 << 20) > 0;)
        {
        }
    }

    private void UploadTo(int steps)
    {
        for (; _steps < steps; _steps++)
        {
            Assert.Equal(CommitKind.Committed, _region.Hub.ApplyOne(_steps < Parts ? _upload.Part(_steps) : _upload.Commit()).Kind);
        }
    }

    private async Task<NodeStore> InstallAsync(Receiver receiver, int steps)
    {
        var node = receiver switch
        {
            Receiver.Owner => _region.Open("eu-a"),
            Receiver.Edge or Receiver.EdgeOfOwner => _region.Open("eu-edge"),
            _ => _region.Open("other", region: null),
        };
        if (receiver == Receiver.Member)
        {
            // The first part is then only among the kept rows, or among the rows of the keyspace.
            UploadTo(1);
            Hub.CutLog(Hub.Progress.Position.Revision.Next, Stop);
        }

        UploadTo(steps);
        switch (receiver)
        {
            case Receiver.Member:
                using (var source = SourceOf(Hub))
                {
                    var download = new SnapshotDownload(IdentityOf(node), node, NullLogger.Instance) { WithKeptRows = true };
                    using var snapshot = await download.ReceiveAsync(source, Hub.Options.Node, isOfUse: null, Stop);
                    node.Install(snapshot, joins: true);
                }

                break;
            case Receiver.Adding:
                await CopyAsync(Hub, node, Stop, Only("plain"));
                await CopyAsync(Hub, node, Stop, Only("plain", "flags"), held: Only("plain"));
                break;
            default:
                var from = receiver == Receiver.EdgeOfOwner ? await _region.JoinAsync("eu-a", Stop) : Hub;
                await CopyAsync(from, node, Stop, receiver == Receiver.Partial ? Only("flags") : null);
                break;
        }

        return node;
    }

    private async Task PullAsync(NodeStore node, bool joins)
    {
        var time = TimeProvider.System;
        using var log = new LogSource(Hub.Options.Node, Hub, new HubLogClock(Hub, () => true, time), new(), time);
        var (own, self) = (node.Progress, IdentityOf(node));
        var opened = await log.OpenAsync(
            new(self.Node, self.Region, "", own.Cluster, own.Position, own.Chain, Keyspaces: own.Subscription.Patterns?.ToArray()), Stop);
        var page = await log.NextAsync(new(opened.Session, 0, own.Position.Revision, 1 << 20, TimeSpan.Zero), Stop);
        new PageApplier(node, joins).Apply(page);
        Assert.Equal(Hub.Progress.Position, node.Progress.Position);
    }

    private static T Read<T>(NodeStore node, string key, Func<DataRow, T> select)
    {
        using var view = node.AcquireView();
        using var row = view.Get(HubStore.Flags, Encoding.UTF8.GetBytes(key));
        Assert.True(row.Found);
        return select(row.Row);
    }

    /// <summary>A stub has the hash of its value, so an edge has a list too.</summary>
    private static string ListIn(NodeStore node) => string.Join(" and ", Keys.Select(key => Read(node, key, row =>
        row.Stub.Matches(Encoding.UTF8.GetBytes(ValueOf(key))) ? "old"
        : row.Stub.Matches(Encoding.UTF8.GetBytes(NewValueOf(key))) ? "new"
        : "wrong")).Distinct());

    /// <summary>Of the node's last revision; null if it does not have them.</summary>
    private static int? CountChanges(NodeStore node)
    {
        using var view = node.AcquireView();
        using var log = view.OpenLog();
        if (!log.Seek(view.Position.Revision) || !view.HasChangesOf(RecordView.Parse(log.Record)))
        {
            return null;
        }

        var count = 0;
        using var changes = new MutationCursor(view, RecordView.Parse(log.Record));
        while (changes.Next(out _))
        {
            count++;
        }

        return count;
    }

    public void Dispose() => _region.Dispose();
}
