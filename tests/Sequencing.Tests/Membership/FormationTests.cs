using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: a new hub is formed once, with all its members, whatever is lost between them. Method: the questions that members without data ask each other, over real
/// sockets.
/// </summary>
public sealed class FormationTests
{
    /// <summary>What an asker has sent.</summary>
    public enum Progress
    {
        Nothing,
        HalfOfHandshake,
        HalfOfQuestion,
    }

    public static MatrixTheoryData<bool, Progress, bool> Interruptions => new([false, true], Enum.GetValues<Progress>(), [false, true]);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static List<HubMember> Addresses(int count) =>
        [.. Enumerable.Range(0, count).Select(i => new HubMember(NodeId.Parse($"hub-{i}"), new(IPAddress.Loopback, Ports.Free())))];

    private static (Formation Formation, FormationPort Port) Start(
        IReadOnlyList<HubMember> members, int member, UInt128 run, int level = 1, IPEndPoint? listenAt = null, TimeProvider? time = null,
        PeerTransport? transport = null)
    {
        var formation = new Formation(new(members[member].Node, level, run), members);
        var options = new RaftNodeOptions { Self = members[member].Node, Members = members, LogDirectory = "", ListenAt = self => listenAt ?? self.Endpoint };
        return (formation, new(formation, options with { Transport = transport }, time ?? TimeProvider.System, NullLogger.Instance));
    }

    /// <summary>True if all members are empty; false if the hub was formed without this one.</summary>
    private static async Task<bool> FormAsync((Formation Formation, FormationPort Port) node)
    {
        await using var port = node.Port;
        await Eventually.TrueAsync(
            async () =>
            {
                await port.AskAsync(Stop);
                return node.Formation.FormedWithout is not null || node.Formation.Missing.Count == 0;
            },
            "the answers of all members", Stop);
        return node.Formation.FormedWithout is null;
    }

