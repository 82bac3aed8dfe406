using System.Text;
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Runtime;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests;

/// <content>How the cells are asked that only nodes, <c>qs</c> and the protocol of the .NET client have.</content>
public sealed partial class AccessTests
{
    private static readonly ReadRequirement Newest = new(ReadConsistency.Session, default, default, false);

    private readonly OperationIds _operations = new();

    /// <summary>The certificate of a principal who has one. Those of nodes are of nodes that do not run: a session of a name ends the one before.</summary>
    private static string? CertificateOf(string name) => name switch
    {
        "eu" => "eu-9",
        "hub" => "hub-9",
        "app" => "app",
        _ => null,
    };

    /// <summary>As the .NET client asks at the HTTP port, without its retries.</summary>
    private async Task<string> AskAsync(ChannelBase channel, string[] words)
    {
        var node = new GrpcCalls(new(channel), TimeSpan.FromSeconds(60), TimeProvider.System);
        try
        {
            return words[0] == "health" ? Shown((await node.HealthAsync()).NotReady) : await AskAsync(node, words);
        }
        catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.CredentialsNeeded)
        {
            return $"!{e.Message}";
        }
    }

    /// <summary>Whether somebody is told why a node is not ready, and not only that it is not.</summary>
    private static string Shown(string? reason) => reason?.Contains("MinFreeDiskBytes", StringComparison.Ordinal) == true ? reason : $"!{reason}";

    private async Task<string> AskAsync(INodeCalls node, string[] words)
    {
        var context = await node.PingAsync();
        switch (words)
        {
            case ["ping"]:
                return "";
            case ["resolve", var name]:
                return SaidOf((await node.ResolveAsync(KeyspaceName.Parse(name), Newest, Stop)).Status);
            case ["catalog"]:
                return SaidOf((await node.ScanAsync(KeyspaceId.Catalog, new(Newest, default, default, default, 100, default), Stop)).Status);
            case ["update", var name]:
                var command = new ByteWriter();
                CommandWriter.WriteUpdateKeyspace(command, _operations.Next(context.LogTime), KeyspaceName.Parse(name), KeyspaceSettings.Default);
                return SaidOf(await node.CommitKeyspacesAsync(new(CommandBatch.Pack([command.WrittenMemory])), Stop));
            case ["get", var name, var key, "for", var principal]:
                return SaidOf((await node.GetManyAsync(new(await FindAsync(node, name), 0), new(Newest with { OnBehalf = principal }, ReadBlocks.PackKeys([Key.From(key)])), Stop)).Status);
            default:
                throw new InvalidDataException(string.Join(' ', words));
        }
    }

    private static async Task<KeyspaceId> FindAsync(INodeCalls node, string keyspace) => (await node.ResolveAsync(KeyspaceName.Parse(keyspace), Newest, Stop)).Keyspace!.Id;

    private static string SaidOf(ReadStatus status)
    {
        Assert.True(status is ReadStatus.Ok or ReadStatus.Denied or ReadStatus.KeyspaceNotFound, $"{status}");
        return status == ReadStatus.Ok ? "" : $"!{status}";
    }

    private static string SaidOf(HubChangeAnswer answer) => answer.Status == HubAnswerStatus.Ok ? "" : $"!{answer.Problem}";

    private static string SaidOf(CommitManyAnswer answer)
    {
        var outcome = Assert.Single(answer.Outcomes);
        Assert.True(outcome.IsSuccess || outcome.Kind is CommitKind.Denied or CommitKind.KeyspaceNotFound or CommitKind.Invalid, $"{outcome}");
        return outcome.IsSuccess ? "" : $"!{outcome.Kind} {outcome.Problem}";
    }

    /// <summary>Asks at the gateway of a hub node, with the certificate of each principal. Who has none comes without: there is no place for a token.</summary>
    private sealed class Gateway(AccessTests tests) : IAsyncDisposable
    {
        private readonly Dictionary<string, (GatewayLink Link, PeerTransport? Transport)> _links = [];
        private readonly Dictionary<string, string> _refusals = [];

        private string Node => tests.Hub;

        private async Task<LinkSession> ConnectAsync(string name)
        {
            if (!_links.TryGetValue(name, out var link))
            {
                var transport = CertificateOf(name) is { } file ? new PeerTransport(CertificateFiles.Of(tests.PathOf($"{file}.pem")), TimeProvider.System, Assert.Fail) : null;
                _links[name] = link = (new(new() { Gateways = [tests._cluster.Gateway(Node)], Transport = transport }, TimeProvider.System, NullLoggerFactory.Instance), transport);
                link.Link.Start();
            }

            return await link.Link.ConnectAsync(TimeSpan.FromSeconds(60), Stop);
        }

        public async Task<string> RunAsync(string name, string[] words)
        {
            if (_refusals.TryGetValue(name, out var refusal))
            {
                return refusal;
            }

            LinkSession session;
            try
            {
                session = await ConnectAsync(name);
            }
            catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.NotAGateway)
            {
                // He would hear the same again, after a pause.
                return _refusals[name] = $"!{e.Message}";
            }

            var (own, hub) = (CertificateOf(name)!, session.Grains.GetGrain<IHubGrain>(0));
            switch (words)
            {
                case ["qs", .. var command]:
                    var run = await tests._cluster.QsAsync(Node, [.. command, "--certificate", tests.PathOf($"{own}.pem")]);
                    return run.ExitCode == 0 && run.Output.Length > 0 ? run.Output : $"!{run.Errors}";
                case ["pull", var what, "as", var who]:
                    return await PullAsync(session, NodeId.Parse(who == "itself" ? own : who), what == "everything" ? null : [what]);
                case ["copy", var what, "as", var who]:
                    return await CopyAsync(session, NodeId.Parse(who == "itself" ? own : who), what == "everything" ? null : [what]);
                case ["status"]:
                    return string.Join(' ', (await session.Grains.GetGrain<IClusterGrain>(0).Status()).Nodes.Select(node => node.Node));
                case ["compare"]:
                    var state = session.Grains.GetGrain<INodeGrain>(Node);
                    var pin = await state.Pin();
                    return (await state.StateHash(pin.Pin, pin.Position.Revision, null, keepPin: false, Stop)) is { Problem: null } hash ? $"{hash.State}" : "!";
                case ["replication", var verb]:
                    // A member of the hub has no pull to steer, and says so to whoever may steer one.
                    var pull = session.Grains.GetGrain<IReplicationGrain>(Node);
                    var steered = await (verb switch
                    {
                        "pause" => pull.Pause(TimeSpan.FromMinutes(1), name),
                        "resume" => pull.Resume(name),
                        "pin" => pull.Pin("127.0.0.1:1", TimeSpan.FromMinutes(1), name),
                        "unpin" => pull.Unpin(name),
                        _ => pull.Status(),
                    });
                    return steered.Refusal == SteeringText.OfHub ? steered.Refusal : $"!{steered.Refusal}";
                case ["members"]:
                    return (await hub.Members()) is { Status: HubAnswerStatus.Ok } members ? $"{members.Leader}" : "!";
                case ["describe"]:
                    return (await session.Grains.GetGrain<ILogSourceGrain>(Node).Describe()).ToString();
                case ["join", var newcomer]:
                    return SaidOf(await hub.JoinAs(NodeId.Parse(newcomer), FeatureLevels.Supported));
                case ["remove", var member]:
                    return HeardOf(await hub.Remove(NodeId.Parse(member), force: false));
                case ["repair", var member]:
                    return HeardOf(await hub.Repair(NodeId.Parse(member), force: false));
                case ["invite", var newcomer]:
                    return HeardOf(await hub.Invite(new(NodeId.Parse(newcomer), "127.0.0.1:1")));
                case ["transfer", "from", var member]:
                    return HeardOf(await hub.Transfer(NodeId.Parse(member), to: null));
                case ["put", var keyspace, var key, "for", var principal]:
                    return SaidOf(await HandOnAsync(session, name, keyspace, key, principal));
                default:
                    return await tests.AskAsync(session.Node, words);
            }
        }

        /// <summary>A hub of one has nobody to change, and says so to whoever may change it.</summary>
        private static string HeardOf(HubChangeAnswer answer) => answer.Status is HubAnswerStatus.Ok or HubAnswerStatus.Refused ? $"{answer.Problem}" : $"!{answer.Problem}";

        /// <summary>The first page of the log, as it is.</summary>
        private async Task<string> PullAsync(LinkSession session, NodeId child, string[]? keyspaces)
        {
            var source = session.Grains.GetGrain<ILogSourceGrain>(Node);
            var open = await source.Open(new(child, RegionName.Parse("eu"), "", default, LogPosition.None, default, Keyspaces: keyspaces));
            if (open.Status != OpenPullStatus.Open)
            {
                return $"!{open.Status}";
            }

            var page = await source.Next(new(open.Session, 0, Revision.None, Limits.MaxBatchBytes, TimeSpan.Zero), Stop);
            return page.Records.Length > 0 ? Encoding.Latin1.GetString(page.Records.Span) : $"!{page.Status}";
        }

        private async Task<string> CopyAsync(LinkSession session, NodeId child, string[]? keyspaces)
        {
            var source = session.Grains.GetGrain<ISnapshotSourceGrain>(Node);
            var open = await source.Open(new(child, RegionName.Parse("eu"), default, keyspaces));
            if (open.Status != SnapshotStatus.Ok)
            {
                return $"!{open.Status}";
            }

            var block = await source.Next(new(open.Session, SnapshotSection.Rows, default, Limits.MaxBatchBytes), Stop);
            await source.Close(open.Session);
            return block.Block.Length > 0 ? $"{block.Block.Length} bytes" : $"!{block.Status}";
        }

        /// <summary>What a node does with a write of its clients: one of a region hands it to the hub, one of the hub to the leader's node.</summary>
        private async Task<CommitManyAnswer> HandOnAsync(LinkSession session, string name, string keyspace, string key, string principal)
        {
            var (write, wrapped) = (new ByteWriter(), new ByteWriter());
            var context = await session.Node.PingAsync();
            var value = keyspace == AccessPolicy.Keyspace.Value ? "read nothing\n" : $"value of {key}";
            CommandWriter.WriteTransaction(write, await FindAsync(session.Node, keyspace), tests._operations.Next(context.LogTime), [], [Mutation.Put(key, Encoding.UTF8.GetBytes(value))]);
            CommandWriter.WriteOnBehalf(wrapped, Encoding.ASCII.GetBytes(principal), write.WrittenSpan);
            var request = new CommitManyRequest(CommandBatch.Pack([wrapped.WrittenMemory]));
            if (name != "hub")
            {
                return await session.Grains.GetGrain<ICommitGrain>(0).CommitMany(request, Stop);
            }

            var services = tests._cluster[Node].Services;
            return await services.GetRequiredService<INodeServiceClient>().On(services.GetRequiredService<ILocalSiloDetails>().SiloAddress).Sequence(request);
        }

        public async ValueTask DisposeAsync()
        {
            foreach (var (link, transport) in _links.Values)
            {
                await link.DisposeAsync();
                transport?.Dispose();
            }
        }
    }
}
