using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>
/// A membership as configuration entries and the file <c>members</c> have it: lines <c>name=endpoint</c>, sorted by name, then lines <c>invited name=endpoint</c> for
/// nodes that are approved to join.
/// </summary>
internal static class MembershipText
{
    public const int MaxBytes = 64 * 1024;

    private const string InvitedPrefix = "invited ";

    public static byte[] Encode(HubConfiguration membership) => Encoding.ASCII.GetBytes(string.Concat(
        [.. Sorted(membership.Members).Select(member => $"{member}\n"), .. Sorted(membership.Invited).Select(member => $"{InvitedPrefix}{member}\n")]));

    /// <summary>Throws <see cref="MalformedDataException"/>.</summary>
    public static HubConfiguration Parse(ReadOnlySpan<byte> text, LogIndex asOf)
    {
        var members = new List<HubMember>();
        var invited = new List<HubMember>();
        foreach (var line in Encoding.ASCII.GetString(text).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var isInvited = line.StartsWith(InvitedPrefix, StringComparison.Ordinal);
            var pair = isInvited ? line[InvitedPrefix.Length..] : line;
            var equals = pair.IndexOf('=', StringComparison.Ordinal);
            if (equals < 0 || !NodeId.TryParse(pair[..equals], out var node) || !HubMember.TryCreate(node, pair[(equals + 1)..], out var member))
            {
                throw new MalformedDataException($"'{line}' is not a member of a hub (name=address:port).");
            }

            (isInvited ? invited : members).Add(member);
        }

        return new(Sorted(members), asOf) { Invited = Sorted(invited) };
    }

    private static HubMember[] Sorted(IEnumerable<HubMember> members) => [.. members.OrderBy(member => member.Node.Value, StringComparer.Ordinal)];
}
