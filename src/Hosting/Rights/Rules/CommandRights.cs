using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>Reads a command, and tells whether the rights of a certificate cover it.</summary>
internal sealed class CommandRights(NodeContext node)
{
    private readonly AccessGate _access = new(node);

    public Verdict MayMake(LimitedCaller who, ReadOnlySpan<byte> bytes)
    {
        if (KeyspaceOf(bytes) is not { } keyspace)
        {
            return new Refusal("write to a keyspace that this node does not know") { Outcome = CommitOutcome.KeyspaceNotFound };
        }

        var command = Unwrapped(bytes);
        if (keyspace == ShardTable.Keyspace.Value && who.Rights.May(AccessRight.Operate) && IsOwnShardTable(who.Name, command))
        {
            return Verdict.Permitted;
        }

        using var view = node.Store.AcquireView();
        var refused = WriteRights.Judge(
            who.Rights.At(FeatureLevels.Supported), who.Name.Principal, _access.RightsOf(view, keyspace), command);
        return refused is null ? Verdict.Permitted : new Refusal($"change keyspace '{keyspace}'", RightFor(keyspace, command.Kind));
    }

    private static string RightFor(string keyspace, CommandKind kind)
    {
        if (keyspace == AccessRows.Keyspace.Value)
        {
            return "--access";
        }

        if (keyspace == ShardTable.Keyspace.Value)
        {
            return "--maintain";
        }

        return kind == CommandKind.Transaction ? $"--write {keyspace}" : $"--manage {keyspace}";
    }

    /// <summary>A node decides how its own region divides the values.</summary>
    private static bool IsOwnShardTable(PeerName certificate, in CommandView command)
    {
        if (certificate.Region is not { } region || command.Kind is not (CommandKind.CreateKeyspace or CommandKind.Transaction))
        {
            return false;
        }

        if (command.Kind == CommandKind.CreateKeyspace)
        {
            command.ReadKeyspaceChange(out _, out var settings);
            return settings == KeyspaceSettings.Default;
        }

        var mutations = new ByteReader(command.MutationBytes);
        return mutations.ReadCount(Limits.MaxMutations, "the number of mutations") == 1
            && MutationFormat.Read(ref mutations) is { Kind: MutationKind.Put or MutationKind.Delete } mutation
            && Ascii.Equals(mutation.Key, region.Value);
    }

    public string? KeyspaceOf(ReadOnlySpan<byte> bytes)
    {
        using var view = node.Store.AcquireView();
        var command = Unwrapped(bytes);
        return (WriteRights.NamedBy(command) ?? view.FindKeyspace(command.Keyspace)?.Name)?.Value;
    }

    /// <summary>Null for other commands.</summary>
    public static KeyspaceId? KeyspaceOfTransaction(ReadOnlySpan<byte> bytes) =>
        Unwrapped(bytes) is { Kind: CommandKind.Transaction } command ? command.Keyspace : null;

    private static CommandView Unwrapped(ReadOnlySpan<byte> bytes) =>
        CommandView.Parse(bytes) is { Kind: CommandKind.OnBehalf } wrapper ? wrapper.ReadOnBehalf(out _) : CommandView.Parse(bytes);

    /// <summary>Null for a command that is not wrapped.</summary>
    public static string? PrincipalOf(ReadOnlySpan<byte> bytes)
    {
        if (CommandView.Parse(bytes) is not { Kind: CommandKind.OnBehalf } wrapper)
        {
            return null;
        }

        wrapper.ReadOnBehalf(out var principal);
        return Encoding.ASCII.GetString(principal);
    }
}
