using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli;

/// <summary>
/// Where <c>qs</c> on a hub machine finds the hub today. The machine's node keeps a file of the members. That file is outdated while the
/// node is down, and its place can be unknown, so <c>qs</c> also remembers the members that it has seen itself.
/// </summary>
internal sealed class HubGateways(AdminContext context)
{
    private string SeenFile => Path.Combine(context.Directory, "members");

    /// <summary>What was seen before another setup, such as that of a restored hub, is about another hub.</summary>
    private string Heading => $"setup {ChainHash.DigestOf(Encoding.UTF8.GetBytes(Authorities + context.Gateways.FirstOrDefault()))}";

    private string Authorities => Read(CertificateFiles.Of(context.Certificate).Authorities);

    /// <summary>The best first, which is the own node while it is a member. Empty if this is not a hub machine.</summary>
    public string[] Find()
    {
        if (context.Gateways is not [var own, ..] first)
        {
            return [];
        }

        var seen = Read(SeenFile).Split('\n') is [var heading, .. var lines] && heading == Heading ? lines : [];
        var members = OfNode().Union(seen).Where(gateway => GatewayAddress.TryParse(gateway, out _)).ToList();

        // Behind NAT, the own node is a member at another address than the one at which its machine reaches it.
        return members is [] ? first
            : own.StartsWith("127.0.0.1:", StringComparison.Ordinal) ? [.. members.Prepend(own).Distinct()]
            : [.. members.OrderBy(gateway => gateway != own).Union([own])];
    }

    /// <summary>Does not fail: the home directory may be read-only, and another run may write at the same time.</summary>
    public void Remember(IReadOnlyList<string> members)
    {
        try
        {
            var text = $"{Heading}\n{string.Join('\n', members)}\n";
            if (text != Read(SeenFile))
            {
                PrivateFiles.Replace(SeenFile, text, isSecret: false);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The next run tries again.
        }
    }

    /// <summary>The node at a default place may be that of another cluster, which has other authorities.</summary>
    private IEnumerable<string> OfNode()
    {
        var own = Authorities.Trim();
        var file = context.MembersFiles.FirstOrDefault(path => own.Length > 0
            && Read(CertificateFiles.Of(path).Authorities).Contains(own, StringComparison.Ordinal));
        var hub = file is null ? null : JoinRows.Read<KnownHub>(Encoding.UTF8.GetBytes(Read(file)));
        return (hub?.Members ?? []).OfType<KnownMember>().Select(member => member.ByName().Gateway);
    }

    private static string Read(string path)
    {
        try
        {
            return File.Exists(path) ? TextFile.Read(path, isStrict: false, open: ServiceUser.OpenRead) : "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            return "";
        }
    }
}
