using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Core;

/// <summary>
/// TLS between the nodes and trusted applications of one cluster, for every port alike: both sides show a certificate, and are known by its name.
/// Replaced files are taken by themselves; open connections stay, unless the other side is revoked or its authority is removed.
/// Safe for concurrent use.
/// </summary>
internal sealed class PeerTransport : IDisposable
{
    /// <summary>How often files are read again. Well below the 5 s within which the certificates of a removed authority are rejected.</summary>
    public static readonly TimeSpan LookPeriod = TimeSpan.FromSeconds(2);

    /// <summary>At most so long before its end, a certificate that expires is told of, once a day.</summary>
    private static readonly TimeSpan TellBefore = TimeSpan.FromDays(30);

    private static readonly TimeSpan TellPeriod = TimeSpan.FromDays(1);

    private readonly CertificateFiles _files;
    private readonly TimeProvider _time;
    private readonly Action<string> _onProblem;
    private readonly Action<DateTimeOffset>? _onExpires;
    private readonly ITimer _timer;
    private readonly Lock _looking = new();
    private readonly PeerConnections _connections = new();
    private readonly CallerCertificates _callers;
    private readonly List<(DateTimeOffset At, List<PeerConnection> Connections)> _outdated = [];
    private volatile IReadOnlySet<string> _revoked = new HashSet<string>();
    private long? _toldAt;
    private volatile PeerCertificate _current;
    private string _fingerprint;
    private volatile string? _problem;
    private volatile string? _advice;

    /// <param name="onProblem">Told once of each thing that is wrong with files that were to replace those in use.</param>
    /// <param name="onExpires">Told when the certificate in use ends soon.</param>
    public PeerTransport(CertificateFiles files, TimeProvider time, Action<string> onProblem, Action<DateTimeOffset>? onExpires = null)
    {
        (_files, _time, _onProblem, _onExpires) = (files, time, onProblem, onExpires);
        _callers = new(time);
        _current = PeerCertificate.Load(files, time.GetUtcNow(), IsRevoked);

        // After them: what is replaced between the two is taken by the next look.
        _fingerprint = "";
        _timer = time.CreateTimer(_ => Look(), null, LookPeriod, LookPeriod);
    }

    /// <summary>While a cluster is being secured: connections without TLS are taken, and made where the other side has none.</summary>
    public bool AllowsPlain { get; init; }

    /// <summary>Told whose open connections were closed, why, and how many.</summary>
    public Action<PeerName?, string, int>? OnClosed { get; init; }

    /// <summary>
    /// Told which certificate a probe has shown to which node, and whether that node has called it revoked or accepted it.
    /// </summary>
    public Action<PeerCertificate, PeerName, bool>? OnProbed { get; set; }

    public RevokedCallers RevokedCallers { get; } = new();

    /// <summary>The clock that certificates and handshakes are judged by.</summary>
    public TimeProvider Time => _time;

    /// <summary>Why the files cannot replace what is in use, or null.</summary>
    internal string? Problem => _problem;

    public string CertificateFile => _files.Certificate;

    public string KeyFile => _files.Key;

    /// <summary>How the certificate in use is renewed. It is kept, because it needs files, and a node's status is read often.</summary>
    public string RenewalAdvice => _advice ??= CertificateAdvice.BeforeExpiry(_current.Own, _files.Certificate);

    /// <summary>What is in use now.</summary>
    public PeerCertificate Current => _current;

    /// <summary>The side that was connected to. TLS 1.3 only, until <see cref="Tls.OpenToClients"/>.</summary>
    /// <param name="judge">Why somebody of this cluster may not connect here, or null.</param>
    /// <param name="refused">Told why a handshake was refused.</param>
    /// <param name="connection">Is closed if the other side loses its trust later.</param>
    public SslServerAuthenticationOptions ForServer(Func<PeerName, string?> judge, Action<string>? refused = null, PeerConnection? connection = null) => new()
    {
        ServerCertificateContext = _current.Context,
        ClientCertificateRequired = true,
        EnabledSslProtocols = SslProtocols.Tls13,

        // A resumed session has not shown its key again.
        AllowTlsResume = false,
        AllowRenegotiation = false,
        CertificateChainPolicy = OnlyWhatWasSent(),
        RemoteCertificateValidationCallback = (_, certificate, chain, _) => IsAdmitted(certificate, chain, judge, refused, connection),
    };

    /// <summary>The side that connects.</summary>
    /// <param name="judge">Why somebody of this cluster is not whom this side wants, or null.</param>
    /// <param name="refused">Told why a handshake was refused.</param>
    /// <param name="connection">Is closed if the other side loses its trust later.</param>
    public SslClientAuthenticationOptions ForClient(Func<PeerName, string?> judge, Action<string>? refused = null, PeerConnection? connection = null) => new()
    {
        // Not the name of a host: whoever answers is known by his own.
        TargetHost = _current.Name.Cluster,
        ClientCertificateContext = _current.Context,
        EnabledSslProtocols = Tls.OfClients,
        AllowTlsResume = false,
        AllowRenegotiation = false,
        CertificateChainPolicy = OnlyWhatWasSent(),
        RemoteCertificateValidationCallback = (_, certificate, chain, _) => IsAdmitted(certificate, chain, judge, refused, connection),
    };

