using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <content>Watches: alone, and with the initial state. Typed values.</content>
public sealed partial class DocumentSnippetTests
{
    /// <summary>For a watch to end: one that hangs is a failure.</summary>
    private static readonly TimeSpan EndOfWatch = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task A_watch_tells_puts_deletions_and_prefixes_until_the_keyspace_is_gone()
    {
        await using var client = await ConnectAsync("eu", "rules");
        var told = new ConcurrentDictionary<string, string>();
        var watching = WatchAsync(Stop);
        await using var hub = Cluster.Connect("hub");
        var rules = hub.Keyspace("rules");

        // The watch begins a moment after it is asked for, and tells only what changes from then on.
        var puts = 0;
        await Eventually.TrueAsync(
            async () =>
            {
                if (watching.IsCompleted)
                {
                    await watching;
                    Assert.Fail("The watch ended before it told anything.");
                }

                await rules.PutAsync("eu/1", $"{puts++}", cancellation: Stop);
                return !told.IsEmpty;
            },
            "the beginning of the watch", Stop, EndOfWatch);

        await rules.PutAsync("us/1", "not watched", cancellation: Stop);
        await rules.PutAsync("eu/a/2", "2", cancellation: Stop);
        await rules.DeleteAsync("eu/1", cancellation: Stop);
        await rules.PutAsync("eu/3", "3", cancellation: Stop);
        await Eventually.TrueAsync(() => told.Keys.Order().SequenceEqual(["eu/3", "eu/a/2"]), "two keys", Stop);
        await rules.DeletePrefixAsync("eu/a/", cancellation: Stop);
        await Eventually.TrueAsync(() => told.Keys.SequenceEqual(["eu/3"]), "one key", Stop);
        await hub.Catalog.DeleteAsync("rules", Stop);
        await watching.WaitAsync(EndOfWatch, Stop);

        void Set(Key key, Entry entry) => told[key.ToString()] = entry.Text;

        void Remove(Key key) => told.TryRemove(key.ToString(), out _);

        void RemoveAll(Key prefix)
        {
            foreach (var key in told.Keys.Where(key => key.StartsWith(prefix.ToString(), StringComparison.Ordinal)))
            {
                told.TryRemove(key, out _);
            }
        }

        async Task WatchAsync(CancellationToken cancellation)
        {
            // snippet: watching
            await foreach (var update in client.Keyspace("rules").WatchAsync(new() { PrefixText = "eu/" }, cancellation))
            {
                switch (update)
                {
                    case WatchEvent.Changed changed:             // all changes of one revision
                        foreach (var change in changed.Changes)  // apply them in this order
                        {
                            switch (change)
                            {
                                case Change.Put(var key, var entry):
                                    Set(key, entry);
                                    break;
                                case Change.Deleted(var key):
                                    Remove(key);
                                    break;
                                case Change.PrefixDeleted(var prefix):
                                    RemoveAll(prefix);           // every key with this prefix
                                    break;
                            }
                        }

                        break;
                    case WatchEvent.Progress:                    // no changes up to update.Cursor
                        break;
                    case WatchEvent.TooOld or WatchEvent.KeyspaceDeleted:
                        return;                                  // the last event: read everything again
                }
            }
            // end snippet
        }
    }

    private sealed record Basket(int MaxItems);

    [Fact]
    public async Task A_typed_value_is_put_updated_and_read()
    {
        await using var client = await ConnectAsync("eu", "rules");
        var (settings, cancellation) = (client.Keyspace("rules"), Stop);

        // snippet: typed values
        await settings.PutJsonAsync("basket", new Basket(MaxItems: 20), cancellation: cancellation);  // {"maxItems":20}
        await settings.EditJsonAsync<Basket>("basket", old => old is null ? null : old with { MaxItems = old.MaxItems + 5 }, cancellation: cancellation);
        JsonEntry<Basket>? basket = await settings.GetJsonAsync<Basket>("basket", cancellation: cancellation);
        // end snippet
        Assert.Equal(25, basket!.Value!.MaxItems);
    }

    [Fact]
    public async Task What_was_listed_and_then_watched_is_what_is_there()
    {
        const int Rows = 2_500;
        await using var client = await ConnectAsync("eu", "rules");
        await using var hub = Cluster.Connect("hub");
        var writing = hub.Keyspace("rules");
        for (var i = 0; i < Rows; i += 500)
        {
            var from = i;
            await writing.CommitAsync([], [.. Enumerable.Range(from, 500).Select(row => Put(row, "before"))], cancellation: Stop);
        }

        // Pages, events and writes all at the same time.
        Dictionary<string, string> published = [];
        client.Session = hub.Session;
        var following = FollowAsync(Stop);
        for (var i = 0; i < 300; i++)
        {
            var row = i * 7919 % Rows;
            await writing.CommitAsync(
                [], i % 10 == 9 ? [Mutation.DeletePrefix($"{row / 10:d4}"), Put(row, $"instead {i}")] : [Put(row, $"put {i}"), Mutation.Delete(Name((row + 1) % Rows))], cancellation: Stop);
        }

        await writing.PutAsync("end", "end", cancellation: Stop);
        var there = (await writing.ScanAsync(cancellation: Stop).ToListAsync(Stop)).ToDictionary(row => row.Key.ToString(), row => row.Entry.Text);
        Assert.True(there.Count > Rows / 2, $"{there.Count} rows");
        await Eventually.TrueAsync(
            () => Volatile.Read(ref published) is var seen && seen.Count == there.Count && there.All(row => seen.GetValueOrDefault(row.Key) == row.Value),
            "all changes", Stop, EndOfWatch);
        await hub.Catalog.DeleteAsync("rules", Stop);
        await following.WaitAsync(EndOfWatch, Stop);

        static string Name(int row) => row.ToString("d5", CultureInfo.InvariantCulture);

        static Mutation Put(int row, string value) => Mutation.Put(Name(row), Encoding.UTF8.GetBytes(value));

        void Publish(Dictionary<Key, Entry> all) => Volatile.Write(ref published, all.ToDictionary(row => row.Key.ToString(), row => row.Value.Text));

        async Task FollowAsync(CancellationToken cancellation)
        {
            var known = new Dictionary<Key, Entry>();
            await foreach (var update in client.Keyspace("rules").WatchAsync(new() { WithInitialState = true }, cancellation))
            {
                switch (update)
                {
                    case WatchEvent.Loading loading:             // a part of the existing keys
                        loading.Changes.ApplyTo(known);
                        break;
                    case WatchEvent.Loaded:                      // known is exactly one revision
                        Publish(known);
                        break;
                    case WatchEvent.Changed changed:             // and stays one
                        changed.Changes.ApplyTo(known);
                        Publish(known);
                        break;
                }
            }
        }
    }
}
