using Quicksilver.Load;

namespace Quicksilver.Peers;

/// <summary>Servers of one kind, as processes of their own, and how this process asks them.</summary>
internal interface IPeer : IAsyncDisposable
{
    /// <summary>How it is asked, for example through the leader, merged.</summary>
    string Way { get; }

    /// <summary>Starts three servers with empty directories, and waits until they take writes.</summary>
    Task StartAsync(string directory, CancellationToken stop);

    /// <summary>One put of a key.</summary>
    Operation Put();

    /// <summary>One transaction of 100 puts.</summary>
    Operation Transaction();

    /// <summary>Resident memory of the largest server, bytes.</summary>
    long LargestResidentBytes();
}