    /// <summary>
    /// A chain is built before <see cref="IsAdmitted"/> is asked, which judges by one of its own. Without this it would fetch what a stranger's certificate
    /// names, from anywhere, and hold up the handshake for it.
    /// </summary>
    private static X509ChainPolicy OnlyWhatWasSent() => new()
    {
        DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck, TrustMode = X509ChainTrustMode.CustomRootTrust,
    };

    /// <summary>Judges what the other side shows.</summary>
    public bool IsAdmitted(X509Certificate? certificate, X509Chain? chain, Func<PeerName, string?> judge, Action<string>? refused, PeerConnection? connection = null)
    {
        var (shown, between) = (certificate as X509Certificate2, chain?.ChainPolicy.ExtraStore ?? []);

        // Before the check: a concurrent revocation is then seen by the check, or finds the connection.
        if (connection is not null && shown is not null)
        {
            _connections.Add(connection, shown, between);
        }

        if ((_current.ProblemOf(shown, between, _time.GetUtcNow()) ?? judge(PeerName.Of(shown!)!)) is not { } problem)
        {
            if (PeerName.Of(shown!) is { IsNode: false } application)
            {
                _callers.OnAdmitted(application.Name.Value, shown!, new DateTimeOffset(shown!.NotAfter).ToUniversalTime());
            }

            RevokedCallers.OnAdmitted(PeerName.Of(shown!)!);
            return true;
        }

        if (connection is not null)
        {
            _connections.Remove(connection);
        }

        refused?.Invoke(problem);
        return false;
    }

    /// <summary>Replaces the revocation list, and closes the connections of the certificates on it.</summary>
    /// <param name="keys">Their <see cref="KeyId"/>s. Not changed afterwards.</param>
    public void Revoke(IReadOnlySet<string> keys)
    {
        lock (_looking)
        {
            if (!_revoked.SetEquals(keys))
            {
                _revoked = keys;
                CloseUntrusted();
            }
        }
    }

    /// <summary>The applications that have connected with a certificate which ends soon.</summary>
    public List<(string Application, DateTimeOffset End)> FindEndingCallers() => _callers.FindEnding(_connections.HasApplication);

    public bool IsRevoked(string key) => _revoked.Contains(key);

    private void CloseUntrusted() => _connections.Close((certificate, between) => _current.ProblemOfOpen(certificate, between, _time.GetUtcNow()), OnClosed);

    /// <summary>What is in the files, not when they were written: behind a symbolic link that does not tell of a change.</summary>
    private string Fingerprint()
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var path in new[] { _files.Certificate, _files.Key, _files.Authorities })
        {
            using var file = ServiceUser.OpenRead(path);
            hash.AppendData(SHA256.HashData(file));
        }

        return Convert.ToHexString(hash.GetHashAndReset());
    }

    /// <summary>Takes files that were replaced, once they fit together; until then those before them go on.</summary>
    internal void Look()
    {
        // One at a time: a slow look that began earlier would bring back what it read.
        lock (_looking)
        {
            LookOnce();
        }
    }

    private void LookOnce()
    {
        try
        {
            _connections.RemoveClosed();
            var now = _time.GetUtcNow();
            _connections.Close(_outdated.Where(one => one.At <= now).SelectMany(one => one.Connections));
            _outdated.RemoveAll(one => one.At <= now);
            var endsSoon = _current.EndsSoon(now, TellBefore)
                || (!_current.Name.IsNode && now >= CertificateEnd.AnnouncedFrom(_current.Own, _current.Expires));
            if (endsSoon && (_toldAt is not { } last || _time.GetElapsedTime(last) >= TellPeriod))
            {
                // Not by the wall clock: one that was ahead would keep it from being told.
                _toldAt = _time.GetTimestamp();
                _onExpires?.Invoke(_current.Expires);
            }

            var fingerprint = Fingerprint();
            if (fingerprint == _fingerprint)
            {
                _problem = null;
                return;
            }

            var replaced = PeerCertificate.Load(_files, now, IsRevoked);
            if (replaced.Name != _current.Name)
            {
                throw new CertificateException(_files.Certificate, $"it is for {replaced.Name}, and the one in use is for {_current.Name}.");
            }

            if (!replaced.Name.IsNode && replaced.Own.NotAfter > _current.Own.NotAfter)
            {
                // Nodes would announce the end of the old certificate, so an application connects again when that time comes.
                var announced = CertificateEnd.AnnouncedFrom(_current.Own, _current.Own.NotAfter) - LookPeriod;
                _outdated.Add((announced, _connections.ToList()));
            }

            // A short-lived certificate can end within a day of the warning for its predecessor.
            _toldAt = replaced.Expires == _current.Expires ? _toldAt : null;
            (_current, _fingerprint, _problem, _advice) = (replaced, fingerprint, null, null);
            CloseUntrusted();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Whatever it is must not end the process, whose certificate is still good. It may only be half of the files: the next look sees the rest.
            if (_problem != e.Message)
            {
                _problem = e.Message;
                _onProblem(e.Message);
            }
        }
    }

    public void Dispose() => _timer.Dispose();
}
