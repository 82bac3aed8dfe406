using System.Text;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Knows whether the certificate of this node is revoked. The node may never get that row, because its upstreams reject it first, so it
/// also believes their <see cref="RevocationNotice"/>. Safe for concurrent use, but only one thread calls <see cref="Step"/>.
/// Invariant: silence changes nothing. So an outage makes no node unready, and no revoked node ready.
/// </summary>
/// <param name="findAge">How long ago the node was known to have all changes of the hub.</param>
internal sealed class OwnRevocation(PeerTransport transport, string directory, Func<TimeSpan?> findAge)
{
    private readonly string _file = Path.Combine(directory, "revoked");
    private Notice? _notice;
    private string? _saved;
    private volatile string? _advice;

    /// <param name="From">Null if it is from before the start.</param>
    private sealed record Notice(string Key, PeerName? From, long At);

    /// <summary>What to do, without the last full stop. Null unless the node is revoked.</summary>
    public string? Advice => _advice;

    public void Start()
    {
        transport.OnProbed = Hear;
        try
        {
            _saved = File.Exists(_file) ? File.ReadAllText(_file) : null;
            _notice = _saved is null ? null : new(_saved, null, transport.Time.GetTimestamp());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The next probe brings the notice again.
        }
    }

    private void Hear(PeerCertificate shown, PeerName peer, bool isRevoked)
    {
        if (isRevoked)
        {
            // A replica may have an old list, or may be captured. It must not take a hub member or a current node out of service.
            if (peer.IsOfHub || (!shown.Name.IsOfHub && !(findAge() <= Diagnosis.MaxLag)))
            {
                Volatile.Write(ref _notice, new(KeyId.Of(shown.Own), peer, transport.Time.GetTimestamp()));
            }
        }
        else if (Volatile.Read(ref _notice) is { } notice && (peer == notice.From || (peer.IsOfHub && !shown.Name.IsOfHub)))
        {
            // That a neighbour accepts the node proves nothing: it may be revoked as well.
            Interlocked.CompareExchange(ref _notice, null, notice);
        }
    }

    /// <summary>Updates <see cref="Advice"/>, and then the file that keeps the notice for the next start.</summary>
    public void Step()
    {
        // A node that has caught up since the notice has the row itself, if there still is one.
        var current = transport.Current;
        if (Volatile.Read(ref _notice) is { } notice
            && (notice.Key != KeyId.Of(current.Own) || transport.Time.GetElapsedTime(notice.At) > findAge()))
        {
            Interlocked.CompareExchange(ref _notice, null, notice);
        }

        var key = Volatile.Read(ref _notice)?.Key;
        _advice = key is not null || current.IsRevoked(current.Own)
            ? CertificateAdvice.AfterRevocation(current.Own, transport.CertificateFile)
            : null;
        if (key == _saved)
        {
            return;
        }

        if (key is null)
        {
            File.Delete(_file);
        }
        else
        {
            DurableFile.Replace(_file, Encoding.ASCII.GetBytes(key));
        }

        _saved = key;
    }
}
