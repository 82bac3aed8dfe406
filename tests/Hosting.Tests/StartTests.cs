using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: a node that cannot start says why in one line, and ends with the exit code for it. Method: what the silo's executable runs, with its
/// arguments, in this process.
/// </summary>
public sealed class StartTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private string[] Replica(string node) =>
    [
        "--Quicksilver:Role=replica", $"--Quicksilver:NodeId={node}", "--Quicksilver:Region=eu", $"--Quicksilver:DataDirectory={_directory.Sub("data")}",
        "--Quicksilver:Upstreams=127.0.0.1:9", $"--Quicksilver:Ports:Gateway={Ports.Free()}", $"--Quicksilver:Ports:Silo={Ports.Free()}",
        $"--Quicksilver:Ports:Http={Ports.Free()}",
    ];

    [Theory]
    [InlineData("--Quicksilver:Bogus=1", "Quicksilver:Bogus is '...': unknown setting")]
    [InlineData("--Quicksilver:Development:HttpPort=-1", "Quicksilver:Development:HttpPort is '-1'")]
    [InlineData("--Quicksilver:Role=king", "Quicksilver:Role is 'king'")]
    [InlineData("nonsense", "command line is 'nonsense'")]
    [InlineData("--config", "the file after --config is missing")]
    public Task Wrong_configuration_ends_with_two_and_one_message(string argument, string expected) => EndsAsync(ExitCode.Configuration, expected, argument);

    [Theory]
    [InlineData("--help")]
    [InlineData("-h")]
    [InlineData("-?")]
    public async Task Help_is_printed_and_starts_nothing(string argument)
    {
        using var output = new StringWriter();
        using var errors = new StringWriter();
        Assert.Equal((ExitCode.Ok, ""), (await QuicksilverProcess.RunAsync([argument], output, errors), errors.ToString()));
        Assert.Contains("--config FILE", output.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_port_in_use_is_named_with_its_setting()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;
        await EndsAsync(ExitCode.PortInUse, "Quicksilver:Ports:Http", [.. Replica("eu-0")[..^1], $"--Quicksilver:Ports:Http={port}"]);
    }

    [Fact]
    public async Task A_data_directory_in_use_or_of_another_node_is_refused()
    {
        using (var taken = DataDirectory.Take(_directory.Sub("data")))
        {
            NodeStore.Open(taken, new() { Node = NodeId.Parse("eu-0") }).Dispose();
            await EndsAsync(ExitCode.ForeignData, "is in use by another process", Replica("eu-0"));
        }

        await EndsAsync(ExitCode.ForeignData, "belongs to node 'eu-0', but this node is 'eu-7'", Replica("eu-7"));
    }

    [Fact]
    public async Task A_hub_does_not_start_on_an_interrupted_restore_which_can_still_be_resumed()
    {
        Directory.CreateDirectory(Path.Combine(_directory.Sub("data"), "restore"));
        string[] hub = ["--Quicksilver:Role=hub", $"--Quicksilver:Hub:Members=hub-0=127.0.0.1:{Ports.Free()}"];
        var shared = Replica("hub-0").Where(option => !option.Contains("Upstreams", StringComparison.Ordinal)).Skip(1);
        await EndsAsync(ExitCode.ForeignData, "Run 'qs restore' again", [.. hub, .. shared]);
        Quicksilver.Cluster.RestoreCopy.RequireEmpty(_directory.Sub("data"));
    }

    private static async Task EndsAsync(int code, string message, params string[] args)
    {
        using var output = new StringWriter();
        using var errors = new StringWriter();
        Assert.Equal((code, ""), (await QuicksilverProcess.RunAsync(args, output, errors), output.ToString()));
        var line = Assert.Single(errors.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries));
        Assert.Contains(message, line, StringComparison.Ordinal);
    }

    public void Dispose() => _directory.Dispose();
}
