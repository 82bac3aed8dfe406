using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Testing;

/// <summary>The commands of a bulk transaction of <see cref="HubStore.Flags"/>, whose parts a test chooses.</summary>
internal sealed record BulkUpload(HubStore Hub, params Mutation[][] Parts)
{
    public ValueId Secret { get; init; } = ValueId.New();

    public CommandOptions Options { get; init; }

    /// <summary>Null for a caller with all rights.</summary>
    public string? Principal { get; init; }

    /// <summary>They go into the last part.</summary>
    public Condition[] Conditions { get; init; } = [];

    public BulkCommit Totals =>
        new(Secret, Parts.Length, Parts.Sum(part => part.Count(one => one.Kind != MutationKind.Delete)),
            Parts.Sum(part => part.Count(one => one.Kind == MutationKind.Delete)));

    public ReadOnlyMemory<byte> Part(int index)
    {
        var writer = new ByteWriter();
        new BulkPart(BulkCommit.UploadOf(Secret), index).Write(
            writer, HubStore.Flags, Hub.Commands.NextId(), index == Parts.Length - 1 ? Conditions : [], Parts[index], Options);
        return Wrap(writer);
    }

    public ReadOnlyMemory<byte> Commit(BulkCommit? totals = null, params Condition[] conditions)
    {
        var writer = new ByteWriter();
        (totals ?? Totals).Write(writer, HubStore.Flags, Hub.Commands.NextId(), conditions, Parts[0][0].Key, Parts[^1][^1].Key, Options);
        return Wrap(writer);
    }

    /// <summary>Uploads all parts, the last one first.</summary>
    public BulkUpload Send()
    {
        for (var i = Parts.Length - 1; i >= 0; i--)
        {
            Assert.True(Hub.ApplyOne(Part(i)).IsSuccess);
        }

        return this;
    }

    public CommitOutcome Run() => Hub.ApplyOne(Send().Commit());

    private ReadOnlyMemory<byte> Wrap(ByteWriter command) => Principal is null ? command.ToArray() : Commands.As(Principal, command.ToArray());
}
