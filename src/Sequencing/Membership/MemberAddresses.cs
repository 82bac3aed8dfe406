using System.Globalization;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>The last move of a member.</summary>
/// <param name="Member">The member as the Raft membership names it. That endpoint stays its identity.</param>
/// <param name="At">The time of the move, in milliseconds since 1970. It is later than that of every earlier move.</param>
internal sealed record MemberMove(HubMember Member, HubMember From, HubMember To, long At);

/// <summary>
/// The addresses of the members that have moved, in the file <c>moves</c> of the Raft directory (docs/internals/design/hub-membership.md).
/// A move changes where a member is reached, and nothing about votes or majorities. Safe for concurrent use.
/// </summary>
internal sealed class MemberAddresses
{
    private const string Heading = "quicksilver raft moves 1";

    private readonly string _path;
    private readonly Lock _saving = new();
    private volatile MemberMove[] _moves = [];

    /// <summary>Reads the file, if it exists. Throws <see cref="StorageException"/> if it is corrupted.</summary>
    /// <param name="directory">The Raft directory.</param>
    public MemberAddresses(string directory)
    {
        _path = Path.Combine(directory, "moves");
        if (File.Exists(_path))
        {
            _moves = CheckedFile.Read(_path, Heading) is { } text
                ? Parse(text)
                : throw new StorageException(StorageFault.Corrupt, $"The file '{_path}' is corrupted. This member must be repaired.");
        }
    }

    public event Action? Changed;

    /// <summary>One move for each name at most. It is another list after each change.</summary>
    public IReadOnlyList<MemberMove> Moves => _moves;

    public MemberMove? Find(HubMember member) => Array.Find(_moves, move => move.Member == member);

    /// <summary>The address at which a member listens now.</summary>
    public HubMember Of(HubMember member) => _moves.Length == 0 ? member : Find(member)?.To ?? member;

    /// <summary>Records new addresses. Durable on return.</summary>
    public void Record(IEnumerable<(HubMember Member, HubMember To)> moves, DateTimeOffset now)
    {
        var at = _moves.Select(move => move.At + 1).Append(now.ToUnixTimeMilliseconds()).Max();
        Merge([.. moves.Select(move => new MemberMove(move.Member, Of(move.Member), move.To, at))]);
    }

    /// <summary>Adopts the moves that are later than those known here. Durable on return.</summary>
    public void Merge(IReadOnlyList<MemberMove> heard)
    {
        lock (_saving)
        {
            MemberMove[] merged =
            [
                .. _moves.Concat(heard).GroupBy(move => move.Member.Node.Value).OrderBy(same => same.Key, StringComparer.Ordinal)
                    .Select(same => same.OrderBy(move => move.At).ThenBy(move => move.To.EndpointText, StringComparer.Ordinal).Last()),
            ];
            if (merged.SequenceEqual(_moves))
            {
                return;
            }

            CheckedFile.Write(_path, Heading, Encode(merged));
            _moves = merged;
        }

        Changed?.Invoke();
    }

    public static string Encode(IEnumerable<MemberMove> moves) => string.Concat(moves.Select(move => string.Create(
        CultureInfo.InvariantCulture,
        $"{move.Member.Node} {move.Member.EndpointText} {move.From.EndpointText} {move.To.EndpointText} {move.At}\n")));

    /// <summary>Throws <see cref="MalformedDataException"/>.</summary>
    public static MemberMove[] Parse(string text) => [.. text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(ParseLine)];

    private static MemberMove ParseLine(string line)
    {
        if (line.Split(' ') is [var name, var first, var second, var third, var time] && NodeId.TryParse(name, out var node)
            && HubMember.TryCreate(node, first, out var member) && HubMember.TryCreate(node, second, out var from)
            && HubMember.TryCreate(node, third, out var to) && long.TryParse(time, NumberStyles.None, CultureInfo.InvariantCulture, out var at))
        {
            return new(member, from, to, at);
        }

        throw new MalformedDataException("A line is not the move of a hub member.");
    }
}
