namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>Calls that must succeed within a limit, with retries. Each check throws if a client does not get through.</summary>
internal static class Availability
{
    public static Task LocalReadsAsync(IEnumerable<HostClient> clients, TimeSpan limit, CancellationToken stop) =>
        AllAsync(clients, "a local read", client => client.CallAsync(CallKind.LocalRead, client.LastKey), limit, stop);

    public static Task WritesAsync(IEnumerable<HostClient> clients, TimeSpan limit, CancellationToken stop) =>
        AllAsync(clients, "a write", client => client.WriteNewKeyAsync(), limit, stop);

    public static Task SessionReadsAsync(IEnumerable<HostClient> clients, TimeSpan limit, CancellationToken stop) =>
        AllAsync(clients, "a session read", client => client.CallAsync(CallKind.SessionRead, client.LastKey), limit, stop);

    private static Task AllAsync(
        IEnumerable<HostClient> clients, string what, Func<HostClient, Task<Reply>> call, TimeSpan limit, CancellationToken stop) =>
        Task.WhenAll(clients.Select(client =>
        {
            Reply? last = null;
            return Poll.UntilAsync(async () => (last = await call(client)).IsDone, $"{what} at {client}", limit, () => last?.Error, stop);
        }));
}
