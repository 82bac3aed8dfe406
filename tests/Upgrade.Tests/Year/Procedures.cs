using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests.Year;

/// <summary>The events of a year. Each one follows the manual, or breaks something and then follows the printed advice.</summary>
internal sealed class Procedures(Site site, Application application, Programs today)
{
    private const int MaxReplicas = 3;

    private readonly StatusOracle _oracle = new(site, application);
    private readonly AdviceFollower _follower = new(site);
    private int _backups;

    /// <summary>How often the status was red, and its advice was followed.</summary>
    public int Repairs { get; private set; }

    public Func<Task>[] All =>
    [
        JoinAsync, RepeatAsync, MoveReplicaAsync, MoveMemberAsync, PointNameElsewhereAsync, ReplaceReplicaAsync, ReplaceMemberAsync,
        LoseMemberAsync, LoseDiskAsync, RetireAsync, RevokeAsync, ExpireAsync, UpgradeAsync, LosePowerAsync, RestoreAsync,
        .. new Mistakes(site, application, today).All,
    ];

    /// <summary>Every event once. Configuration management and upgrades come more often, because they visit one machine each.</summary>
    public Func<Task>[] Round => [.. All, .. Enumerable.Repeat(RepeatAsync, 8), UpgradeAsync, UpgradeAsync];

    private bool IsUpgraded => site.Computers.All(computer => computer.Programs == today);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async Task GrowHubAsync()
    {
        while (site.Hub.Length < 3)
        {
            await InviteAsync("--hub", site.Add("hub", site.AnyPlace()));
        }
    }

    public async Task JoinAsync()
    {
        if (site.Replicas.Length == MaxReplicas)
        {
            await RetireAsync();
        }

        var region = site.Pick(["eu", "eu", "us"]);
        await InviteAsync($"--region {region}", site.Add(region, site.AnyPlace()));
    }

    /// <summary>Configuration management runs on a machine, with the token that it has kept.</summary>
    public async Task RepeatAsync()
    {
        var computer = site.Pick([.. site.Computers.Where(one => one.Programs == today)]);
        if (computer.SetUpBy != today)
        {
            await computer.SetUpAsync(computer.Setup);
        }

        var before = Read(computer);
        Assert.EndsWith("Nothing was changed.", await computer.SetUpAsync(computer.Setup), StringComparison.Ordinal);
        Assert.Equal(before, Read(computer));

        static string Read(Computer computer) =>
            File.ReadAllText(computer.PathOf("node/settings.json")) + File.ReadAllText(computer.PathOf("node/certificates/node.pem"));
    }

    public async Task MoveReplicaAsync()
    {
        var replica = site.Pick(site.Replicas);
        site.Move(replica, site.AnyPlace());
        await InviteAsync($"--region {replica.Region}", replica);
    }

    public async Task MoveMemberAsync()
    {
        const string Waits = "takes no part in the hub";
        var member = site.Pick(site.Hub);
        var hadName = member.Place.Name is not null;
        await member.Service.StopAsync();
        site.Move(member, site.NewPlace());
        await member.SetUpAsync("quicksilver init prod --address ADDRESS");
        await member.WaitForLogAsync(hadName ? "qs hub move" : $"Hub leader is hub-|{Waits}");
        if (hadName || member.Log.Contains(Waits, StringComparison.Ordinal))
        {
            await RepairAsync([member]);
            return;
        }

        // The machine still has its old IP address, so the member keeps that for Raft until the move is confirmed.
        await _oracle.SeeGreenAsync();
        await _follower.FollowAsync(status: "", member, desk: member);
        await member.WaitForLogAsync($"Hub membership: .*{member.Node}={member.Place.Address}:");
    }

    /// <summary>A machine boots with another IP address, and its name follows. No command is needed.</summary>
    public async Task PointNameElsewhereAsync()
    {
        while (site.Computers.All(computer => computer.Place.Name is null))
        {
            await MoveReplicaAsync();
        }

        var named = site.Pick([.. site.Computers.Where(computer => computer.Place.Name is not null)]);
        await named.Service.KillAsync();
        site.Move(named, named.Place with { Ip = site.NewPlace().Ip });
        site.Say($"{named} is now {named.Place.Ip}");
        await named.RestartAsync();
    }

    public async Task ReplaceReplicaAsync()
    {
        var lost = site.Pick(site.Replicas);
        await site.ForgetAsync(lost);
        await InviteAsync($"--region {lost.Region} --replace {lost.Node}", site.Add(lost.Region, site.AnyPlace()));
    }

    public async Task ReplaceMemberAsync()
    {
        var old = site.Pick(site.Hub);
        await DeskWithout(old).RunAsync($"qs hub remove {old.Node} --force");
        await site.ForgetAsync(old);
        await GrowHubAsync();
    }

    public async Task LoseMemberAsync()
    {
        var lost = site.Pick(site.Hub);
        await lost.LoseAsync();
        await RepairAsync([lost], "qs hub remove");
        Assert.Equal(3, site.Hub.Length);
    }

