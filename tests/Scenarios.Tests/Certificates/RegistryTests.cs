using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: only the machines of today hold addresses, and a revocation still finds all their tokens. Method: admissions at a real hub.
/// A machine "starts" by entering the hub's roster. The seed in the name of a failed case replays it.
/// </summary>
public sealed class RegistryTests(LimitedCluster limited) : IClassFixture<LimitedCluster>, IAsyncDisposable
{
    private readonly Admissions _hub = new(limited);

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 4)];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task An_address_is_taken_exactly_while_a_machine_has_it(int seed)
    {
        var (random, region) = (new Random(seed), $"s{seed}");
        var live = new SortedDictionary<string, (int Key, string Address)>(StringComparer.Ordinal);
        var (tokens, uses) = (new List<JoinToken>(), new List<(JoinToken Token, int Key)>());
        for (var step = 0; step < 120; step++)
        {
            tokens.AddRange(step % 6 == 0 ? [await _hub.InviteAsync(region)] : []);
            var (token, address) = (tokens[random.Next(tokens.Count)], $"127.227.{seed}.{random.Next(1, 7)}");
            var (name, old) = live.ElementAtOrDefault(random.Next(live.Count + 1));
            var action = name is null
                ? "join"
                : random.GetItems(["repeat", "repeat", "move", "move", "move", "start", "replace", "retire"], 1)[0];
            if (action is "start" or "retire")
            {
                Announce(name!, region, old.Address, isRetired: action == "retire");
                Assert.True(action == "start" || live.Remove(name!));
                continue;
            }

            var key = action is "join" or "replace" ? step : old.Key;
            address = action == "repeat" ? old.Address : address;
            token = action == "replace" ? await _hub.InviteAsync(region, name) : token;
            if (live.FirstOrDefault(other => other.Key != name && other.Value.Address == address).Key is { } holder)
            {
                await _hub.RefuseAsync($"is the address of {holder}.", key, token, address);
                continue;
            }

            var admitted = await _hub.JoinAsync(key, token, $"{address} balancer.invalid");
            Assert.Equal(name ?? admitted, admitted);
            live[admitted] = (key, address);
            uses.Add((token, key));
        }

        var (revoked, busiest) = live.MaxBy(machine => uses.Count(use => use.Key == machine.Value.Key));
        await _hub.Rows.PutAsync(RevocationRows.Prefix + _hub.IdOf(busiest.Key), revoked, cancellation: Stop);
        foreach (var (at, token) in tokens.Index())
        {
            var (key, address) = (1000 + at, $"127.227.{seed}.{100 + at}");
            await (uses.Contains((token, busiest.Key))
                ? _hub.RefuseAsync($"{revoked} had it", key, token, address)
                : _hub.JoinAsync(key, token, address));
        }
    }

    [Fact]
    public async Task Repeats_with_new_tokens_leave_one_row_and_a_revocation_by_name_ends_all_their_tokens()
    {
        List<JoinToken> tokens = [];
        while (tokens.Count < 100)
        {
            tokens.Add(await _hub.InviteAsync("many"));
            await _hub.JoinAsync(1, tokens[^1], "127.228.0.1");
            Assert.Equal(1, await CountRowsAsync(1));
        }

        await limited.QsAsync("certificates", "revoke", "many-0");
        await _hub.RefuseAsync("many-0 had it", 2, tokens[0], "127.228.0.2");
        var listed = (await limited.QsAsync("invite", "list")).Split('\n').Where(line => line.Contains("many-0", StringComparison.Ordinal));
        Assert.Equal(tokens.Count, listed.Count(line => line.Contains("ended by a revocation", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task The_rows_that_version_06_has_left_block_nothing_and_go_with_the_next_admission()
    {
        for (var move = 1; move <= 5; move++)
        {
            await _hub.RecordAsync(1, JoinToken.IdOf($"expired {move}"), "old-0", "old", $"127.228.1.{move}");
        }

        await _hub.RecordAsync(2, MachineKey.NoSource, "old-1", "old", "old.invalid 127.228.1.9");
        var token = await _hub.InviteAsync("old");
        await _hub.JoinAsync(3, token, "127.228.1.1 old.invalid");
        await _hub.RefuseAsync("address of old-0", 4, token, "127.228.1.5");
        Assert.Equal((1, 1), (await CountRowsAsync(1), await CountRowsAsync(2)));
    }

    [Fact]
    public async Task A_token_that_is_used_up_repeats_its_join_and_gives_no_other_hosts()
    {
        var token = await _hub.InviteAsync("once", replaces: "once-0");
        await _hub.JoinAsync(1, token, "127.228.2.1 b.invalid a.invalid");
        await _hub.JoinAsync(1, token, "127.228.2.1 a.invalid b.invalid");
        await _hub.RefuseAsync("is used up", 1, token, "127.228.2.1 c.invalid");
    }

    [Fact]
    public async Task A_member_that_signs_other_hosts_for_itself_frees_the_old_ones()
    {
        var name = new PeerName("prod", RegionName.Parse("hub"), NodeId.Parse("hub"));
        foreach (var host in new[] { "before.invalid", "after.invalid" })
        {
            var signed = limited.Cluster["hub"].Engines.Joining.Signer.SignRenewing(name, _hub.KeyOf(1), ["127.0.0.1", host]);
            await _hub.Registry.RecordAsync(Pem.RequireCertificates(signed)[0], $"127.0.0.1:{limited.Cluster.HttpPort("hub")}", Stop);
        }

        var token = await _hub.InviteAsync("near");
        await _hub.RefuseAsync("is a name of the hub", 2, token, "127.228.3.1 after.invalid");
        await _hub.JoinAsync(2, token, "127.228.3.1 before.invalid");
    }

    [Fact]
    public async Task After_a_restore_a_later_machine_keeps_its_name_and_a_later_move_frees_its_address()
    {
        await _hub.JoinAsync(1, await _hub.InviteAsync("r"), "127.228.4.1");
        await limited.QsAsync("backup", limited.PathOf("backup"));
        Assert.Equal(0, (await QsRun.StartAsync("restore", "--accept-loss", limited.PathOf("backup"), limited.PathOf("restored"))).ExitCode);
        await limited.Cluster.StopAsync("hub");
        limited.Cluster.Change("hub", settings => settings with { DataDirectory = limited.PathOf("restored") });
        await limited.Cluster.StartAsync("hub", Stop);
        await Eventually.TrueAsync(
            () => limited.Cluster["hub"].Status is { NotReady: null, Position.History.IsRestored: true }, "the restored hub", Stop);

        Announce("r-0", "r", "127.228.4.3");
        Announce("r-1", "r", "127.228.4.2");
        await using var restored = new Admissions(limited);
        var token = await restored.InviteAsync("r");
        await restored.RefuseAsync("is taken", 2, token, "127.228.4.9", "r-1");
        await restored.RefuseAsync("is taken", 2, token, "127.228.4.3", "r-0");
        await restored.RefuseAsync("is taken", 2, await restored.InviteAsync("other"), "127.228.4.2", "r-1");
        Assert.Equal("r-1", await restored.JoinAsync(2, token, "127.228.4.2", "r-1"));
        Assert.Equal("r-2", await restored.JoinAsync(3, token, "127.228.4.1"));
    }

    public ValueTask DisposeAsync() => _hub.DisposeAsync();

    private async Task<int> CountRowsAsync(int machine)
    {
        var key = _hub.IdOf(machine);
        return (await JoinLedger.ScanAsync(_hub.Rows, JoinRows.MachinePrefix, Stop)).Count(row => MachineKey.Parse(row.Key)?.Key == key);
    }

    private void Announce(string name, string region, string address, bool isRetired = false)
    {
        var (hub, gateway) = (limited.Cluster["hub"], $"{address}:30000");
        var roster = hub.Engines.Peers.Roster;
        var version = (roster.Entries.FirstOrDefault(entry => entry.Node.Value == name)?.Version ?? 0) + 1;
        roster.Merge(
            hub.Status.Cluster,
            [new(NodeId.Parse(name), RegionName.Parse(region), NodeRole.Replica, gateway, gateway, version, isRetired)]);
    }
}
