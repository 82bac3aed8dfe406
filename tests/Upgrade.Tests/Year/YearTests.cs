using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Upgrade.Tests.Year;

/// <summary>
/// Goal: while machines change, <c>qs status</c> tells whether a write reaches every node, its advice works, and only a restore loses
/// acknowledged writes. Method: real processes go through the <see cref="Procedures"/> in a seeded order, while an application writes.
/// <c>QS_SEED</c> chooses another year, and <c>QS_STEPS=Revoke,Restore</c> runs only these steps.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class YearTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public Task A_bad_week() => RunAsync(
        new(HostPrograms.Node, HostPrograms.Qs), null, seed: 1,
        (events, _) =>
            [events.LoseMemberAsync, events.RevokeAsync, events.LosePowerAsync, events.RestoreElsewhereAsync, events.RepeatAsync]);

    [Fact(Explicit = true)]
    public async Task A_new_cluster() => await RunAsync(
        new(await HostPrograms.NodeAsync(), HostPrograms.Qs), null, seed: 2,
        (events, site) => Shuffled(events.Round, site).Take(50 * Soak.Rounds(1)));

    [Fact(Explicit = true)]
    public async Task A_released_cluster()
    {
        using var old = new ReleasedBuild(Releases.Last);
        var today = new Programs(await HostPrograms.NodeAsync(), HostPrograms.Qs);
        await RunAsync(
            today, new(old.PathOf("Quicksilver.Orleans.Silo"), old.PathOf("qs")), seed: 3,
            (events, site) => UntilUpgraded(events, site, today).Concat(Shuffled(events.Round, site)).Take(50 * Soak.Rounds(1)));
    }

    /// <summary>The release leaves its rows and files, and more happens between the upgrades of two machines.</summary>
    private static IEnumerable<Func<Task>> UntilUpgraded(Procedures events, Site site, Programs today)
    {
        yield return events.RetireAsync;
        yield return events.ReplaceReplicaAsync;
        Func<Task>[] between = [events.JoinAsync, events.RepeatAsync, events.MoveReplicaAsync, events.RetireAsync, events.LosePowerAsync];
        foreach (var step in Shuffled(between, site).TakeWhile(_ => site.Computers.Any(computer => computer.Programs != today)))
        {
            yield return events.UpgradeAsync;
            yield return step;
        }
    }

    /// <summary>Rounds without end, each with every step once.</summary>
    private static IEnumerable<Func<Task>> Shuffled(Func<Task>[] steps, Site site)
    {
        while (true)
        {
            site.Random.Shuffle(steps);
            foreach (var step in steps)
            {
                yield return step;
            }
        }
    }

    private static async Task RunAsync(Programs today, Programs? released, int seed, Func<Procedures, Site, IEnumerable<Func<Task>>> plan)
    {
        seed = int.TryParse(Environment.GetEnvironmentVariable("QS_SEED"), out var chosen) ? chosen : seed;
        await using var site = new Site(network: released is null ? 230 : 231, seed, released ?? today);
        try
        {
            await using var application = await FoundAsync(site);
            if (released is not null)
            {
                // Without a chosen mode, the hub refuses the last step of the upgrade.
                await site.Hub[0].RunAsync("qs access certificates all");
            }

            var (events, oracle, count) = (new Procedures(site, application, today), new StatusOracle(site, application), 0);
            await events.GrowHubAsync();
            await events.JoinAsync();
            await oracle.SeeGreenAsync();
            var named = Environment.GetEnvironmentVariable("QS_STEPS")?.Split(',')
                .Select(name => events.All.Append(events.RestoreElsewhereAsync).Single(step => step.Method.Name == $"{name}Async"));
            foreach (var step in named ?? plan(events, site))
            {
                site.Say($"step {++count}: {step.Method.Name}");
                await step();
                await oracle.SeeGreenAsync();
            }

            await Task.WhenAll(site.Hub.Select(computer => computer.RunAsync("qs verify")));
            site.Say($"seed {seed}: {count} steps, {events.Repairs} repairs by advice, {application.Acknowledged.Length} writes kept");
        }
        catch (Exception e) when (!Stop.IsCancellationRequested)
        {
            foreach (var computer in site.Computers)
            {
                site.Say($"log of {computer}:\n{string.Join('\n', computer.Service.Log.TakeLast(20))}");
            }

            var test = $"{nameof(YearTests)}.{TestContext.Current.TestMethod!.MethodName}";
            Assert.Fail($"Replay with: QS_SEED={seed} ./test.sh --soak Upgrade {test}\n{e}");
        }
    }

    private static async Task<Application> FoundAsync(Site site)
    {
        var first = site.Add("hub", site.NewPlace());
        await first.SetUpAsync("quicksilver init prod --address ADDRESS");
        await first.WaitUntilReadyAsync();
        File.Copy(first.PathOf("node/certificates/ca.key"), site.PathOf("ca.key"));
        await first.RunAsync($"qs keyspace create {Application.Keyspace}");
        await first.RunAsync($"qs access add shop --read {Application.Keyspace} --write {Application.Keyspace}");
        return new(site, first.PathOf("node/certificates/ca.pem"), await first.RunAsync("qs access secret add shop"));
    }
}
