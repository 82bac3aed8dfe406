using Quicksilver.Cluster;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>One session whose calls are recorded. Thread-safe: calls other than local reads take turns.</summary>
/// <param name="node">The one node that it talks to; null if it has the gateways of all hub members.</param>
internal sealed class HostClient(int number, string name, Host? node, IProtocol protocol, CallLog log) : IAsyncDisposable
{
    /// <summary>A node of a sharded region keeps every value of up to 64 bytes.</summary>
    private const int ValueBytes = 80;

    private readonly SemaphoreSlim _turn = new(1);
    private int _values;
    private volatile bool _isSuspended;

    public Host? Node => node;

    /// <summary>While it is true, its calls fail without being made.</summary>
    public bool IsSuspended { get => _isSuspended; set => _isSuspended = value; }

    /// <summary>The key of its last acknowledged write of a new key.</summary>
    public string LastKey { get; private set; } = "none";

    /// <summary>Writes a key that no other call writes, so that the loss of this write cannot be hidden by a later one.</summary>
    public async Task<Reply> WriteNewKeyAsync()
    {
        var key = $"{CallLog.Unique}{number}-{Interlocked.Increment(ref _values)}";
        var reply = await CallAsync(CallKind.Write, key);
        if (reply.IsDone)
        {
            log.LastKey = LastKey = key;
        }

        return reply;
    }

    /// <param name="key">Without the prefix of the era.</param>
    public async Task<Reply> CallAsync(CallKind kind, string key)
    {
        if (kind == CallKind.LocalRead)
        {
            return await RecordAsync(kind, key);
        }

        await _turn.WaitAsync();
        try
        {
            return await RecordAsync(kind, key);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Waits until the calls that were started before have ended, except local reads.</summary>
    public async Task DrainAsync()
    {
        await _turn.WaitAsync();
        _turn.Release();
    }

    private async Task<Reply> RecordAsync(CallKind kind, string key)
    {
        if (IsSuspended)
        {
            return new(CallOutcome.Failed, Error: "suspended by the test");
        }

        var (era, called) = (log.Era, TimeProvider.System.GetTimestamp());
        key = $"e{era}/{key}";
        var value = kind == CallKind.Write ? $"{number}/{Interlocked.Increment(ref _values)}".PadRight(ValueBytes, '.') : null;
        var reply = await (value is null ? protocol.ReadAsync(key, kind) : protocol.WriteAsync(key, value));
        log.Add(new(number, name, era, kind, key, value, reply, called, TimeProvider.System.GetTimestamp()));
        return reply;
    }

    public override string ToString() => name;

    public ValueTask DisposeAsync() => protocol.DisposeAsync();
}
