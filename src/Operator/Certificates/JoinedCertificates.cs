using System.Text;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Operator;

/// <summary>Keeps the files of Secrets signed by the hub. Not safe for concurrent use.</summary>
/// <param name="members">The HTTP addresses of hub members.</param>
internal sealed class JoinedCertificates(IReadOnlyList<string> members, int days, TimeProvider time)
{
    private static readonly TimeSpan MemberTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How often the hub is asked whether its authorities have changed.</summary>
    private static readonly TimeSpan AskPeriod = TimeSpan.FromSeconds(30);

    private (JoinAnswer Answer, string Key, long At)? _described;

    /// <summary>Returns new files, or null if they are up to date. Throws <see cref="QuicksilverException"/>.</summary>
    public async Task<Dictionary<string, byte[]>?> UpdateAsync(
        IDictionary<string, byte[]> files, Credentials credentials, IEnumerable<string> holders, IReadOnlyList<string> hosts,
        CancellationToken cancellation)
    {
        var hub = new JoinClient(credentials, members, MemberTimeout, time);
        if (_described is not { } known || known.Key != credentials.PublicKey || time.GetElapsedTime(known.At) >= AskPeriod)
        {
            _described = known = (await hub.AskAsync(new([], [], days), cancellation), credentials.PublicKey, time.GetTimestamp());
        }

        string OriginOf(JoinAnswer answer) => CertificateBundle.JoinedMark
            + CertificateBundle.Hash($"{answer.Issuer} {answer.Authorities} {credentials.PublicKey} {days} {string.Join(' ', hosts)}");

        var (present, now) = (CertificateBundle.HoldersIn(files), time.GetUtcNow());
        List<string> all = [.. present.Union(holders)];
        if (all.Count == present.Count && !CertificateBundle.IsDue(files, OriginOf(known.Answer), now))
        {
            return null;
        }

        var start = CertificateBundle.FindTerm(files, all[0])?.Start;
        var signed = await hub.AskAsync(new(all, hosts, days) { ValidFrom = start }, cancellation);
        _described = (signed, credentials.PublicKey, time.GetTimestamp());
        var updated = new Dictionary<string, byte[]>(files);
        void Set(string name, string text) => updated[name] = Encoding.ASCII.GetBytes(text);

        foreach (var holder in all)
        {
            Set($"{holder}.pem", signed.Certificates[holder]);
            Set($"{holder}.key", credentials.PrivateKeyPem);
        }

        var end = new DateTimeOffset(Pem.RequireCertificates(signed.Certificates[all[0]])[0].NotAfter);
        Set(CertificateFiles.AuthorityFile, signed.Authorities);
        Set(CertificateBundle.IssuedFile, $"{OriginOf(signed)} {(now + ((end - now) / 2)).ToUnixTimeSeconds()}");
        return updated;
    }
}
