namespace Quicksilver.Core;

/// <summary>An open table of a host, for the packages that do not know the client.</summary>
internal interface IHostTable
{
    /// <summary>Waits until it has all changes that its node has now, or is disposed. Throws <see cref="TimeoutException"/> with the cause.</summary>
    /// <param name="revision">It must also have all changes up to this one.</param>
    Task CatchUpAsync(long revision, TimeSpan timeout, CancellationToken cancellation);
}
