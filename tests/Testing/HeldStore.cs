using Quicksilver.Storage;

namespace Quicksilver.Testing;

/// <summary>A store to which nothing can be applied until this is disposed, as on a disk that hangs. Raft entries and votes are written.</summary>
public sealed class HeldStore : IDisposable
{
    private readonly ManualResetEventSlim _held = new();
    private readonly ManualResetEventSlim _release = new();
    private readonly Thread _holder;

    internal HeldStore(NodeStore store)
    {
        _holder = new(() =>
        {
            lock (store.Writing)
            {
                _held.Set();
                _release.Wait();
            }
        });
        _holder.Start();
        _held.Wait();
    }

    public void Dispose()
    {
        _release.Set();
        _holder.Join();
        _held.Dispose();
        _release.Dispose();
    }
}
