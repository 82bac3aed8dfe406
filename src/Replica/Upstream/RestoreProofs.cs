using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// A restored hub signs its history, and nodes pass the signature on. With limited certificates, a node believes no downstream node
/// that names a restore without it: that word would fence the hub. Safe for concurrent use.
/// </summary>
/// <param name="file">Keeps the signature, so that a node that restarts can fence the old hub without the new one. Null for none.</param>
internal sealed class RestoreProofs(string? file = null)
{
    public const string FileName = "restore-signature";

    private readonly Lock _gate = new();
    private volatile PeerProof? _newest = Load(file);
    private (HistoryId History, string Signer)? _saved;

    /// <summary>The last signature that this node was given, or null. Whoever relies on it checks it.</summary>
    public PeerProof? Newest => _newest;

    public static PeerProof Sign(PeerCertificate member, ClusterUuid cluster, HistoryId history) => PeerProof.Sign(member, TextOf(cluster, history));

    public static bool IsOfHub(PeerProof? proof, ClusterUuid cluster, HistoryId history, PeerTransport own) =>
        PeerProof.ProblemOf(proof, TextOf(cluster, history), own.Current, own.Time.GetUtcNow(), out var signer) is null && signer!.IsOfHub;

    private static string TextOf(ClusterUuid cluster, HistoryId history) => $"quicksilver restore\n{cluster}\n{history}";

    /// <summary>Keeps the signature of an upstream, unless its history is older than one that this node knows.</summary>
    public void Hear(OpenPullAnswer answer, HistoryId known)
    {
        if (answer.RestoreProof is { } proof && !known.Replaces(answer.Source.History))
        {
            _newest = proof;
            Save(proof, answer.Source.History);
        }
    }

    /// <summary>Each answer has another signature. The file changes only with the history or the certificate.</summary>
    private void Save(PeerProof proof, HistoryId history)
    {
        var lines = Array.ConvertAll([proof.Signature, .. proof.Certificates ?? []], part => Convert.ToBase64String(part.Span));
        lock (_gate)
        {
            if (file is null || lines is not [_, var signer, ..] || _saved == (history, signer))
            {
                return;
            }

            try
            {
                DurableFile.Replace(file, Encoding.ASCII.GetBytes(string.Join('\n', lines)));
                _saved = (history, signer);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The node goes on with the signature in memory, and tries again at its next connection.
            }
        }
    }

    private static PeerProof? Load(string? file)
    {
        try
        {
            return File.Exists(file) && File.ReadAllLines(file) is [var signature, .. var certificates]
                ? new(Array.ConvertAll(certificates, line => new Payload(Convert.FromBase64String(line))), new(Convert.FromBase64String(signature)))
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            // The upstream sends it again.
            return null;
        }
    }
}
