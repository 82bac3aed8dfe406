using System.IO.Hashing;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>Adds up the parts of an upload, in their order, to the manifest of its record.</summary>
internal sealed class UploadSummary(ValueId upload)
{
    private readonly List<ListedPart> _parts = [];
    private int _puts;
    private int _deletes;
    private int _bytes;
    private long _contentBytes;
    private long _earliest = long.MaxValue;
    private Key _last;

    public ValueId Upload => upload;

    public int Conditions { get; private set; }

    /// <summary>False if the keys of the part do not follow those before it, or the upload exceeds a limit.</summary>
    public bool TryAdd(in CommandView part, Revision revision, LogTime uploadedAt)
    {
        scoped MutationView mutation = default;
        Key? first = null;
        var reader = new ByteReader(part.MutationBytes);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            mutation = MutationFormat.Read(ref reader);
            first ??= Key.From(mutation.Key);
            (_puts, _deletes) = mutation.IsPut ? (_puts + 1, _deletes) : (_puts, _deletes + 1);
            _contentBytes += mutation.Key.Length + mutation.Metadata.Length + mutation.ValueBytes;
        }

        var follows = first!.Value.CompareTo(_last) > 0;
        _parts.Add(new(revision, XxHash3.HashToUInt64(part.Bytes), first.Value));
        _earliest = Math.Min(_earliest, uploadedAt.Value);
        (_last, _bytes, Conditions) = (Key.From(mutation.Key), _bytes + part.Bytes.Length, Conditions + part.ConditionCount);
        return follows && Math.Max(_puts + _deletes, Conditions) <= Limits.MaxBulkMutations
            && _contentBytes <= Limits.MaxBulkBytes && _bytes <= Limits.MaxUploadBytes;
    }

    public BulkManifest ToManifest(LogTime now) => new(upload, _puts, _deletes, _bytes, _last, _parts)
    {
        Age = TimeSpan.FromMilliseconds(Math.Clamp(now.Value - _earliest, 0, int.MaxValue)),
    };
}
