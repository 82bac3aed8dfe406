using System.Text;
using Microsoft.Extensions.Logging;
using Quicksilver.Cli.Streams;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>A hub of one that <c>quicksilver init</c> has made, in this process. Each further machine is a folder and an address.</summary>
public abstract class SigningHub(int network) : IAsyncLifetime
{
    private readonly TempDirectory _directory = new();
    private NodeHost? _node;
    private int _machines = 1;

    public ShiftedTime Clock { get; } = new();

    internal NodeHost Node => _node!;

    public string Address => $"127.{network}.0.1";

    public string Certificate => PathOf("hub/certificates/node.pem");

    public string Authority => PathOf("hub/certificates/ca.pem");

    public string PathOf(string name) => _directory.Sub(name);

    public async ValueTask InitializeAsync()
    {
        if (OperatingSystem.IsLinux())
        {
            await RunAsync($"quicksilver init prod --address {Address} --directory {PathOf("hub")}");
            await RestartAsync();
            await RunAsync("qs invite --region first");
        }
    }

    public static void RequireLinux() =>
        Assert.SkipUnless(OperatingSystem.IsLinux(), "This needs Linux, where all of 127.0.0.0/8 is loopback.");

    public async Task RestartAsync()
    {
        await StopAsync();
        _node = await StartAsync(SettingsOf("hub"), Clock);
    }

    public async Task StopAsync()
    {
        await (_node?.DisposeAsync() ?? ValueTask.CompletedTask);
        _node = null;
    }

    internal NodeSettings SettingsOf(string machine) =>
        SettingsReader.Read(SettingsFile.Read(PathOf($"{machine}/settings.json")).Values, "Production").Nodes[0] with
        {
            HotRows = LiveCluster.HotRows, Patience = Eventually.Deadline,
        };

    internal static Task<NodeHost> StartAsync(NodeSettings settings, TimeProvider time) =>
        NodeHost.StartAsync(settings, time, logging => logging.SetMinimumLevel(LogLevel.None), TestContext.Current.CancellationToken);

    /// <summary>Sets up the first machine of a region, without starting its node.</summary>
    internal async Task<NodeSettings> JoinAsync(string region)
    {
        var token = (await RunAsync($"qs invite --region {region}")).Split(' ')[2];
        await RunAsync($"quicksilver join {token} --address 127.{network}.0.{++_machines} --host lb.test --directory {PathOf(region)}");
        return SettingsOf(region);
    }

    /// <summary>
    /// Runs <c>qs</c> or <c>quicksilver</c> as the hub's administrator. It must succeed. Returns all that it has printed.
    /// </summary>
    public async Task<string> RunAsync(string command)
    {
        var (parts, login) = (command.Split(" > "), PathOf("login.json"));
        var words = parts[0].Split(' ');
        using var output = new MemoryStream();
        await using var said = new StringWriter();
        var code = words[0] == "qs"
            ? await QsCommand.RunAsync([.. words[1..], "--timeout", "60"], new Surroundings(output, said) { LoginPath = login })
            : await MachineSetup.RunAsync(words[1..], said, said, name => name == AdminContext.LoginVariable ? login : null);
        var printed = Encoding.UTF8.GetString(output.ToArray());
        Assert.True(code == 0, $"{command}: {said}");
        if (parts is [_, var file])
        {
            PrivateFiles.Replace(file, printed, isSecret: true);
        }

        return printed + said;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _directory.Dispose();
        GC.SuppressFinalize(this);
    }
}