    [Fact]
    public async Task Members_wait_for_the_last_of_them_and_learn_what_all_can_apply()
    {
        var addresses = Addresses(3);
        var first = Start(addresses, 0, run: 1, level: 4);
        Task<bool>[] two = [FormAsync(first), FormAsync(Start(addresses, 1, run: 2, level: 4))];
        await Eventually.TrueAsync(() => first.Formation.Missing.Count == 1, "the second member's answer", Stop);
        Assert.All(two, waiting => Assert.False(waiting.IsCompleted));
        Assert.All(await Task.WhenAll([.. two, FormAsync(Start(addresses, 2, run: 3, level: 3))]), Assert.True);
        Assert.Equal(3, first.Formation.CommonLevel);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Members_whose_lists_differ_name_each_other_and_form_no_hub_until_they_agree(bool isEndpointWrong)
    {
        var all = Addresses(4);
        var first = Start(all[..3], 0, run: 1);
        var forming = FormAsync(first);
        var other = Start(isEndpointWrong ? [all[0], all[1], all[2] with { Endpoint = all[0].Endpoint }] : all, 1, run: 2);
        const string Differs = "has a different list in Quicksilver:Hub:Members";
        var rest = isEndpointWrong ? "hub-2 has an endpoint at which hub-0 answers" : "hub-2 does not answer; hub-3 does not answer";
        await using (other.Port)
        {
            await Eventually.TrueAsync(
                async () =>
                {
                    await other.Port.AskAsync(Stop);
                    return first.Formation.Obstacles == $"hub-1 {Differs}; hub-2 does not answer"
                        && other.Formation.Obstacles == $"hub-0 {Differs}; {rest}";
                },
                "both reasons", Stop, found: () => $"{first.Formation.Obstacles} / {other.Formation.Obstacles}");
        }

        Assert.Null(other.Formation.FormedWithout);
        Task<bool>[] others = [FormAsync(Start([all[2], all[1], all[0]], 1, run: 3)), FormAsync(Start(all[..3], 2, run: 4))];
        Assert.All(await Task.WhenAll([forming, .. others]), Assert.True);
    }

    [Fact]
    public void A_member_counts_until_it_restarts_with_a_different_list()
    {
        var members = Addresses(3);
        var formation = new Formation(new(members[0].Node, 1, Run: 1), members);
        formation.OnEmpty(new(members[1].Node, 1, Run: 2, formation.Self.ListHash));
        Assert.Equal(members[2..], formation.Missing);
        formation.OnAsked(new(members[1].Node, 1, Run: 3, formation.Self.ListHash + 1));
        Assert.Equal(members[1..], formation.Missing);
    }

    /// <summary>An orderly end of the connection means that the hub exists, so the asker would wait for an operator.</summary>
    [Theory]
    [MemberData(nameof(Interruptions))]
    public async Task A_member_that_cannot_answer_resets_the_connection(bool hasTls, Progress progress, bool closesPort)
    {
        using var directory = new TempDirectory();
        var authority = CertificateAuthority.Create(directory.Sub("ca"), "prod", TimeProvider.System);
        var addresses = Addresses(3);
        using var own = hasTls ? HubMembers.Issue(authority, addresses[0].Node) : null;
        using var other = hasTls ? HubMembers.Issue(authority, addresses[1].Node) : null;
        var time = new FakeTimeProvider();
        await using var port = Start(addresses, 0, run: 1, time: time, transport: own).Port;
        await port.AskAsync(Stop);

        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(addresses[0].Endpoint, Stop);
        await using var asker = await PeerStream.ConnectAsync(
            socket, progress == Progress.HalfOfQuestion ? other : null, RaftNetwork.JudgeMember, Stop);
        byte[] sent = progress switch
        {
            Progress.HalfOfHandshake => [PeerStream.Handshake],
            Progress.HalfOfQuestion => [.. "QSFORM1\n"u8],
            _ => [],
        };
        await asker.WriteAsync(sent, Stop);

        var answer = asker.ReadAsync(new byte[1], Stop).AsTask();
        await (closesPort ? port.DisposeAsync() : ValueTask.CompletedTask);
        await Eventually.TrueAsync(
            () =>
            {
                time.Advance(TimeSpan.FromMilliseconds(100));
                return answer.IsCompleted;
            },
            "the end of the connection", Stop);

        await Assert.ThrowsAsync<IOException>(() => answer);
    }

    /// <summary>The second member is heard, and gets its answer after it has given up waiting; the first one cannot ask it, and goes on to Raft.</summary>
    [Fact]
    public async Task A_member_whose_answer_came_too_late_is_told_again_that_it_formed_the_hub_and_its_successor_only_until_the_first_term()
    {
        await using var way = new TcpProxy(Ports.Free());
        way.Set(ProxyMode.Open, ProxyMode.Open, TimeSpan.FromSeconds(0.6));
        HubMember[] members = [new(NodeId.Parse("hub-0"), IPEndPoint.Parse(way.Address)), new(NodeId.Parse("hub-1"), new(IPAddress.Loopback, Ports.Free()))];
        var (here, there) = (new IPEndPoint(IPAddress.Loopback, way.Target), new IPEndPoint(IPAddress.Loopback, Ports.Free()));
        var first = Start(members, 0, run: 1, listenAt: here);
        var second = FormAsync(Start(members, 1, run: 2, listenAt: there));
        Assert.True(await FormAsync(first));
        Assert.False(second.IsCompleted);

        var isBlank = false;
        var network = new RaftNetwork(TimeSpan.FromSeconds(10), transport: null, TimeProvider.System, NullLogger.Instance)
        {
            AnswerNewcomer = question => first.Port.AnswerAsFormed(question, isBlank),
        };
        await using var listener = await network.BindAsync(here, Stop);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        var raft = ReadAllAsync(listener, end.Token);
        way.Heal();
        Assert.True(await second);

        // After a start with an empty disk it may have voted before, unless there has been no term.
        Assert.False(await FormAsync(Start(members, 1, run: 3, listenAt: there)));
        isBlank = true;
        Assert.True(await FormAsync(Start(members, 1, run: 4, listenAt: there)));
        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => raft);
    }

    /// <summary>As the server does with what it accepts.</summary>
    private static async Task ReadAllAsync(IConnectionListener listener, CancellationToken stop)
    {
        while (await listener.AcceptAsync(stop) is { } connection)
        {
            Assert.True((await connection.Transport.Input.ReadAsync(stop)).IsCompleted);
            await connection.DisposeAsync();
        }
    }
}
