using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Simulation.Members;

/// <summary>Copies of one process from any member that it reaches. They take time, and end early if the source or the link fails.</summary>
internal sealed class SimulatedCopier(World world, SimulatedNode node, SimulatedProcess process)
{
    /// <summary>A copy of the change log is done when its last part had no more revisions than this.</summary>
    private const int SmallDistance = 2;

    private static readonly MemberEvent Failed = new MemberEvent.CopyFailed();

    private MemberState? _received;

    private SimulatedDisk Disk => node.Disk;

    private static MemberState StateOf(SimulatedRaft source)
    {
        var (disk, store) = (source.Disk, source.Disk.Store);
        return new(store.Progress, new(disk.TermAt(store.Applied)), disk.Members with { AsOf = new(Math.Max(disk.Members.AsOf.Value, source.Applied)) });
    }

    private bool Reaches(SimulatedNode source, SimulatedRaft raft) =>
        source.Process is { IsServing: true } running && running.Raft == raft && raft.IsRunning && world.Reaches(node, source) && world.Reaches(source, node);

    /// <summary>Runs a step of the copy after a time, if the source is still there.</summary>
    private void Step(SimulatedNode source, SimulatedRaft raft, TimeSpan time, Action<MemberEvent> then, Action step) =>
        process.After(time, "copy", () => (Reaches(source, raft) ? step : () => then(Failed))());

    private void Connect(Action<MemberEvent> then, Action<SimulatedNode, SimulatedRaft> copy)
    {
        var sources = world.Nodes.Where(other => other != node && other.Process?.Raft is { } raft && Reaches(other, raft)).ToList();
        if (sources.Count == 0)
        {
            process.After(world.Simulator.Between(10, 500), "no source", () => then(Failed));
            return;
        }

        var source = world.Pick(sources);
        var raft = source.Process!.Raft!;
        Step(source, raft, world.Simulator.Between(1, 30), then, () => copy(source, raft));
    }

    private bool IsTooOld(SimulatedRaft source, LogIndex atLeast) =>
        !source.Disk.Store.HasData || source.Disk.Store.Applied < atLeast.Value || source.Disk.Store.Revision < Disk.Store.Revision;

    public void ReceiveSnapshot(LogIndex atLeast, Action<MemberEvent> then) => Connect(then, (source, raft) =>
    {
        if (IsTooOld(raft, atLeast))
        {
            then(Failed);
            return;
        }

        var state = StateOf(raft);
        Step(source, raft, world.Simulator.Between(world.SnapshotMilliseconds, 2 * world.SnapshotMilliseconds), then, () =>
        {
            _received = state with { Agreed = StateOf(raft).Agreed };
            then(new MemberEvent.SnapshotReceived(_received));
        });
    });

    public void InstallSnapshot()
    {
        var (applied, revision) = (_received!.Progress.AppliedIndex, _received.Progress.Position.Revision.Value);
        if (applied.Value > Disk.Store.Applied)
        {
            Disk.Store = new(HasData: true, applied.Value, revision, Oldest: revision + 1);
            Disk.BeginLog(new(applied, _received.AppliedTerm));
        }
    }

    public void CopyLog(LogIndex atLeast, Action<MemberEvent> then) => Connect(then, (source, raft) => CopyPart(source, raft, atLeast, then));

    private void CopyPart(SimulatedNode source, SimulatedRaft raft, LogIndex atLeast, Action<MemberEvent> then)
    {
        var theirs = raft.Disk.Store;
        if (IsTooOld(raft, atLeast))
        {
            then(Failed);
        }
        else if (theirs.Applied < Disk.Store.Applied || theirs.Oldest > Disk.Store.Revision + 1 || world.Plant == Plant.SnapshotOnly)
        {
            then(world.Plant == Plant.NoSecondSnapshot && !Disk.HasVotes ? Failed : new MemberEvent.LogUnusable());
        }
        else
        {
            var state = StateOf(raft);
            if (Disk.Committed is not { } known || known.Index.Value < theirs.Applied)
            {
                Disk.Committed = new(new(theirs.Applied), state.AppliedTerm);
            }

            var isLast = theirs.Revision - Disk.Store.Revision <= SmallDistance;
            CopyPages(source, raft, theirs.Revision, then, isLast ? () => then(new MemberEvent.LogCopied(state)) : () => CopyPart(source, raft, atLeast, then));
        }
    }

    private void CopyPages(SimulatedNode source, SimulatedRaft raft, long to, Action<MemberEvent> then, Action done)
    {
        if (Disk.Store.Revision == to)
        {
            done();
            return;
        }

        Step(source, raft, world.Simulator.Between(1, 40), then, () =>
        {
            Disk.Store = Disk.Store with { Applied = 0, Revision = world.Simulator.Random.NextInt64(Disk.Store.Revision, to) + 1 };
            world.CopiedPage(source);
            if (!process.CrashesAfter("a page"))
            {
                CopyPages(source, raft, to, then, done);
            }
        });
    }

    public void BeginLog(MemberState source)
    {
        Disk.Store = Disk.Store with { Applied = source.Progress.AppliedIndex.Value };
        Disk.BeginLog(new(source.Progress.AppliedIndex, source.AppliedTerm));
        world.OnApplied(node);
    }
}
