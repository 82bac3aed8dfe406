using System.Text.Json;
using System.Text.Json.Serialization;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Operator;

/// <summary>What the operator maintains in its namespace. The chart writes it as JSON into the environment of the operator.</summary>
/// <param name="Name">Of the operator's Deployment. Its ConfigMap and its Jobs are named after it.</param>
internal sealed record Spec(string Name, IReadOnlyList<SetSpec> Sets)
{
    public const string Variable = "QUICKSILVER_OPERATOR";

    /// <summary>The annotation of a StatefulSet that has its <see cref="Revision"/>.</summary>
    public const string RevisionAnnotation = "quicksilver-orleans/revision";

    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        Converters = { new JsonStringEnumConverter() },
    };

    /// <summary>
    /// Changes with the values of the chart. While a StatefulSet has another one, an upgrade is half applied, and no pod is
    /// replaced.
    /// </summary>
    public required string Revision { get; init; }

    public required TlsSpec Tls { get; init; }

    /// <summary>Gateways towards a hub that is in another release.</summary>
    public IReadOnlyList<string> Upstreams { get; init; } = [];

    /// <summary>The name of the issuer that this Kubernetes cluster is to be for <see cref="IssuerRegions"/>; null for none.</summary>
    public string? Issuer { get; init; }

    public IReadOnlyList<string> IssuerRegions { get; init; } = [];

    /// <summary>Where the nodes fetch the keys of <see cref="Issuer"/>; null for the usual place.</summary>
    public string? IssuerKeysUrl { get; init; }

    /// <summary>A Secret that gets the dashboard's first user, if it does not exist.</summary>
    public string? DashboardUsers { get; init; }

    /// <summary>Null if the release has no backup job.</summary>
    public BackupSpec? Backup { get; init; }

    /// <summary>The template of the pods that verify and restore a backup.</summary>
    public JsonElement? RestorePod { get; init; }

    public RestoreSpec? Restore { get; init; }

    /// <summary>Throws <see cref="FormatException"/>.</summary>
    public static Spec Parse(string? json)
    {
        try
        {
            return JsonSerializer.Deserialize<Spec>(json ?? "", Options) ?? throw new JsonException("It is null.");
        }
        catch (JsonException e)
        {
            throw new FormatException($"{Variable} is not valid. Use the chart and the image of one version. {e.Message}", e);
        }
    }
}

internal enum SetRole
{
    /// <summary>Nodes of a region that own no shard. Anyone may scale them.</summary>
    Replicas,

    /// <summary>The operator scales them, because their shards must move first.</summary>
    Owners,

    /// <summary>The operator scales them, because members must be removed first.</summary>
    Hub,
}

/// <summary>Whether the pods of a StatefulSet may share a machine.</summary>
internal enum Machines
{
    Shared,

    /// <summary>They may, until each has had a machine of its own.</summary>
    Auto,

    Separate,
}

/// <summary>A StatefulSet of nodes. A node has the name of its pod.</summary>
internal sealed record SetSpec(string Name, string Region, SetRole Role)
{
    /// <summary>The wanted number of hub members or owners.</summary>
    public int Size { get; init; }

    public ShardSpec? Shards { get; init; }

    /// <summary>The least size of its volumes, such as <c>64Gi</c>; null if they stay as they were made.</summary>
    public string? GrowTo { get; init; }

    /// <summary>Names and addresses in the certificates of its nodes.</summary>
    public IReadOnlyList<string> Hosts { get; init; } = [];

    public Machines Machines { get; init; }

    /// <summary>Of a hub in several releases: the address of each member's Service, by the member's name. Otherwise empty.</summary>
    public IReadOnlyDictionary<string, string> Spread { get; init; } = new Dictionary<string, string>();

    public bool IsSpread => Spread.Count > 0;

    /// <summary>The wanted members of the hub, in all releases.</summary>
    public List<string> AllMembers => IsSpread ? [.. Spread.Keys.Order(StringComparer.Ordinal)] : FirstNodes(Size);

    public string CertificatesSecret => $"{Name}-certificates";

    /// <summary>One that the values no longer have. Only the names of its nodes are known.</summary>
    public static SetSpec Former(string name) => new(name, "", SetRole.Replicas);

    public string NodeAt(int ordinal) => $"{Name}-{ordinal}";

    public string ClaimAt(int ordinal) => $"data-{NodeAt(ordinal)}";

    public List<string> FirstNodes(int count) => [.. Enumerable.Range(0, count).Select(NodeAt)];

    /// <summary>Null if the node is not of this set.</summary>
    public int? OrdinalOf(string node) =>
        node.StartsWith($"{Name}-", StringComparison.Ordinal) && ushort.TryParse(node.AsSpan(Name.Length + 1), out var ordinal)
        && NodeAt(ordinal) == node
            ? ordinal
            : null;
}

/// <summary>The options of <c>qs region shard set</c>.</summary>
internal sealed record ShardSpec(int Copies, int Count, IReadOnlyList<string> Keyspaces);

/// <param name="AuthoritySecret">Has <c>tls.crt</c>, <c>tls.key</c>, and for an intermediate authority the root as <c>ca.crt</c>.</param>
/// <param name="AuthoritiesConfigMap">Gets the trusted authorities, for applications.</param>
/// <param name="DefaultCluster">The name of the cluster, if neither <see cref="Cluster"/> nor the authority has one.</param>
/// <param name="Days">How long a certificate is valid.</param>
internal sealed record TlsSpec(string AuthoritySecret, string AuthoritiesConfigMap, string DefaultCluster, int Days)
{
    /// <summary>True if the operator makes the authority.</summary>
    public bool Generate { get; init; }

    /// <summary>Has the credentials of the release's one region. If it is set, the hub signs, and the authority is not read.</summary>
    public string? CredentialsSecret { get; init; }

    /// <summary>True if the hub members get the authority, so that they can sign for other clusters.</summary>
    public bool HubSigns { get; init; }

    public string? Cluster { get; init; }

    /// <summary>More authorities in PEM, while one replaces another.</summary>
    public string AlsoTrust { get; init; } = "";

    public IReadOnlyList<ApplicationSpec> Applications { get; init; } = [];
}

internal sealed record ApplicationSpec(string Name, string Secret, IReadOnlyList<string> Hosts)
{
    /// <summary>Of its principal, as <c>qs access list</c> shows them. The operator keeps the principal only if there are any.</summary>
    public IReadOnlyList<string> Rights { get; init; } = [];

    public List<AccessGrant> Grants() =>
    [
        .. Rights.Select(line => line.Split(' ')).Select(
            words => new AccessGrant(Enum.Parse<AccessRight>(words[0], ignoreCase: true), words.ElementAtOrDefault(1) ?? "", default)),
    ];
}

/// <param name="Name">A restore of one name is attempted once.</param>
/// <param name="Options">Of <c>qs restore</c>.</param>
internal sealed record RestoreSpec(string Name, IReadOnlyList<string> Options)
{
    public bool IsCopy => Options.Contains("--copy");

    /// <summary>The revision or time to restore, as <c>qs backup verify</c> takes it.</summary>
    public string At => Options.SkipWhile(option => option != "--at").ElementAtOrDefault(1) ?? "end";
}
