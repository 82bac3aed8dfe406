using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Corrects the address of a hub machine that is approved, but no member yet. Throws <see cref="SetupException"/>.</summary>
internal static class UnfinishedJoin
{
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(30);

    /// <summary>Does what <c>qs hub add</c> does, with the node's certificate. A hub machine needs no token for that.</summary>
    public static async Task CorrectAsync(
        WantedMachine wanted, IReadOnlyList<string> gateways, MachineLayout layout, SetupReport report, TimeProvider time)
    {
        var (name, raft) = (wanted.Name.Name, wanted.Node.Member.Raft);
        await using var hub = new HubAdministrator(gateways, time, NullLoggerFactory.Instance) { Certificate = layout.Files.Certificate };
        try
        {
            if (await hub.InviteAsync(new(name, raft), s_patience, CancellationToken.None) is { } refusal)
            {
                throw new SetupException($"The hub has not approved {name} at {raft}: {refusal}");
            }
        }
        catch (QuicksilverException e)
        {
            throw new SetupException($"The hub may not expect {name} at {raft} yet. {e.Message} Repeat this command.", ExitCode.Error);
        }

        report.Say($"The hub now expects {name} at {raft}.");
        report.AddChange("address at the hub");
    }
}