    public async Task LoseDiskAsync()
    {
        var computer = site.Pick(site.Computers);
        await computer.Service.KillAsync();
        site.Say($"{computer} gets an empty disk");
        Directory.Delete(computer.PathOf($"node/{computer.Node}"), recursive: true);
        await computer.RestartAsync();
        if (computer.IsHub)
        {
            await RepairAsync([computer], "qs hub repair");
        }
    }

    public async Task RetireAsync()
    {
        if (site.Replicas.Length == 1)
        {
            await JoinAsync();
            await _oracle.SeeGreenAsync();
        }

        var lost = site.Pick(site.Replicas);
        await lost.LoseAsync();
        await RepairAsync([lost], "qs node retire");
    }

    public async Task RevokeAsync()
    {
        var (replica, isOff) = (site.Pick(site.Replicas), site.Toss());
        if (isOff)
        {
            await replica.Service.KillAsync();
        }

        await DeskWithout().RunAsync($"qs certificates revoke {replica.Node}");
        if (isOff)
        {
            await replica.RestartAsync();
        }

        await replica.WaitForLogAsync("this node is revoked");
        await Eventually.TrueAsync(async () => !await application.IsReadyAsync(replica), $"{replica} to leave its load balancer", Stop);
        await RepairAsync([replica], "is revoked");
    }

    public async Task ExpireAsync()
    {
        var computer = site.Pick(site.Computers);
        await computer.Service.KillAsync();
        computer.AgeCertificate(site.PathOf("ca.key"));
        await computer.RestartAsync();
        await computer.WaitForLogAsync("expired");
        await RepairAsync([computer]);
    }

    /// <summary>Upgrades one machine, the replicas first. Once all are upgraded, a machine gets the same version again.</summary>
    public async Task UpgradeAsync()
    {
        var computer = site.Replicas.Concat(site.Hub).FirstOrDefault(one => one.Programs != today) ?? site.Pick(site.Computers);
        site.Say($"{computer} is upgraded");
        computer.Install(site.Programs = today);
        await computer.RestartAsync();
        await computer.WaitUntilReadyAsync();
        if (IsUpgraded)
        {
            await _oracle.SeeGreenAsync();
            await DeskWithout().RunAsync("qs hub upgrade");
        }
    }

    /// <summary>All processes are killed. The name server is the last to return, unless a released node would then stay down.</summary>
    public async Task LosePowerAsync()
    {
        await Task.WhenAll(site.Computers.Select(computer => computer.Service.KillAsync()));
        site.PublishNames(areKnown: !IsUpgraded);
        await Task.WhenAll(site.Computers.Select(computer => computer.RestartAsync()));
        foreach (var computer in site.Computers.Where(computer => IsUpgraded && computer.Place.Name is not null))
        {
            await computer.WaitForLogAsync(computer.Place.Name!);
        }

        site.PublishNames();
    }

    /// <summary>All hub machines are lost. The new one gets the address or the name of one of them, or neither.</summary>
    public Task RestoreAsync() => RestoreAtAsync(isKnownPlace: site.Toss());

    public Task RestoreElsewhereAsync() => RestoreAtAsync(isKnownPlace: false);

    private async Task RestoreAtAsync(bool isKnownPlace)
    {
        var (backup, saved) = (site.PathOf($"backup-{_backups++}"), application.Acknowledged);
        await _oracle.SeeGreenAsync();
        await DeskWithout().RunAsync($"qs backup {backup}");
        var (old, place) = (site.Pick(site.Hub).Place, site.NewPlace());
        foreach (var member in site.Hub)
        {
            await site.ForgetAsync(member);
        }

        if (isKnownPlace)
        {
            place = old;
        }

        var first = site.Add("hub", place);
        if (isKnownPlace && old.Name is not null)
        {
            site.Move(first, old with { Ip = site.NewPlace().Ip });
        }

        await first.RunAsync($"qs restore {backup} node/hub-0 --accept-loss");
        application.KeepOnly(saved);
        await first.SetUpAsync($"quicksilver init prod --address ADDRESS --authority-key {site.PathOf("ca.key")}");
        if (!isKnownPlace)
        {
            await RepairAsync(site.Replicas);
        }

        await _oracle.SeeGreenAsync();
        await GrowHubAsync();
    }

    private Computer DeskWithout(params Computer[] others) => site.Pick([.. site.Hub.Except(others)]);

    private async Task InviteAsync(string options, Computer computer)
    {
        await computer.SetUpAsync(await DeskWithout(computer).RunAsync($"qs invite {options}"));
        await computer.WaitUntilReadyAsync();
    }

    private async Task RepairAsync(Computer[] missed, string word = "")
    {
        var status = await _oracle.SeeRedAsync(missed, word);
        Repairs++;
        foreach (var computer in missed)
        {
            await _follower.FollowAsync(status, computer, DeskWithout(missed));
        }
    }
}
