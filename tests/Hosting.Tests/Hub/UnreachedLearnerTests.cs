using System.Net;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: all that an operator reads names the Raft port for which a join waits. Method: two real nodes; the second one listens at
/// another loopback address than the hub has approved.
/// </summary>
public sealed class UnreachedLearnerTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Both_logs_the_step_the_status_and_the_members_name_the_endpoint()
    {
        using var directory = new TempDirectory();
        using LogLines leaderLog = new(), learnerLog = new();
        var time = TimeProvider.System;
        HubMember first = new(NodeId.Parse("hub-0"), new(IPAddress.Loopback, Ports.Free()));
        HubMember second = new(NodeId.Parse("hub-1"), new(IPAddress.Parse("127.217.0.2"), Ports.Free()));
        await using var leader = await NodeHost.StartAsync(Settings(first), time, logging => logging.AddProvider(leaderLog), Stop);
        await using var administrator = new HubAdministrator([leader.Settings.GatewayText], time, NullLoggerFactory.Instance);
        Assert.Null(await administrator.InviteAsync(new(second.Node, second.EndpointText), Eventually.Deadline, Stop));

        using var end = new CancellationTokenSource();
        var learner = Settings(first, second);
        var starting = NodeHost.StartAsync(learner, time, logging => logging.AddProvider(learnerLog), end.Token);
        try
        {
            var port = $"the Raft port of hub-1 at {second.EndpointText}";
            string?[] said = [];
            await Eventually.TrueAsync(
                async () => (said = await ReadAsync()).All(text => text?.Contains(port, StringComparison.Ordinal) == true), port, Stop,
                found: () => string.Join("\n--\n", said));
            Assert.True(leaderLog.Has($"its Raft port at {second.EndpointText}"));
        }
        finally
        {
            await end.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting);
        }

        async Task<string?[]> ReadAsync() =>
        [
            (await GatewayProbe.AskAsync("127.0.0.1", learner.Ports.Gateway, Eventually.Deadline, time, Stop)).Detail,
            (await administrator.DescribeAsync(Eventually.Deadline, Stop)).Unreached,
            string.Join('\n', Diagnosis.Of([leader.Status]).Select(problem => problem.Text)), string.Join('\n', learnerLog.Lines),
        ];

        NodeSettings Settings(params HubMember[] members) => new()
        {
            Role = NodeRole.Hub, NodeId = members[^1].Node, Region = RegionName.Parse("hub"), BindAddress = IPAddress.Loopback,
            DataDirectory = directory.Sub(members[^1].Node.Value), Ports = new(Ports.Free(), Ports.Free(), Ports.Free()),
            HubMembers = members,
        };
    }
}
