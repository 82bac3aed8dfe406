using Quicksilver.Model;
using static Quicksilver.Cluster.Tests.Backup.BackedUpHub;

namespace Quicksilver.Cluster.Tests.Backup;

/// <summary>Goal: a backup that passes the check can be restored. Method: damages each kind of file at each of its bytes.</summary>
public sealed class BackupDamageTests : IDisposable
{
    private static readonly Revision Last = new(5);

    private readonly BackedUpHub _hub = new();

    public static TheoryData<string> Files => [StateOf(3), Changes(4, 5)];

    [Theory]
    [MemberData(nameof(Files))]
    public async Task The_check_finds_a_cut_at_any_length(string name)
    {
        var whole = await BackUpAsync(name);
        Assert.DoesNotContain(Enumerable.Range(0, whole.Length), length => Passes(name, whole[..length]));
    }

    [Theory]
    [MemberData(nameof(Files))]
    public async Task Changed_bytes_that_pass_the_check_do_not_matter_to_a_restore(string name)
    {
        var whole = await BackUpAsync(name);
        var expected = _hub.Install(Last);
        var places = Enumerable.Range(0, whole.Length).Except(name == StateOf(3) ? PlacesOfHeader(whole) : []);
        var unnoticed = places.Where(place => Passes(name, Flipped(whole, [place]))).ToList();

        Assert.True(Passes(name, Flipped(whole, unnoticed)));
        Assert.Equal(expected, _hub.Install(Last));
        Assert.Equal(Last.Value, _hub.Restored(TimeOf(Last.Value)));
    }

    public void Dispose() => _hub.Dispose();

    /// <summary>The header of a state has no checksum, as docs/reference/backups.md says.</summary>
    private static IEnumerable<int> PlacesOfHeader(byte[] state)
    {
        using var stream = new MemoryStream(state);
        BackupStream.ReadStart(stream);
        var length = BackupStream.ReadParts(stream).First().Length;
        return Enumerable.Range((int)stream.Position - length, length);
    }

    private static byte[] Flipped(byte[] whole, List<int> places)
    {
        byte[] copy = [.. whole];
        places.ForEach(place => copy[place] ^= 1);
        return copy;
    }

    private async Task<byte[]> BackUpAsync(string name)
    {
        await _hub.BackUpAsync(3);
        await _hub.BackUpAsync(Last.Value);
        return File.ReadAllBytes(Path.Combine(_hub.Backup, name));
    }

    /// <summary>Replaces a file of the backup, and returns whether the check accepts that file.</summary>
    private bool Passes(string name, byte[] content)
    {
        var path = Path.Combine(_hub.Backup, name);
        File.Delete(path);
        File.WriteAllBytes(path, content);
        return !_hub.Unusable().Contains(name);
    }
}
