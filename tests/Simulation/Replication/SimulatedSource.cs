using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;

namespace Quicksilver.Simulation.Replication;

/// <summary>Drives the product's <see cref="PullServer"/> in one process: the waits of <see cref="LogSource"/> on virtual time.</summary>
internal sealed class SimulatedSource(World world, SimulatedNode node, SimulatedDisk disk)
{
    private readonly List<(Revision Wanted, Action Run)> _polls = [];

    public PullServer Server { get; } =
        new(node.Id, disk, node.LogClock, Tuning.Source, node.Time, () => node.Replicator?.Puller.Route ?? []);

    public SourceDescription Describe() =>
        node.IsPaused ? Server.Describe(disk.Progress) with { Age = null } : Server.Describe(disk.Progress);

    public OpenPullAnswer Open(OpenPullRequest request)
    {
        var answer = Server.Open(disk, request);
        var isServed = answer.Status == OpenPullStatus.Open;
        Assert.True(Subscription.TryCreate(request.Keyspaces, out var wanted, out _));
        world.Verdict.Count($"open: {answer.Status}");
        world.Verdict.Count("sessions at parts", isServed && !disk.Progress.Subscription.IsAll ? 1 : 0);
        world.Checks.Asked(node, wanted, isServed, isNotHeld: answer.Status == OpenPullStatus.NotHeld);
        return answer;
    }

    public void Next(NextPageRequest request, Action<LogPage> reply)
    {
        var arrived = node.Time.GetTimestamp();
        var isWaiting = true;
        var session = Server.Find(request);
        if ((session is null ? false : session.Enter(request.Number, () => Resume(!session.IsBroken))) is { } isEntered)
        {
            Resume(isEntered);
            return;
        }

        node.After(Server.TurnTimeout, "a request has waited for its turn", () =>
        {
            if (isWaiting)
            {
                world.Verdict.Count("requests whose predecessor never came");
                session!.Break();
            }
        });

        void Resume(bool hasTurn)
        {
            isWaiting = false;
            if (!hasTurn)
            {
                world.Verdict.Count("page: SessionLost");
                reply(Server.Lost(disk.Progress));
                return;
            }

            Poll(session!.Cursor, Server.BeginTurn(session, request, arrived), () => node.After(
                Server.Pause(session, request, node.Store.Last) + node.DiskTime(0.3), $"{node.Id} reads a page", () => Answer(session, request, reply)));
        }
    }

    private void Answer(PullSession session, NextPageRequest request, Action<LogPage> reply)
    {
        var page = Server.ReadPage(disk, session, request);
        world.Checks.Sent(node, session.Child.Node, session.Subscription, page);
        var packed = Server.Pack(session, page);
        world.Verdict.Count(packed.Encoding == PageEncoding.Zstd ? "pages compressed" : $"page: {page.Status}");
        reply(packed with { IsSourcePaused = node.IsPaused });
        session.Leave(answered: page.Status == PageStatus.Ok);
    }

    /// <summary>Runs something when the store has a revision, or after a time.</summary>
    private void Poll(Revision wanted, TimeSpan wait, Action run)
    {
        if (wait <= TimeSpan.Zero || node.Store.Last >= wanted)
        {
            run();
            return;
        }

        _polls.Add((wanted, run));
        node.After(wait, $"a poll at {node.Id} is over", () =>
        {
            if (_polls.Remove((wanted, run)))
            {
                run();
            }
        });
    }

    /// <summary>A View was published.</summary>
    public void Wake()
    {
        foreach (var poll in _polls.FindAll(poll => poll.Wanted <= node.Store.Last))
        {
            _polls.Remove(poll);
            node.After(world.Simulator.Between(0.01, 0.2), $"a poll at {node.Id} wakes", poll.Run);
        }
    }
}
