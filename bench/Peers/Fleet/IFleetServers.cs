namespace Quicksilver.Peers.Fleet;

/// <summary>Three members of one product, and a writer at their leader.</summary>
internal interface IFleetServers : IAsyncDisposable
{
    /// <summary>The process of the member that the readers use.</summary>
    int Node { get; }

    /// <summary>The processes of all members.</summary>
    IReadOnlyList<int> Processes { get; }

    /// <summary>Starts the members, and returns when the readers' node has the list and their principal.</summary>
    Task<ReaderAccess> StartAsync(string directory, CancellationToken stop);

    /// <summary>May be called concurrently.</summary>
    Task PutAsync(string key, string value, CancellationToken stop);

    /// <summary>True if the writer's member still leads. An overloaded machine can cause an election.</summary>
    Task<bool> HasSameLeaderAsync(CancellationToken stop);
}

/// <summary>How a reader connects.</summary>
/// <param name="Credentials">The file of a key or a certificate, or a password.</param>
/// <param name="Authority">The file of the certificate authority, if the credentials do not include it.</param>
internal sealed record ReaderAccess(string Address, string Credentials, string? Authority = null)
{
    /// <summary>Of a table; null for its default.</summary>
    public TimeSpan? StartTimeout { get; init; }
}
