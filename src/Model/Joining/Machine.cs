using System.Text.Json.Serialization;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>The key of a machine's row. It has all that apply needs, so that members never have to agree on how to parse JSON.</summary>
/// <param name="Source">The ID of the token, or of the key of the credentials, that has admitted the machine.</param>
/// <param name="Key">The <see cref="KeyId"/> of the machine's own key.</param>
internal sealed record MachineKey(string Source, string Key, string Name)
{
    /// <summary>The source of the first hub member, and of a machine whose row a restore has dropped.</summary>
    public const string NoSource = "0000000000000000";

    /// <summary>Null for other rows.</summary>
    public static MachineKey? Parse(string row) =>
        row.Split('/') is ["machine", var source, var key, var name] && KeyId.IsValid(source) && KeyId.IsValid(key) && Names.IsValid(name)
            ? new(source, key, name)
            : null;

    public override string ToString() => $"{JoinRows.MachinePrefix}{Source}/{Key}/{Name}";
}

/// <summary>A machine that the hub has signed a certificate for.</summary>
/// <param name="Hosts">Those of its certificate.</param>
/// <param name="History">That of the hub at the admission.</param>
internal sealed record Machine(string Region, IReadOnlyList<string> Hosts, DateTimeOffset AdmittedAt, string History)
{
    /// <summary>Of a hub machine, as HOST:PORT.</summary>
    public string? Http { get; init; }

    /// <summary>The gateway of its name in the roster at the admission. Any other one there is newer than this row.</summary>
    public string? FormerGateway { get; init; }

    /// <summary>The version of its name in the roster at the admission. Only a later retirement is that of this machine.</summary>
    public long RosterVersion { get; init; }

    /// <summary>The version in the roster at which it was retired, or 0. If it runs again, <see cref="RosterVersion"/> is raised.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long RetiredVersion { get; init; }

    /// <summary>When its last certificate ends; null if it renews by itself.</summary>
    public DateTimeOffset? End { get; init; }
}
