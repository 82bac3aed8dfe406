namespace Quicksilver.Core;

/// <summary>
/// An identity whose files are opened for the first request that finds them usable. So an application can start from its cache file,
/// or without optional keys, before its credentials exist. Safe for concurrent use.
/// </summary>
/// <param name="open">Throws <see cref="ArgumentException"/> if the files cannot be used. Returns null for no identity.</param>
internal sealed class DeferredTokens(string scheme, Func<TokenSource?> open) : TokenSource
{
    private readonly Lock _gate = new();
    private volatile TokenSource? _opened;

    public override string Token => _opened?.Token ?? "";

    public override string Scheme => scheme;

    public override NodeTrust Trust => Open().Trust;

    public override ValueTask AuthorizeAsync(HttpRequestMessage request, CancellationToken cancellation) => Open().AuthorizeAsync(request, cancellation);

    private TokenSource Open()
    {
        lock (_gate)
        {
            try
            {
                return _opened ??= open() ?? FixedToken.None;
            }
            catch (ArgumentException e)
            {
                throw new NoTokenException(e.Message);
            }
        }
    }

    public override void Dispose() => _opened?.Dispose();
}
