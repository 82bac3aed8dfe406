using System.Net;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: who votes is what the hub agreed on, and a member that forgot its votes comes back only as a new one. Method: hub engines in
/// one process, real sockets and disks; disks lost, members removed while they are there and while they are away.
/// </summary>
public sealed class MembershipTests : IDisposable
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private readonly TempDirectory _directory = new();

    /// <summary>
    /// A log that is cut often, so that a new member cannot live on the log alone. Much is kept: one that this machine holds up for as long would stop.
    /// </summary>
    private static readonly SequencerOptions Cut = new() { RaftLog = new() { CutAfterEntries = 200, KeepShare = 0.9 } };

    [Fact]
    public async Task A_member_that_lost_its_disk_joins_anew_under_load_and_its_vote_counts_again()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop, Cut);
        var commands = new Commands(hub.LogTime);
        await hub.CommitAsync([commands.Create("flags")], Stop);
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        long written = 0;
        var load = Task.Run(
            async () =>
            {
                while (!enough.IsCancellationRequested)
                {
                    Assert.Equal(CommitKind.Committed, (await hub.CommitAsync([commands.Put(new(1), $"k{written % 50}", $"v{written}")], Stop))[0].Kind);
                    Interlocked.Increment(ref written);
                }
            },
            Stop);
        await Eventually.TrueAsync(() => load.IsFaulted || hub.Leader?.Store!.ReadRaftFloor() is not null, "a log that was cut", Stop);

        // C is away while the hub takes entries; X loses its disk. Then C is back: A and C have everything.
        var x = hub.Members.First(member => member != hub.Leader);
        await hub.StopAsync(x, Stop);
        Directory.Delete(x.Path, recursive: true);
        await Assert.ThrowsAsync<FormationRefusedException>(() => hub.RestartAsync(x, Stop));
        await hub.StopAsync(x, Stop);

        var before = Interlocked.Read(ref written);
        await RemoveAsync(hub, x.Node);
        await hub.RestartAsync(x, Stop);
        Assert.Equal(3, x.Engine!.Agreed.Members.Count);
        Assert.Equal(1, x.Store!.Progress.FullCopies);
        await Eventually.TrueAsync(() => load.IsFaulted || Interlocked.Read(ref written) > before + 100, "load during and after", Stop);
        await enough.CancelAsync();
        await load;
        await hub.WaitForEqualAsync(new(1 + written), Stop);

        // Its vote counts: it and one other are a majority, and have everything.
        await hub.StopAsync(hub.Members.First(member => member != x), Stop);
        Assert.Equal(CommitOutcome.Committed(new(2 + written)), (await hub.CommitAsync([commands.Put(new(1), "after", "v")], Stop))[0]);
        await hub.WaitForEqualAsync(new(2 + written), Stop);

        // And it is a member like any other after a restart.
        await hub.StopAsync(x, Stop);
        await hub.RestartAsync(x, Stop);
        await hub.WaitForEqualAsync(new(2 + written), Stop);
    }

    [Fact]
    public async Task An_entry_that_a_wiped_member_had_is_not_lost_when_the_other_that_has_it_dies()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop);
        var commands = new Commands(hub.LogTime);
        await hub.CommitAsync([commands.Create("flags")], Stop);
        var c = hub.Members.First(member => member != hub.Leader);
        await hub.StopAsync(c, Stop);
        await hub.CommitAsync([commands.Put(new(1), "k", "only at A and X")], Stop);
        var a = await hub.LeaderAsync(Stop);
        var x = hub.Members.First(member => member != a && member != c);
        await hub.StopAsync(x, Stop);
        Directory.Delete(x.Path, recursive: true);
        await hub.StopAsync(a, Stop);
        await hub.RestartAsync(c, Stop);

        // C and X would be a majority, without the entry. X has nobody to ask, and does not take part until it has an answer.
        var back = hub.RestartAsync(x, Stop);
        Assert.NotEqual(CommitKind.Committed, (await c.Engine!.Sequencer.CommitAsync([commands.Put(new(1), "k2", "v")], Stop))[0].Kind);
        Assert.False(back.IsCompleted);

        // A is back, and so is the entry; X hears that its vote counts, and comes back as a new member, with the entry.
        await hub.RestartAsync(a, Stop);
        await Assert.ThrowsAsync<FormationRefusedException>(() => back);
        await hub.StopAsync(x, Stop);
        await hub.LeaderAsync(Stop);
        await RemoveAsync(hub, x.Node);
        await hub.RestartAsync(x, Stop);
        Assert.Equal(CommitOutcome.Committed(new(3)), (await hub.CommitAsync([commands.Put(new(1), "k2", "v")], Stop))[0]);
        await hub.WaitForEqualAsync(new(3), Stop);
    }

    [Fact]
    public async Task A_member_that_joins_again_is_not_misled_by_what_the_log_says_of_earlier_times()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop);
        var commands = new Commands(hub.LogTime);
        await hub.CommitAsync([commands.Create("flags")], Stop);
        var x = hub.Members.First(member => member != hub.Leader);
        for (var time = 1; time <= 3; time++)
        {
            await hub.StopAsync(x, Stop);
            Directory.Delete(x.Path, recursive: true);
            await RemoveAsync(hub, x.Node);
            await hub.RestartAsync(x, Stop);
            Assert.Equal(CommitOutcome.Committed(new(1 + time)), (await hub.CommitAsync([commands.Put(new(1), "k", $"v{time}")], Stop))[0]);
            await hub.WaitForEqualAsync(new(1 + time), Stop);

            // The log holds its removals; replayed, they would have been a fault by now.
            Assert.False(x.Engine!.Fault.IsCompleted);
            Assert.Equal(3, x.Engine.Agreed.Members.Count);
        }
    }

    [Fact]
    public async Task A_member_that_is_removed_while_it_runs_stops_and_does_not_come_back_by_itself()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop, electionTimeout: HubMembers.Patient);
        var commands = new Commands(hub.LogTime);
        await hub.CommitAsync([commands.Create("flags")], Stop);

        // A member that has applied nothing has no data to archive, and would simply join again.
        await hub.WaitForEqualAsync(new(1), Stop);
        var x = hub.Members.First(member => member != hub.Leader);
        await RemoveAsync(hub, x.Node);
        Assert.IsType<MemberRemovedException>(await x.Engine!.Fault.WaitAsync(Eventually.Deadline, Stop));
        await hub.StopAsync(x, Stop);
        await Assert.ThrowsAsync<MemberRemovedException>(() => hub.RestartAsync(x, Stop));
        await hub.StopAsync(x, Stop);

        // The two go on, and it may join with nothing.
        Assert.Equal(CommitOutcome.Committed(new(2)), (await hub.CommitAsync([commands.Put(new(1), "k", "v")], Stop))[0]);
        using (var directory = DataDirectory.Take(x.Path))
        {
            var aside = directory.SetAside(TimeProvider.System.GetUtcNow())!;
            Assert.True(Directory.Exists(Path.Combine(aside, "db")) && Directory.Exists(Path.Combine(aside, "raft")));
        }

        await hub.RestartAsync(x, Stop);
        await hub.WaitForEqualAsync(new(2), Stop);
    }

    [Fact]
    public async Task A_member_that_was_away_while_it_was_removed_finds_out_when_it_is_back()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop, electionTimeout: HubMembers.Patient);
        var commands = new Commands(hub.LogTime);
        await hub.CommitAsync([commands.Create("flags")], Stop);

        // A member that has applied nothing has no data to archive, and would simply join again.
        await hub.WaitForEqualAsync(new(1), Stop);
        var x = hub.Members.First(member => member != hub.Leader);
        await hub.StopAsync(x, Stop);
        await RemoveAsync(hub, x.Node);
        var term = (await hub.LeaderAsync(Stop)).Engine!.Raft.Leadership.Term;

        // As impatient as any node, so that it stands often before it finds out.
        x.ElectionTimeout = TimeSpan.FromMilliseconds(500);
        await hub.RestartAsync(x, Stop);
        Assert.IsType<MemberRemovedException>(await x.Engine!.Fault.WaitAsync(Eventually.Deadline, Stop));

        // It did not disturb the others meanwhile: each time that it stood would be a term, at least one a second for five seconds. Some are theirs, where
        // this machine held them up.
        Assert.InRange((await hub.LeaderAsync(Stop)).Engine!.Raft.Leadership.Term.Value - term.Value, 0, 4);
        await hub.StopAsync(x, Stop);
        await Assert.ThrowsAsync<MemberRemovedException>(() => hub.RestartAsync(x, Stop));
    }

    [Fact]
    public async Task What_the_hub_agreed_on_counts_and_not_what_is_configured()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop, electionTimeout: HubMembers.Patient);
        var commands = new Commands(hub.LogTime);
        await hub.CommitAsync([commands.Create("flags")], Stop);
        var x = hub.Members.First(member => member != hub.Leader);
        await hub.StopAsync(x, Stop);

        // Alone it would lead at once.
        await hub.RestartAsync(x, Stop, [.. hub.Addresses.Where(member => member.Node == x.Node)]);
        Assert.Equal(3, x.Engine!.Agreed.Members.Count);
        Assert.Equal(CommitOutcome.Committed(new(2)), (await hub.CommitAsync([commands.Put(new(1), "k", "v")], Stop))[0]);
        await hub.WaitForEqualAsync(new(2), Stop);
        await Eventually.TrueAsync(() => hub.Members.Count(member => member.Engine!.Sequencer.Leadership.IsLeader) == 1, "one leader", Stop);
    }

    [Fact]
    public async Task Of_three_members_no_more_than_one_can_be_taken_out()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop, electionTimeout: HubMembers.Patient);
        await Eventually.TrueAsync(
            async () =>
            {
                // Both at the same time. Where the leadership is lost meanwhile it may be neither, and the next leader is asked.
                var (leader, others) = await FindAsync();
                var answers = await Task.WhenAll(others.Select(node => AskAsync(leader, node)));
                return Array.Exists(answers, answer => answer is { Members: < 3 });
            },
            "a member that is taken out", Stop);

        // Asked again one after the other, it is out, and the last one beside the leader stays.
        (bool IsOut, int Members)?[] last = [];
        await Eventually.TrueAsync(
            async () =>
            {
                var (leader, others) = await FindAsync();
                last = [await AskAsync(leader, others[0]), await AskAsync(leader, others[1])];
                return Array.TrueForAll(last, answer => answer is not null);
            },
            "an answer for each", Stop);
        Assert.Equal([(false, 2), (true, 2)], last.Select(answer => answer!.Value).Order());

        async Task<(HubEngine Leader, List<NodeId> Others)> FindAsync()
        {
            var leader = await hub.LeaderAsync(Stop);
            return (leader.Engine!, [.. hub.Members.Where(member => member != leader).Select(member => member.Node)]);
        }

        // Null where the leader does not know: it leads no more, or another change is under way.
        static async Task<(bool IsOut, int Members)?> AskAsync(HubEngine leader, NodeId node)
        {
            try
            {
                return (await leader.RemoveAsync(node, invite: false, Stop) is null, leader.Agreed.Members.Count);
            }
            catch (Exception e) when (e is not OperationCanceledException || !Stop.IsCancellationRequested)
            {
                return null;
            }
        }
    }

    [Fact]
    public void The_list_of_members_has_its_golden_form()
    {
        var members = new[]
        {
            new HubMember(NodeId.Parse("hub-1"), new(IPAddress.Loopback, 33_006)), new HubMember(NodeId.Parse("hub-0"), new(IPAddress.IPv6Loopback, 33_002)),
        };
        var directory = _directory.Sub("raft");
        new MemberStorage(directory, members[0].Node, members).Adopt(new(members, new(512)));
        var golden = Golden.Check("raft-members", File.ReadAllBytes(Path.Combine(directory, MemberStorage.FileName)));
        File.WriteAllBytes(Path.Combine(directory, MemberStorage.FileName), golden);
        var read = new MemberStorage(directory, members[0].Node, []).Agreed;
        Assert.Equal(new LogIndex(512), read.AsOf);
        Assert.Equal([members[1], members[0]], read.Members);
    }

    [Theory]
    [InlineData("raft-members-invited", "127.0.0.1:33002", "127.0.0.1:33006", "127.0.0.1:33010")]
    [InlineData("raft-members-named", "hub-0.Hub:32000", "127.0.0.1:33006", "hub-2.Hub:32000")]
    public void A_list_of_members_with_an_invitation_has_its_golden_form(string file, params string[] endpoints)
    {
        var members = endpoints.Select((endpoint, i) => HubMember.TryCreate(NodeId.Parse($"hub-{i}"), endpoint, out var member) ? member : throw new FormatException(endpoint)).ToList();
        var directory = _directory.Sub("raft");
        var agreed = new HubConfiguration(members[..2], new(512)) { Invited = [members[2]] };
        new MemberStorage(directory, members[0].Node, members).Adopt(agreed);
        var golden = Golden.Check(file, File.ReadAllBytes(Path.Combine(directory, MemberStorage.FileName)));
        File.WriteAllBytes(Path.Combine(directory, MemberStorage.FileName), golden);
        var read = new MemberStorage(directory, members[0].Node, []).Agreed;
        Assert.Equal(agreed.Members, read.Members);
        Assert.Equal(agreed.Invited, read.Invited);
    }

    [Fact]
    public void The_committed_entry_has_its_golden_form_and_corruption_is_found()
    {
        var (directory, entry) = (_directory.Sub("raft"), new RaftFloor(new(512), new(7)));
        var path = Path.Combine(directory, "committed");
        MemberFiles Open() => new(directory, _directory.Sub("joining"));
        Open().SetCommitted(entry);
        var golden = Golden.Check("raft-committed", File.ReadAllBytes(path));
        File.WriteAllBytes(path, golden);
        Assert.Equal(entry, Open().Committed);
        for (var i = 0; i < golden.Length; i++)
        {
            File.WriteAllBytes(path, [.. golden[..i], (byte)(golden[i] ^ 1), .. golden[(i + 1)..]]);
            Assert.Equal(StorageFault.Corrupt, Assert.Throws<StorageException>(Open).Fault);
        }
    }

    [Fact]
    public void A_damaged_list_of_members_is_refused()
    {
        var members = new[] { new HubMember(NodeId.Parse("hub-0"), new(System.Net.IPAddress.Loopback, 1)) };
        var directory = _directory.Sub("raft");
        new MemberStorage(directory, members[0].Node, members).Form();
        var path = Path.Combine(directory, MemberStorage.FileName);
        var good = File.ReadAllBytes(path);
        Assert.Equal(members, new MemberStorage(directory, members[0].Node, []).Agreed.Members);
        for (var i = 0; i < good.Length; i++)
        {
            var bad = good.ToArray();
            bad[i] ^= 1;
            File.WriteAllBytes(path, bad);
            Assert.Equal(StorageFault.Corrupt, Assert.Throws<StorageException>(() => new MemberStorage(directory, members[0].Node, members)).Fault);
            File.WriteAllBytes(path, good[..i]);
            Assert.Equal(StorageFault.Corrupt, Assert.Throws<StorageException>(() => new MemberStorage(directory, members[0].Node, members)).Fault);
        }
    }

    /// <summary>Removes a member through whoever leads; by default it is invited to come back.</summary>
    private static async Task RemoveAsync(HubMembers hub, NodeId node, bool invite = true)
    {
        await Eventually.TrueAsync(
            async () =>
            {
                if (hub.Leader is not { Engine: { } engine })
                {
                    return false;
                }

                try
                {
                    // It may have come to lead since it was chosen, and nobody removes himself.
                    await (engine.Raft.Leadership.Leader == node ? engine.HandOverAsync(Stop) : engine.RemoveAsync(node, invite, Stop));
                }
                catch (Exception e) when (e is not OperationCanceledException || !Stop.IsCancellationRequested)
                {
                    // It stopped leading: the next one knows.
                }

                return engine.Agreed.Members.All(member => member.Node != node);
            },
            $"the removal of {node}", Stop);
    }

    public void Dispose() => _directory.Dispose();
}
