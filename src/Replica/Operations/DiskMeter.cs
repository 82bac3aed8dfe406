using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Storage.Native;

namespace Quicksilver.Replica;

/// <summary>Measures what uses the disk of a node. Any thread may ask.</summary>
/// <param name="logKeptBecause">Why the change log is not shorter; null if that is not known yet.</param>
internal sealed class DiskMeter(NodeStore store, Func<string?> logKeptBecause, TimeProvider time)
{
    /// <summary>Directories can have thousands of files, and a dashboard asks every two seconds.</summary>
    private static readonly TimeSpan ListingLife = TimeSpan.FromSeconds(5);

    private volatile Listing? _listing;

    /// <summary>Null if the store is closed, or its directory cannot be read.</summary>
    public DiskUsage? Measure()
    {
        try
        {
            using var view = store.AcquireView();
            var database = view.Database;
            var listing = _listing;
            if (listing is null || time.GetElapsedTime(listing.At) >= ListingLife)
            {
                _listing = listing = new(
                    time.GetTimestamp(), DataArchives.BytesOf(new(database.Path), "*.log"),
                    DataArchives.In(store.Path).Sum(archive => DataArchives.BytesOf(archive)),
                    DataArchives.BytesOf(new(store.Directory.SnapshotPath)), DataArchives.BytesOf(new(store.Cache.Path)));
            }

            long Bytes(ColumnFamily family) => database.FileBytesOf(family);
            return new(
                Bytes(ColumnFamily.Data) + Bytes(ColumnFamily.Meta) + Bytes(ColumnFamily.Expiry), Bytes(ColumnFamily.Log) + Bytes(ColumnFamily.KeyspaceLog),
                Bytes(ColumnFamily.Raft), Bytes(ColumnFamily.Default), listing.WriteAheadLogBytes, listing.SnapshotBytes, listing.ArchivedBytes, logKeptBecause())
            {
                CacheBytes = listing.CacheBytes,
            };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
            return null;
        }
    }

    private sealed record Listing(long At, long WriteAheadLogBytes, long ArchivedBytes, long SnapshotBytes, long CacheBytes);
}
