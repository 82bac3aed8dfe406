using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>What a principal may read of the keyspace, by the policies of this node.</summary>
/// <param name="Since">The revision of the last change of its policy and roles.</param>
internal sealed record ConsulRights(string Principal, AccessScope Readable, Revision Since);

/// <summary>
/// The keys that a query covers: its path, or the parts of a list that the caller may read. This only selects what is requested.
/// Each read and watch is still checked against the rights of its own revision.
/// </summary>
internal sealed class ConsulScope
{
    private ConsulScope(IReadOnlyList<Key> prefixes, Key probe) => (Prefixes, Probe) = (prefixes, probe);

    /// <summary>In key order, and disjoint; the default key stands for all keys. None if the caller may read no key of the list.</summary>
    public IReadOnlyList<Key> Prefixes { get; }

    /// <summary>A prefix whose scan returns the position, and fails if the query is to be rejected.</summary>
    public Key Probe { get; }

    /// <summary>True if the rights do not cover the whole list, whether or not there are other keys.</summary>
    public bool IsFiltered { get; private init; }

    /// <summary>An index before this revision may be from other rights.</summary>
    public Revision Since { get; private init; }

    /// <summary>The ring of a staged keyspace that is read; 0 for any other keyspace.</summary>
    public int Ring { get; private init; }

    /// <summary>A hash of the principal and the keys, which is the same at every node.</summary>
    public UInt128 Id { get; private init; }

    /// <summary>Throws <see cref="BadRequestException"/> if one watch cannot follow all parts.</summary>
    /// <param name="rights">Null for a query that is not to be filtered.</param>
    public static ConsulScope Of(ConsulQuery query, ConsulRights? rights, int ring = 0)
    {
        // A caller without any right to read in the keyspace is rejected by its scan.
        if (rights is null || rights.Readable.IsEmpty || rights.Readable.Include(query.Path))
        {
            Key[] whole = [query.Path.Length == 0 ? default : Key.From(query.Path)];
            return new(whole, whole[0]) { Id = HashOf(query, rights, whole), Ring = ring };
        }

        var readable = rights.Readable.Disjoint();
        Key[] parts = [.. readable.Where(prefix => prefix.Span.StartsWith(query.Path)).Select(static prefix => Key.From(prefix.Span))];
        if (parts.Length > Limits.MaxWatchPrefixes)
        {
            throw new BadRequestException(
                $"'{PrincipalSet.Shown(rights.Principal)}' may read {parts.Length} separate prefixes of this list; "
                + $"the limit is {Limits.MaxWatchPrefixes}. "
                + "Use a longer prefix, or give the right to a prefix that they have in common.",
                StatusCodes.Status422UnprocessableEntity);
        }

        return new(parts, parts.Length > 0 ? parts[0] : Key.From(readable[0].Span))
        {
            IsFiltered = true, Since = rights.Since, Id = HashOf(query, rights, parts), Ring = ring,
        };
    }

    /// <summary>Whether the rights and the ring are still those of <paramref name="other"/>.</summary>
    public bool IsSameAs(ConsulScope other) => Id == other.Id && Since == other.Since && Ring == other.Ring;

    private static UInt128 HashOf(ConsulQuery query, ConsulRights? rights, Key[] prefixes)
    {
        var bytes = new ByteWriter(256);
        bytes.WriteVarint(query.IsList ? 1 : 0);
        bytes.WriteBytes(Encoding.UTF8.GetBytes(rights?.Principal ?? ""));
        foreach (var prefix in prefixes)
        {
            bytes.WriteBytes(prefix.Span);
        }

        return BinaryPrimitives.ReadUInt128BigEndian(SHA256.HashData(bytes.WrittenMemory.Span));
    }
}
