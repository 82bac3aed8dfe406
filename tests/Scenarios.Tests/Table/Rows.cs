using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests.Table;

/// <summary>
/// The keys that the cells of one state read. Each caller has its own, so that no protocol is served from what another one has cached.
/// Every value is too long to be kept by an edge.
/// </summary>
internal sealed class Rows(State state, IQuicksilverClient admin)
{
    /// <summary>The version that is written before the state is entered.</summary>
    public const string Before = "before";

    public const string Data = "held";
    public const string Flags = "held-flags";

    /// <summary>An evaluation of all flags would read the key that must stay unread.</summary>
    public const string UnreadFlags = "held-unread-flags";

    public const string Elsewhere = "other";

    public static readonly string[] Keyspaces = [Data, Flags, UnreadFlags, Elsewhere];

    /// <summary>What a scan or a load must find below its prefix.</summary>
    public static readonly string[] Listed = ["a", "b"];

    private static readonly Caller[] s_callers = Enum.GetValues<Caller>();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static string KeyspaceOf(Caller caller, Operation operation) => operation switch
    {
        Operation.GetElsewhere => Elsewhere,
        Operation.GetStaged or Operation.GetStagedLinearizable or Operation.WriteStaged => Staging.Keyspace,
        Operation.GetUnread when caller == Caller.Ofrep => UnreadFlags,
        _ => caller == Caller.Ofrep ? Flags : Data,
    };

    /// <summary>Of the keys of an operation; its single key is the prefix and "a".</summary>
    public string PrefixOf(Caller caller, Operation operation) =>
        operation == Operation.GetLarge ? $"{state}.{operation}." : $"{state}.{caller}.{operation}.";

    public static string ValueOf(string key, string version) =>
        $"{version} {key}".PadRight(key.Contains($".{Operation.GetLarge}.", StringComparison.Ordinal) ? Limits.MaxValueBytes + 1_000 : 200, '.');

    /// <summary>Removes the keys of earlier states.</summary>
    public Task ClearAsync() => Task.WhenAll(Keyspaces.Select(async keyspace =>
    {
        await admin.Keyspace(keyspace).CommitAsync(
            [], [.. Enum.GetValues<State>().Select(earlier => Mutation.DeletePrefix($"{earlier}."))], cancellation: Stop);
    }));

    public async Task WriteAsync(string version, params Operation[] operations)
    {
        var keys =
            from operation in operations
            where operation != Operation.GetLarge
            from caller in s_callers
            from name in operation is Operation.Scan or Operation.LoadAndFollow ? Listed : Listed[..1]
            group PrefixOf(caller, operation) + name by KeyspaceOf(caller, operation);
        await Task.WhenAll(keys.Select(keyspace => PutAsync(keyspace.Key, keyspace, version)));
        if (operations.Contains(Operation.GetLarge))
        {
            var key = PrefixOf(default, Operation.GetLarge) + Listed[0];
            await admin.Keyspace(Data).PutAsync(key, ValueOf(key, version), cancellation: Stop);
        }
    }

    public async Task PutAsync(string keyspace, IEnumerable<string> keys, string version)
    {
        byte[] Stored(string value) => Encoding.UTF8.GetBytes(value.Contains($".{Caller.Ofrep}.", StringComparison.Ordinal)
            ? $$$"""{"enabled":true,"variants":[{"name":"v","configuration_value":"{{{value}}}"}],"allocation":{"default_when_enabled":"v"}}"""
            : value);
        await admin.Keyspace(keyspace).CommitAsync([], [.. keys.Select(key => Mutation.Put(key, Stored(ValueOf(key, version))))], cancellation: Stop);
    }
}
