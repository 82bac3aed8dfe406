namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a repeated command corrects a mistake, or says how to. Method: the mistakes are made against a real hub.</summary>
public sealed class CorrectionTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public async Task A_hub_machine_with_a_wrong_address_joins_when_its_command_is_repeated(int network, bool hasStarted)
    {
        await using SetupMachine first = new($"127.217.{network}.1"), second = new($"127.217.{network}.2");
        await first.SetUpAsync("init prod");
        var join = await first.InviteAsync("--hub");

        // The node does not listen at the address that it announces, so the leader cannot reach it.
        await second.ChangeAsync($"{join} --address 127.217.{network}.3 --Quicksilver:BindAddress={second.Address}");
        await (hasStarted ? second.RunUntilAsync("requests to join") : Task.CompletedTask);
        var said = await second.SetUpAsync($"{join} --Quicksilver:BindAddress=");

        Assert.Contains($"now expects hub-1 at {second.Address}", said, StringComparison.Ordinal);
        Assert.Null(second.Settings.BindAddress);
        Assert.Contains($"{second.Address}:32000", await first.QsAsync("hub list"), StringComparison.Ordinal);
        await second.QsAsync("keyspace create flags");
        await second.KeepAsync(join);
    }

    [Theory]
    [InlineData(3, "--region eu")]
    [InlineData(4, "--hub")]
    public async Task A_clone_takes_the_place_of_its_original_only_when_that_has_stopped(int network, string role)
    {
        await using SetupMachine first = At(1), original = At(2), clone = At(3), moved = At(4);
        await first.SetUpAsync("init prod");
        await original.SetUpAsync(await first.InviteAsync(role));
        await original.StopAsync();
        clone.CopyFrom(original);
        moved.CopyFrom(original);
        await original.RestartAsync();

        var join = await first.InviteAsync(role);
        var advice = await clone.RefuseAsync($"{join} --address {clone.Address}", $"still runs at {original.Address}");
        var folders = advice.Split("'mv ")[1].Split('\'')[0].Split(' ');
        Directory.Move(folders[0], folders[1]);
        Directory.Delete(folders[1], recursive: true);
        Assert.Matches("This machine is (eu-1|hub-2) ", await clone.SetUpAsync(await first.FollowAsync(advice)));

        await original.StopAsync();
        Assert.Matches("This machine is (eu-0|hub-1) ", await moved.ChangeAsync($"{join} --address {moved.Address}"));

        SetupMachine At(int host) => new($"127.217.{network}.{host}");
    }

    [Fact]
    public async Task An_option_without_a_value_removes_a_setting_in_each_of_its_forms()
    {
        await using SetupMachine machine = new("127.217.5.1");
        await machine.ChangeAsync($"init prod --address {machine.Address} --Quicksilver:Ports:Http=8443 --Quicksilver:Audit:Keyspaces:0=a");
        var file = machine.PathOf("settings.json");
        const string Edit = """ "Mistyped": 1, "Flags": { "AllowedOrigins": ["https://a.test"] }, "Role" """;
        File.WriteAllText(file, File.ReadAllText(file).Replace("\"Role\"", Edit, StringComparison.Ordinal));
        const string Unset = "--Quicksilver:Ports:Http= --Quicksilver:Audit:Keyspaces= --Quicksilver:Mistyped= --Quicksilver:Flags=";

        await machine.ChangeAsync($"init prod {Unset}");

        Assert.True(machine.Settings is { Ports.Http: 8080, Audit: null, FlagOrigins: [] });
        await machine.KeepAsync($"init prod {Unset}");
        await machine.RefuseAsync("init prod --Quicksilver:Security=", "sets Security:Certificate itself");
        await machine.ChangeAsync("init prod --Quicksilver:Ports:Http=8444");
        Assert.Equal(8444, machine.Settings.Ports.Http);
    }
}
