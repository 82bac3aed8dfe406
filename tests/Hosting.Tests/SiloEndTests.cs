using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans;
using Orleans.Configuration;
using Orleans.Runtime;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Hosting.Membership;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: a node starts, serves, and ends in time, whatever its membership store says or does. Method: a hub of one in this process,
/// whose membership table nobody can write, says that the node is dead, or has a row of the future.
/// </summary>
public sealed class SiloEndTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly NodePorts _ports = new(Ports.Free(), Ports.Free(), Ports.Free());
    private readonly IPEndPoint _raft = new(IPAddress.Loopback, Ports.Free());

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private Task<NodeHost> StartAsync(TimeProvider? time = null) => NodeHost.StartAsync(
        new()
        {
            Role = NodeRole.Hub, NodeId = NodeId.Parse("hub"), Region = RegionName.Parse("hub"), DataDirectory = _directory.Sub("data"),
            Ports = _ports, HubMembers = [new(NodeId.Parse("hub"), _raft)],
            Membership = MembershipStore.Directory(_directory.Sub("membership")),
        },
        time ?? TimeProvider.System, logging => logging.SetMinimumLevel(LogLevel.None), Stop);

    private async Task ServesAsync(NodeHost node)
    {
        await using var client = new QuicksilverClient(
            new() { Gateways = { node.Settings.GatewayText }, Deadline = Eventually.Deadline }, TimeProvider.System, NullLoggerFactory.Instance);
        await client.Catalog.CreateAsync("flags", cancellation: Stop);
        Assert.NotNull(await client.Catalog.FindAsync("flags", ReadOptions.Linearizable, Stop));
        Assert.False(node.Fault.IsCompleted);
    }

    [Fact]
    public async Task A_node_starts_and_serves_while_its_membership_store_cannot_be_used_and_registers_when_it_can()
    {
        await (await StartAsync()).DisposeAsync();
        Directory.Delete(_directory.Sub("membership"), recursive: true);
        await File.WriteAllTextAsync(_directory.Sub("membership"), "", Stop);

        await using var node = await StartAsync();
        await ServesAsync(node);
        await Eventually.TrueAsync(() => node.Status.Notice is not null, "a notice", Stop);
        Assert.Null(node.NotReady);

        File.Delete(_directory.Sub("membership"));
        await RowAsync(_ => true);
        await Eventually.TrueAsync(() => node.Status.Notice is null, "no notice", Stop);
    }

    private FileMembershipTable OpenTable() => new(
        Options.Create(new FileMembershipOptions { Directory = _directory.Sub("membership") }), Options.Create(new ClusterOptions { ClusterId = "hub" }), TimeProvider.System);

    /// <summary>Waits for an active row of the node.</summary>
    private async Task<MembershipEntry> RowAsync(Func<MembershipEntry, bool> isWanted)
    {
        using var table = OpenTable();
        MembershipEntry? found = null;
        await Eventually.TrueAsync(
            async () => File.Exists(Path.Combine(_directory.Sub("membership"), "membership.json"))
                && (found = (await table.ReadAll()).Members.Select(row => row.Item1).FirstOrDefault(row => row is { SiloName: "hub", Status: SiloStatus.Active } && isWanted(row))) is not null,
            "an active row of the node", Stop);
        return found!;
    }

    /// <summary>The node writes the table as well: a write that is based on an older read is made again.</summary>
    private async Task WriteAsync(MembershipEntry row)
    {
        using var table = OpenTable();
        await Eventually.TrueAsync(
            async () => await table.ReadAll() is var read
                && await (read.TryGet(row.SiloAddress) is var (_, etag) ? table.UpdateRow(row, etag, read.Version.Next()) : table.InsertRow(row, read.Version.Next())),
            "a write to the table", Stop);
    }

    [Fact]
    public async Task A_node_stops_in_time_when_the_membership_store_cannot_be_written()
    {
        var node = await StartAsync();
        node.StopLimit = TimeSpan.FromSeconds(2);
        using (await TakeLockAsync())
        {
            await node.DisposeAsync().AsTask().WaitAsync(Eventually.Deadline, Stop);
            await OpenDataAsync();
        }
    }

    /// <summary>Storage that was given little time, because this machine was busy, still closes.</summary>
    private async Task OpenDataAsync()
    {
        DataDirectory? directory = null;
        await Eventually.TrueAsync(
            () =>
            {
                try
                {
                    directory = DataDirectory.Take(_directory.Sub("data"));
                    return true;
                }
                catch (StorageException e) when (e.Fault == StorageFault.InUse)
                {
                    return false;
                }
            },
            "a data directory that nobody uses", Stop);
        using (directory)
        {
            NodeStore.Open(directory!, new() { Node = NodeId.Parse("hub") }).Dispose();
        }
    }

    [Fact]
    public async Task A_node_whose_stop_was_held_up_for_longer_than_it_may_take_closes_its_storage()
    {
        var time = new LeapingTime();
        var node = await StartAsync(time);
        await node.StopAsync();
        time.Leap = TimeSpan.FromHours(1);
        await node.DisposeAsync();
        await OpenDataAsync();
    }

    /// <summary>The time of this machine, and what it slept.</summary>
    private sealed class LeapingTime : TimeProvider
    {
        public TimeSpan Leap { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Leap.TotalSeconds * TimestampFrequency);
    }

    /// <summary>Between two writes of the node.</summary>
    private async Task<FileStream> TakeLockAsync()
    {
        FileStream? taken = null;
        await Eventually.TrueAsync(
            () =>
            {
                try
                {
                    taken = new(Path.Combine(_directory.Sub("membership"), "membership.lock"), FileMode.Open, FileAccess.ReadWrite, FileShare.None);
                    return true;
                }
                catch (IOException)
                {
                    return false;
                }
            },
            "the lock of the membership table", Stop);
        return taken!;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_that_was_declared_dead_serves_and_rejoins_within_its_process(bool hasOlderSilo)
    {
        await using var node = await StartAsync();
        var row = await RowAsync(_ => true);
        if (hasOlderSilo)
        {
            // It does not answer, which would keep an ordinary silo from becoming active.
            await WriteAsync(MemoryMembershipTable.Row(Ports.Free()));
        }

        row.Status = SiloStatus.Dead;
        await WriteAsync(row);

        // An older silo never talks to a dead one again, so this one needs another address.
        var again = await RowAsync(_ => true);
        Assert.Equal(hasOlderSilo, again.SiloAddress.Generation > row.SiloAddress.Generation);
        Assert.Equal(again.SiloAddress, node.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress);
        await ServesAsync(node);
    }

    [Fact]
    public async Task A_killed_node_starts_again_after_its_clock_was_set_back()
    {
        int generation;
        await using (var node = await StartAsync())
        {
            generation = (await RowAsync(_ => true)).SiloAddress.Generation;
            File.Copy(Path.Combine(_directory.Sub("membership"), "membership.json"), Path.Combine(_directory.Sub("membership"), "killed"));
        }

        // As it is left by a node whose clock was an hour ahead: Orleans takes the row of the later start for the one that lives.
        var table = Path.Combine(_directory.Sub("membership"), "membership.json");
        File.WriteAllText(table, File.ReadAllText(Path.Combine(_directory.Sub("membership"), "killed")).Replace($"@{generation}", $"@{generation + 3600}", StringComparison.Ordinal));
        File.WriteAllText(Path.Combine(_directory.Sub("data"), "generation"), $"{generation + 3600}");

        await using var again = await StartAsync();
        Assert.Equal(SiloStatus.Active, again.Services.GetRequiredService<ISiloStatusOracle>().CurrentStatus);
        Assert.False(again.Fault.IsCompleted);
        Assert.Equal(generation + 3601, again.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress.Generation);
    }

    public void Dispose() => _directory.Dispose();
}
