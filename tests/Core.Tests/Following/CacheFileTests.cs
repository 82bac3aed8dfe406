using System.Security.Cryptography;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Testing;

namespace Quicksilver.Core.Tests;

/// <summary>Goal: a reader gets only a whole cache file of its own keys and cluster. Method: real files, which the test damages, on a fake clock.</summary>
public sealed class CacheFileTests : IDisposable
{
    private const string Selection = "flags&a%2F";

    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly LogLines _log = new();

    private string Path => _directory.Sub("sub/cache");

    [Fact]
    public void A_file_that_is_cut_or_has_a_changed_byte_is_ignored_with_a_warning()
    {
        Write("content");
        var whole = File.ReadAllBytes(Path);
        Assert.Equal("content", Read());
        for (var i = 0; i < whole.Length; i++)
        {
            foreach (var damaged in (byte[][])[whole[..i], [.. whole[..i], (byte)~whole[i], .. whole[(i + 1)..]]])
            {
                File.WriteAllBytes(Path, damaged);
                Assert.Null(Read());
            }
        }

        Assert.Equal(2 * whole.Length, _log.Lines.Count(line => line.Contains("It is corrupted", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_missing_file_causes_no_warning()
    {
        Assert.Null(Read());
        Assert.Empty(_log.Lines);
    }

    [Fact]
    public void A_file_of_another_selection_is_ignored()
    {
        Write("content");

        Assert.Null(Read(CacheFile.SelectionOf("flags", ["b/"])));
        Assert.True(_log.Has("another keyspace"));
        Assert.NotEqual(CacheFile.SelectionOf("flags", ["a&b"]), CacheFile.SelectionOf("flags", ["a", "b"]));
    }

    [Theory]
    [InlineData("a:1 b:1", "c:1 b:1", true)]
    [InlineData("a:1 b:1", "a:2", false)]
    [InlineData("a:1", "", false)]
    [InlineData("", "a:1", false)]
    [InlineData("", "", true)]
    public void A_file_is_used_only_with_one_of_its_addresses(string written, string configured, bool isUsed)
    {
        Write("content", written);

        Assert.Equal((isUsed, !isUsed), (Read(addresses: configured) is not null, _log.Has("other addresses")));
    }

    [Fact]
    public void Only_its_owner_can_read_the_file()
    {
        Write("content");
        if (!OperatingSystem.IsWindows())
        {
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Path));
        }
    }

    [Fact]
    public void A_file_of_the_first_format_is_read_with_any_addresses()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        Array.ForEach(["Quicksilver cache 1", Selection, "cursor"], writer.Write);
        writer.Write(7L);
        writer.Write(1);
        writer.Write("a/key");
        writer.Write(true);
        writer.Write("text");
        writer.Write(5L);
        writer.Write(SHA256.HashData(bytes.ToArray()));
        Directory.CreateDirectory(_directory.Sub("sub"));
        File.WriteAllBytes(Path, bytes.ToArray());
        using var file = Open(CacheFile.SelectionOf("flags", ["a/"]));

        var read = file.Read(
            one => $"{one.ReadString()} {one.ReadInt64()} {one.ReadInt32()} {one.ReadString()} {one.ReadBoolean()} {one.ReadString()} {one.ReadInt64()}");

        Assert.Equal("cursor 7 1 a/key True text 5", read);
    }

    [Fact]
    public void A_write_deletes_only_the_old_partial_files_of_its_own_name()
    {
        var directory = Directory.CreateDirectory(_directory.Sub("sub"));
        string[] names = ["cache.aaaaaaaa.old.partial", "cache.aaaaaaaa.new.partial", "cache.other.aaaaaaaa.old.partial", "cache.old"];
        foreach (var name in names)
        {
            var path = _directory.Sub($"sub/{name}");
            File.WriteAllBytes(path, []);
            File.SetLastWriteTimeUtc(path, File.GetLastWriteTimeUtc(path).AddHours(name.Contains("old", StringComparison.Ordinal) ? -1 : 0));
        }

        Write("content");

        Assert.Equal(names[1..].Append("cache").Order(), directory.GetFiles().Select(file => file.Name).Order());
    }

    [Fact]
    public void Only_the_last_offer_of_a_pause_is_written_and_the_end_writes_at_once()
    {
        using (var file = Open())
        {
            file.Offer(Content("first"));
            file.Offer(() => throw new InvalidOperationException("A later offer has replaced this one."));
            file.Offer(Content("second"));
            Assert.Equal("first", Read());
            _time.Advance(TimeSpan.FromSeconds(1));
            file.Offer(Content("third"));
            Assert.Equal("second", Read());
        }

        Assert.Equal("third", Read());
    }

    [Fact]
    public void A_failed_write_is_logged_once_and_repeated()
    {
        File.WriteAllBytes(_directory.Sub("sub"), []);
        using var file = Open();
        file.Offer(Content("content"));
        _time.Advance(TimeSpan.FromSeconds(1));
        File.Delete(_directory.Sub("sub"));
        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal("content", Read());
        Assert.StartsWith("Cannot write the cache file", Assert.Single(_log.Lines), StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _directory.Dispose();
        _log.Dispose();
    }

    private static CacheContent Content(string text) => () => writer => writer.Write(text);

    private CacheFile Open(string selection = Selection, string addresses = "a:1") =>
        new(Path, selection, addresses.Split(' ', StringSplitOptions.RemoveEmptyEntries), _time, _log);

    private void Write(string text, string addresses = "a:1")
    {
        using var file = Open(addresses: addresses);
        file.Offer(Content(text));
    }

    private string? Read(string selection = Selection, string addresses = "a:1")
    {
        using var file = Open(selection, addresses);
        return file.Read(reader => reader.ReadString());
    }
}
