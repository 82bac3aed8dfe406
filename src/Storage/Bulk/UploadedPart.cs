using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>The row of one part of an upload. Its spans live until it is disposed.</summary>
internal ref struct UploadedPart
{
    private PinnedRow _row;

    public UploadedPart(PinnedRow row)
    {
        _row = row;
        if (row.Found)
        {
            Revision = row.Row.Revision;
            Command = row.Row.Value;
            Verdict = row.Row.Metadata;
        }
    }

    public UploadedPart(PendingRows.StagedRow staged)
    {
        Revision = staged.Exists ? staged.Revision : Revision.None;
        Command = staged.Value.Span;
        Verdict = staged.Metadata.Span;
    }

    public readonly bool Found => Revision != Revision.None;

    public Revision Revision { get; }

    /// <summary>The command that uploaded the part, without its operation ID.</summary>
    public ReadOnlySpan<byte> Command { get; }

    /// <summary>What the guards have said of its values.</summary>
    public ReadOnlySpan<byte> Verdict { get; }

    public void Dispose() => _row.Dispose();
}
