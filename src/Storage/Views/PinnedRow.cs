using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>A row as RocksDB or the row cache holds it. Dispose it as soon as its bytes were used.</summary>
internal ref struct PinnedRow
{
    private readonly CachedRow _cached;
    private Pinned _pinned;

    internal PinnedRow(Pinned pinned) => _pinned = pinned;

    internal PinnedRow(CachedRow cached) => _cached = cached;

    public readonly bool Found => _cached.Found || _pinned.Found;

    /// <summary>The row; only where <see cref="Found"/>.</summary>
    public readonly DataRow Row => _cached.Found ? _cached.Row : DataRow.Parse(_pinned.Bytes);

    public void Dispose() => _pinned.Dispose();
}
