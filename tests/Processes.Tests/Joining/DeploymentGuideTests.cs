using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests.Joining;

/// <summary>
/// Goal: the guide makes a secured cluster with an application in at most 12 commands. Method: the test runs its commands, with
/// the programs of this build and without sudo.
/// </summary>
public sealed class DeploymentGuideTests
{
    private const string First = "10.0.0.1", Application = "10.1.0.9";

    [Fact]
    public async Task Five_machines_and_an_application_take_at_most_12_commands()
    {
        await using var machines = new Machines(network: 201);
        var commands = Document.Read("docs/deployment.md").Blocks()
            .Where(block => block is { Language: "sh", Heading: "Make the hub" or "Add a region" or "Connect an application" })
            .SelectMany(block => block.Lines).Select(line => Regex.Replace(line, @"sudo (\S+/)?", "")).ToList();

        // One more command copies the credentials.
        Assert.InRange(commands.Count + 1, 9, 12);
        var token = "";
        foreach (var command in commands)
        {
            if (command == "qs status")
            {
                await machines.SeeAsync(First, command, status => status.Code == 0 && status.Output.Trim().Split('\n').Length == 6);
                continue;
            }

            var machine = command.Split("--address ") is [_, var address] ? address : First;
            var output = await machines.RunAsync(machine, command.Replace("TOKEN", token));
            token = command.StartsWith("qs invite", StringComparison.Ordinal) ? output.Split(' ')[2] : token;
        }

        await machines.RunAsync(Application, $"cp {machines.PathOf(First, "checkout.key")} .");

        // The region learns the members by itself, and each hub machine has an administrator.
        await machines.LoseAsync(First);
        await machines.RunAsync("10.0.0.3", "qs put flags checkout on");
        await machines.SeeAsync(
            Application, "qs get flags checkout --credentials checkout.key -g 10.1.0.2:8080", read => read.Output.Trim() == "on");
        var forged = await machines.TryAsync(
            "10.1.0.1", "qs put flags checkout off --certificate node/certificates/node.pem -g 10.0.0.2:30000");
        Assert.Contains("The certificate of region 'eu' may not change keyspace 'flags'", forged.Errors, StringComparison.Ordinal);
    }
}
