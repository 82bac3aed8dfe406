namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// One way to reach nodes, with one session. A failure is a reply, not an exception. Only local reads may overlap other calls.
/// </summary>
internal interface IProtocol : IAsyncDisposable
{
    Task<Reply> WriteAsync(string key, string value);

    Task<Reply> ReadAsync(string key, CallKind kind);
}
