using Quicksilver.Model;

namespace Quicksilver.Core.Protocol;

/// <summary>Converts the requests and answers of a watch to and from the messages of <c>sdk.proto</c>.</summary>
internal static class WatchWire
{
    public static WatchRequest ToWire(this Core.WatchRequest request, KeyspaceId keyspace) => new()
    {
        Requirement = request.Requirement.ToWire(), Keyspace = keyspace.Value, Prefix = request.Prefix.ToBytes(),
        After = request.After?.ToWire(), MaxBytes = request.MaxBytes, MaxWaitMs = (long)request.MaxWait.TotalMilliseconds,
        MorePrefixes = request.MorePrefixes.ToBytes(), Name = request.Name ?? "", WithAuthors = request.WithAuthors,
        Start = request.Start.ToBytes(), PassesLoads = request.PassesLoads,
    };

    public static ReadResponse ToWire(this WatchAnswer answer, uint status) => new()
    {
        Status = status,
        Context = answer.Context.ToWire(),
        Block = answer.Changes.ToBytes(),
        Staleness = (uint)answer.Staleness,
        To = answer.To.ToWire(),
        Oldest = answer.Oldest.Value,
        Problem = answer.Problem ?? "",
        HasMorePrefixes = answer.HasMorePrefixes,
        Authors = answer.Authors.ToBytes(),
        Guards = answer.Guards.ToBytes(),
        Cursor = answer.Rest.ToBytes(),
    };

    public static WatchAnswer ToWatchAnswer(this ReadResponse answer) => new(
        (ReadStatus)(byte)answer.Status, answer.Context.ToContext(), answer.Block.ToPayload(), answer.To.ToPosition(),
        new(answer.Oldest), answer.Problem.ToProblem())
    {
        HasMorePrefixes = answer.HasMorePrefixes, Authors = answer.Authors.ToPayload(), Guards = answer.Guards.ToPayload(),
        Staleness = (Staleness)answer.Staleness, Rest = answer.Cursor.ToPayload(),
    };
}
