using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: apply revokes the machines of credentials however those end, and no other machine. Method: raw commands at a store.
/// </summary>
public sealed class MachineRevocationTests : IDisposable
{
    private const string Principal = "principal/region.eu", Own = "aaaaaaaaaaaaaaaa", Other = "bbbbbbbbbbbbbbbb";

    private readonly TempDirectory _directory = new();

    public static MatrixTheoryData<string, bool> Endings => new(["delete", "prefix", "edit", "revoke"], [false, true]);

    [Theory]
    [MemberData(nameof(Endings))]
    public void Credentials_take_their_machines_with_them(string ending, bool isInSameEntry)
    {
        using var hub = new HubStore(_directory.Sub("hub"));
        using var credentials = Credentials.WithNewKey("region.eu", "prod", []);
        var (source, rule) = (KeyId.Of(credentials.PublicKey), new AccessRule { Keys = [credentials.PublicKey] });
        ReadOnlyMemory<byte> Put(object key, object value) => hub.Commands.Put(HubStore.Access, $"{key}", $"{value}");
        hub.JudgePrincipals();
        hub.RaiseTo(FeatureLevels.Machines - 1);
        Assert.Equal(CommitKind.Denied, hub.ApplyOne(Put(new MachineKey(source, Own, "eu-0"), "{}")).Kind);

        hub.RaiseTo(FeatureLevels.Machines);
        List<ReadOnlyMemory<byte>> commands =
        [
            Put(Principal, rule), Put(new MachineKey(source, Own, "eu-0"), "{}"), Put(new MachineKey(source, Own, "alias"), "{}"),
            Put(new MachineKey(MachineKey.NoSource, Other, "eu-1"), "{}"), Put(Principal, rule with { Roles = ["tier"] }),
        ];
        if (!isInSameEntry)
        {
            hub.Apply(commands);
            commands.Clear();
            hub.Reopen();
            Assert.Null(hub.Get(RevocationRows.Prefix + Own, HubStore.Access));
        }

        commands.Add(ending switch
        {
            "delete" => hub.Commands.Delete(HubStore.Access, Principal),
            "prefix" => hub.Commands.DeletePrefix(HubStore.Access, "principal/"),
            "edit" => Put(Principal, new AccessRule()),
            _ => Put(RevocationRows.Prefix + source, "leaked"),
        });
        Assert.All(hub.Apply(commands), outcome => Assert.Equal(CommitKind.Committed, outcome.Kind));
        Assert.EndsWith($"admitted by key {source}", hub.Get(RevocationRows.Prefix + Own, HubStore.Access), StringComparison.Ordinal);
        Assert.Null(hub.Get(RevocationRows.Prefix + Other, HubStore.Access));
    }

    public void Dispose() => _directory.Dispose();
}
