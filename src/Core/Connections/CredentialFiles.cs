using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;

namespace Quicksilver.Core;

/// <summary>
/// The credentials of a client and the authorities that it trusts. Replaced files are used without a restart; while they cannot be used, the previous
/// ones stay in use. Safe for concurrent use.
/// </summary>
internal sealed partial class CredentialFiles : TokenSource
{
    /// <summary>A token is used for this long; the node takes it for a little longer.</summary>
    private static readonly TimeSpan TokenPeriod = Credentials.TokenLife - TimeSpan.FromMinutes(3);

    private readonly string _file;
    private readonly string? _authoritiesFile;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly ITimer _timer;
    private readonly Lock _reloading = new();
    private string? _problem;
    private bool _isDisposed;

    // Calls take this lock, so no file is read under it.
    private readonly Lock _gate = new();
    private volatile Loaded _current;
    private (string Text, long At, DateTimeOffset Time)? _token;

    /// <summary>Throws <see cref="ArgumentException"/> if the files cannot be used.</summary>
    /// <param name="authorities">A PEM file that replaces the authorities in the credentials; null for none.</param>
    public CredentialFiles(string file, string? authorities, TimeProvider time, ILoggerFactory loggers)
    {
        (_file, _authoritiesFile, _time, _logger) = (file, authorities, time, loggers.CreateLogger<CredentialFiles>());
        _current = Load(before: null);
        _timer = time.CreateTimer(_ => Reload(), null, PeerTransport.LookPeriod, PeerTransport.LookPeriod);
    }

    /// <param name="Text">Of both files.</param>
    private sealed record Loaded(string Text, Credentials Credentials, X509Certificate2Collection Authorities);

    /// <summary>What the certificates of nodes are checked with; empty for a cluster without TLS.</summary>
    public X509Certificate2Collection Authorities => _current.Authorities;

    /// <inheritdoc/>
    public override string Scheme => Authorities.Count > 0 ? Uri.UriSchemeHttps : Uri.UriSchemeHttp;

    /// <inheritdoc/>
    public override string Token
    {
        get
        {
            lock (_gate)
            {
                // Nodes go by the clock, which a machine that slept or was set has moved by another time than has passed.
                var now = _time.GetUtcNow();
                if (_token is not { } token || _time.GetElapsedTime(token.At) >= TokenPeriod || (now - token.Time).Duration() >= TokenPeriod)
                {
                    _token = token = (_current.Credentials.CreateToken(now), _time.GetTimestamp(), now);
                }

                return token.Text;
            }
        }
    }

    /// <inheritdoc/>
    public override NodeTrust Trust => new(Authorities, _time);

    private void Reload()
    {
        lock (_reloading)
        {
            try
            {
                var before = _current;
                if (!_isDisposed && Load(before) is var next && !ReferenceEquals(next, before))
                {
                    lock (_gate)
                    {
                        (_current, _token) = (next, null);
                    }

                    before.Credentials.Dispose();
                }

                _problem = null;
            }
            catch (ArgumentException e)
            {
                if (_problem != e.Message)
                {
                    _problem = e.Message;
                    LogNotReplaced(_logger, e.Message);
                }
            }
        }
    }

    /// <summary>Returns <paramref name="before"/> if the files are unchanged.</summary>
    private Loaded Load(Loaded? before)
    {
        Credentials? credentials = null;
        try
        {
            var own = TextFile.Read(_file, isStrict: false);
            var authorities = _authoritiesFile is null ? null : PeerCertificate.ReadAll(_authoritiesFile);
            var text = own + authorities?.ExportCertificatePems();
            if (text == before?.Text)
            {
                return before;
            }

            credentials = Credentials.Parse(own);
            authorities ??= credentials.Authorities;
            if (before is not null && credentials.Cluster != before.Credentials.Cluster)
            {
                throw new FormatException($"They are for cluster {credentials.Cluster}, and those in use for {before.Credentials.Cluster}.");
            }

            // Such as a file that is half written. Tokens would be sent without TLS.
            return before is { Authorities.Count: > 0 } && authorities.Count == 0
                ? throw new FormatException("They have no authority, and those in use have one.")
                : new(text, credentials, authorities);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or CertificateException)
        {
            credentials?.Dispose();
            throw new ArgumentException(e is CertificateException ? e.Message : $"Cannot use the credentials '{_file}': {e.Message}", e);
        }
    }

    public override void Dispose()
    {
        _timer.Dispose();
        lock (_reloading)
        {
            _isDisposed = true;
            _current.Credentials.Dispose();
        }
    }

    [LoggerMessage(1, LogLevel.Error, "The new credentials of this client cannot be used, the old ones stay in use: {Why}. Correct the file before you remove the old key or authority")]
    private static partial void LogNotReplaced(ILogger logger, string why);
}
