using System.Text.RegularExpressions;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: no command costs the hub its majority, and the advice works. Method: hub-1 of three members is down. Each command that can
/// end a membership or an access is aimed at hub-2, with a certificate and through the HTTP port.
/// </summary>
public sealed class HubMajorityTests : IAsyncDisposable
{
    private const int Lost = 2, Needed = 3, Added = 4;

    /// <summary>FILE is the member's certificate, COPY an older one, and KEY the ID of its key.</summary>
    private static readonly (string Command, string Refusal)[] s_commands =
    [
        ("certificates revoke FILE", "lacks hub-1 already"),
        ("certificates revoke COPY", "lacks hub-1 already"),
        ("certificates revoke hub-2", "lacks hub-1 already"),
        ("hub remove hub-2", "no majority"),
        ("hub remove hub-2 --force", "no majority"),
        ("hub repair hub-2", "no majority"),
        ("hub repair hub-2 --force", "no majority"),
        ("hub transfer --to hub-1", "cannot take over"),
        ("node retire hub-2", "hub"),
        ("invite --hub --replace hub-2", "To replace a hub member"),
        ("invite --region hub --replace hub-2", "either --hub"),
        ("access remove hub-2", "does not exist"),
        ("access remove region.hub", "does not exist"),
        ("access remove-key ada KEY", "key"),
    ];

    private readonly JoinedNodes _nodes = new(network: 224);

    private string Certificate => _nodes.PathOf(Needed, "certificates/node.pem");

    private string Key => KeyId.Of(PeerCertificate.ReadAll(Certificate)[0]);

    [Fact]
    public async Task A_command_that_would_cost_the_majority_is_refused_with_advice_that_works()
    {
        await _nodes.SetUpAsync(JoinedNodes.First, "init prod");
        await _nodes.JoinAsync(Lost, "invite --hub");
        var ofTwo = await _nodes.TryAsync($"certificates revoke {_nodes.PathOf(Lost, "certificates/node.pem")}");
        Assert.Matches("was not revoked.*'qs invite --hub'", ofTwo.Errors);
        Assert.Matches("'qs invite --hub'", (await _nodes.TryAsync("hub remove hub-1 --force")).Errors);
        await _nodes.JoinAsync(Needed, Advice(await _nodes.StatusAsync("has two members"), "invite"));
        await _nodes.HealthyAsync();
        await OverrideAsync();
        await RefuseAllAsync();

        var status = await _nodes.StatusAsync("hub-1 is not reachable");
        var removed = await _nodes.QsAsync(Advice(status, "hub remove"));
        Assert.Matches("authority's key.*replace the authority", removed.Errors);
        await _nodes.JoinAsync(Added, Advice(status, "invite"));
        await _nodes.HealthyAsync();

        await _nodes.QsAsync(Advice(await _nodes.TryAsync("certificates revoke hub-2"), "hub remove"));
        await _nodes.QsAsync($"certificates revoke {Certificate}");
    }

    private async Task OverrideAsync()
    {
        await _nodes.QsAsync(Advice(await _nodes.TryAsync("certificates revoke hub-2"), "certificates revoke"));
        await _nodes.RevokedAsync(Needed);
        await _nodes.StatusAsync("hub-2 is revoked");
        await _nodes.QsAsync("certificates revoke hub-2 --undo");
        await _nodes.ReadyAsync(Needed);
        await _nodes.HealthyAsync();
    }

    private async Task RefuseAllAsync()
    {
        var copy = _nodes.PathOf(Needed, "older.pem");
        File.Copy(Certificate, copy);
        var renewed = _nodes[Needed].Engines.Joining.Signer.Renew(PeerCertificate.ReadAll(copy)[0]);
        PrivateFiles.Replace(Certificate, renewed, isSecret: false);
        string[] callers = [_nodes.AsAdmin, await _nodes.AddPersonAsync()];
        await _nodes.QsAsync("hub transfer --to hub-0");
        await _nodes.StopAsync(Lost);
        foreach (var (command, refusal) in s_commands)
        {
            var line = command.Replace("KEY", Key).Replace("FILE", Certificate).Replace("COPY", copy);
            Assert.All(
                await Task.WhenAll(callers.Select(caller => _nodes.TryAsync(line, caller))),
                run => Assert.True(
                    run.ExitCode != 0 && run.Errors.Contains(refusal, StringComparison.Ordinal), $"{command}: {run.Errors}"));
        }

        Assert.Equal("", (await _nodes.QsAsync("certificates revoked")).Output);
        await _nodes.QsAsync("keyspace create written");
    }

    private static string Advice(Testing.QsRun run, string verb)
    {
        var found = Regex.Match(run.Errors, $"'qs ({verb} [^']+)'");
        Assert.True(found.Success, run.Errors);
        return found.Groups[1].Value;
    }

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();
}
