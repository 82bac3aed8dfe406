using Quicksilver.Cluster;

namespace Quicksilver.Cli.Blobs;

/// <summary>An upload to a storage that takes parts, and makes a blob of them at the end.</summary>
internal sealed class PartUpload : IUpload
{
    private readonly string _id;
    private readonly List<string> _sent;
    private readonly PartStream _content;

    /// <param name="from">Its parts are the first ones. For a new upload it has only the id.</param>
    /// <param name="send">As for a <see cref="PartStream"/>. Returns the name of the part.</param>
    public PartUpload(UploadMark from, int maxParts, Func<int, ArraySegment<byte>, Task<string>> send, int? fixedBytes = null)
    {
        (_id, _sent) = (from.Id, [.. from.Parts]);
        _content = new(maxParts, async (number, content) => _sent.Add(await send(number, content)), fixedBytes)
        {
            Parts = from.Parts.Count, SentBytes = from.StoredBytes, Rest = from.Rest,
        };
    }

    /// <summary>Makes the blob of the parts with these names.</summary>
    public required Func<IReadOnlyList<string>, Task> Join { get; init; }

    public Func<Task> Abort { get; init; } = static () => Task.CompletedTask;

    public Stream Content => _content;

    public long StoredBytes => _content.SentBytes;

    public UploadMark Mark() => new(_id, StoredBytes, [.. _sent], _content.Rest);

    public async Task CompleteAsync()
    {
        await _content.CompleteAsync();
        await Join(_sent);
    }

    public async Task DiscardAsync() => await Abort().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public ValueTask DisposeAsync() => _content.DisposeAsync();
}
