using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>The row of one region in <see cref="Keyspace"/>, as JSON (docs/internals/log-format.md). Its key is the name of the region.</summary>
/// <param name="Current">The layout whose owners have their values.</param>
/// <param name="Next">During a move, the layout whose owners are fetching theirs. A node keeps a value if either layout says so.</param>
internal sealed record ShardTable(ShardLayout Current, ShardLayout? Next = null)
{
    public const int MaxCopies = 8;

    private const int Version = 1;

    /// <summary>That of a region without a row.</summary>
    public static readonly ShardTable None = new(ShardLayout.Unsharded);

    public static KeyspaceName Keyspace { get; } = KeyspaceName.Parse("quicksilver.regions");

    public byte[] ToBytes()
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            json.WriteNumber("version", Version);
            Write(json, "current", Current);
            if (Next is not null)
            {
                Write(json, "next", Next);
            }

            json.WriteEndObject();
        }

        return bytes.WrittenSpan.ToArray();
    }

    private static void Write(Utf8JsonWriter json, string name, ShardLayout layout)
    {
        json.WriteStartObject(name);
        json.WritePropertyName("keyspaces");
        Write(json, layout.Keyspaces.Patterns ?? ["*"]);
        json.WriteBoolean("cacheOnly", layout.IsCacheOnly);
        json.WriteStartArray("owners");
        foreach (var owners in layout.Owners)
        {
            Write(json, owners.Select(owner => owner.Value));
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, IEnumerable<string> texts)
    {
        json.WriteStartArray();
        foreach (var text in texts)
        {
            json.WriteStringValue(text);
        }

        json.WriteEndArray();
    }

    /// <summary>The row is an ordinary value, so it may contain anything.</summary>
    public static bool TryParse(ReadOnlySpan<byte> row, [NotNullWhen(true)] out ShardTable? table, [NotNullWhen(false)] out string? problem)
    {
        (table, problem) = (null, null);
        try
        {
            using var json = JsonDocument.Parse(row.ToArray());
            var root = json.RootElement;
            if (root.GetProperty("version").GetInt32() is var version and not Version)
            {
                problem = $"it has version {version}, and this build reads version {Version}";
                return false;
            }

            table = new(ReadLayout(root.GetProperty("current")), root.TryGetProperty("next", out var next) ? ReadLayout(next) : null);
            return true;
        }
        catch (MalformedDataException e)
        {
            problem = e.Message;
            return false;
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            problem = "it is not JSON of the form that 'qs region shard' writes";
            return false;
        }
    }

    private static ShardLayout ReadLayout(JsonElement layout)
    {
        if (!Subscription.TryCreate([.. layout.GetProperty("keyspaces").EnumerateArray().Select(pattern => pattern.GetString() ?? "")], out var keyspaces, out var problem))
        {
            throw new MalformedDataException(problem);
        }

        var shards = layout.GetProperty("owners");
        return shards.GetArrayLength() > Limits.SlotCount
            ? throw new MalformedDataException($"it has more than {Limits.SlotCount} shards")
            : new(keyspaces, [.. shards.EnumerateArray().Select(ReadOwners)], layout.GetProperty("cacheOnly").GetBoolean());
    }

    private static NodeId[] ReadOwners(JsonElement shard)
    {
        NodeId[] owners =
        [
            .. shard.EnumerateArray().Take(MaxCopies + 1)
                .Select(name => NodeId.TryParse(name.GetString(), out var node) ? node : throw new MalformedDataException("an owner has an invalid name")),
        ];
        return owners.Length is > 0 and <= MaxCopies && owners.Distinct().Count() == owners.Length
            ? owners
            : throw new MalformedDataException($"a shard does not have 1 to {MaxCopies} different owners");
    }
}
