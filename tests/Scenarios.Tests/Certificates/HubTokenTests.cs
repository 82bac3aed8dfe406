using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a used hub token stays used. Method: edits of its rows at a real hub, in every combination.</summary>
public sealed class HubTokenTests(LimitedCluster limited) : IClassFixture<LimitedCluster>, IAsyncDisposable
{
    private readonly Admissions _hub = new(limited);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task No_earlier_state_of_its_rows_lets_a_token_admit_another_machine_or_a_removed_one()
    {
        await DeleteRowsAsync(JoinRows.InvitationPrefix);
        var token = await InviteAsync();
        var unused = await ScanAsync();

        // This join ends before the approval, and is then repeated.
        var name = await _hub.Registry.AdmitByTokenAsync(_hub.RequestOf(1, token, "127.226.0.1"), Stop);
        var admitted = await ScanAsync();
        Assert.Equal(name, await _hub.JoinAsync(1, token, "127.226.0.1"));
        Assert.Equal(name, await _hub.JoinAsync(1, token, "127.226.0.1"));
        var approved = await ScanAsync();

        var source = JoinToken.IdOf(token.Secret);
        await RefuseInAllStatesAsync(2, "127.226.0.2");
        await _hub.RecordAsync(3, source, name, "hub", "127.226.0.1");
        await RefuseInAllStatesAsync(3, "127.226.0.1");
        await RemoveWithoutRevocationAsync(name);
        await RefuseInAllStatesAsync(1, "127.226.0.1");
        await _hub.RecordAsync(1, source, "hub", "hub", "127.226.0.1");
        await RefuseInAllStatesAsync(1, "127.226.0.1");
        await DeleteRowsAsync(JoinRows.MachinePrefix);
        await RefuseInAllStatesAsync(1, "127.226.0.1");

        async Task RefuseInAllStatesAsync(int machine, string address)
        {
            var states = unused.Concat(admitted).Concat(approved).ToLookup(row => row.Key == JoinRows.InvitationPrefix + source);
            var seals = states[false].Select(row => Mutation.Put(row.Key, row.Value))
                .Append(Mutation.Delete(states[false].Select(row => row.Key).FirstOrDefault(JoinRows.LastAdmission)));
            foreach (var (invitation, seal) in from row in states[true] from seal in seals select (Mutation.Put(row.Key, row.Value), seal))
            {
                await _hub.Rows.CommitAsync([], [invitation, seal], cancellation: Stop);
                await _hub.RefuseAsync("is used up", machine, token, address);
            }
        }
    }

    [Fact]
    public async Task A_withdrawn_token_stays_withdrawn()
    {
        var token = await InviteAsync();
        var rows = await ScanAsync();
        await limited.QsAsync("invite", "withdraw", token.Format());
        await _hub.Rows.CommitAsync([], [.. rows.Select(row => Mutation.Put(row.Key, row.Value))], cancellation: Stop);
        await _hub.RefuseAsync("its rows were changed", 1, token, "127.226.1.1");
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public async Task A_removed_machine_loses_its_token_and_leaves_its_name_address_and_hosts(int network, bool isOfOldQs)
    {
        var token = isOfOldQs ? await _hub.InviteAsync("hub") : await InviteAsync();
        var (hosts, next) = ($"127.226.{network}.1 hub{network}.invalid", $"127.226.{network}.2");
        var name = await _hub.JoinAsync(1, token, hosts);
        Assert.Equal(name, await _hub.JoinAsync(1, token, hosts));
        await _hub.RefuseAsync("is a name of the hub", 2, await _hub.InviteAsync("a"), $"{next} hub{network}.invalid");
        await RemoveWithoutRevocationAsync(name);
        await _hub.RefuseAsync("is not a member", 1, token, hosts);

        await _hub.JoinAsync(3, await InviteAsync(), next, name);
        await _hub.RefuseAsync("is taken", 1, token, hosts);
        await _hub.JoinAsync(2, await _hub.InviteAsync("a"), hosts);
        await limited.QsAsync("hub", "remove", name);
        await _hub.RefuseAsync("is revoked", 1, token, hosts);
    }

    public ValueTask DisposeAsync() => _hub.DisposeAsync();

    /// <summary>The right --access can delete the revocation.</summary>
    private async Task RemoveWithoutRevocationAsync(string name)
    {
        await limited.QsAsync("hub", "remove", name);
        await DeleteRowsAsync(RevocationRows.Prefix);
    }

    private async Task DeleteRowsAsync(string prefix)
    {
        foreach (var (key, _) in await JoinLedger.ScanAsync(_hub.Rows, prefix, Stop))
        {
            await _hub.Rows.DeleteAsync(key, cancellation: Stop);
        }
    }

    private async Task<JoinToken> InviteAsync() => JoinToken.Parse(await limited.QsAsync("invite", "--hub"));

    private Task<List<(string Key, ReadOnlyMemory<byte> Value)>> ScanAsync() =>
        JoinLedger.ScanAsync(_hub.Rows, JoinRows.InvitationPrefix, Stop);
}
