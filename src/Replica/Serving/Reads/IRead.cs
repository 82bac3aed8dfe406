using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>One read of an application. <see cref="ReadHandler"/> validates it, and then answers it by one of the other three steps.</summary>
internal interface IRead<TAnswer>
    where TAnswer : class
{
    /// <summary>How new the data must be, and who asks.</summary>
    ReadRequirement Requirement { get; }

    /// <summary>The values that a sharded node may have to fetch for the read; null if the read needs none.</summary>
    ValueNeed? Values => null;

    /// <summary>Returns what is wrong with the request, or null.</summary>
    string? Validate() => null;

    /// <summary>Checks the caller's rights, and answers from a View of this node.</summary>
    /// <param name="stubs">Null unless the View has stubs in place of values.</param>
    TAnswer Read(View view, StubRead? stubs);

    /// <summary>Asks the hub, because this node's data is not new enough.</summary>
    ValueTask<TAnswer> ForwardAsync(IGrainFactory hub, CancellationToken stop);

    /// <summary>Builds an answer without data.</summary>
    TAnswer Refuse(ReadStatus status, AnswerContext context, string? problem);
}

/// <summary>A read whose steps are in a handler of their own, such as that of history.</summary>
internal sealed class DelegatedRead<TAnswer>(
    ReadRequirement requirement, Func<View, StubRead?, TAnswer> read, Func<IGrainFactory, CancellationToken, ValueTask<TAnswer>> forward,
    Func<ReadStatus, AnswerContext, string?, TAnswer> refuse) : IRead<TAnswer>
    where TAnswer : class
{
    public ReadRequirement Requirement => requirement;

    public ValueNeed? Values { get; init; }

    public TAnswer Read(View view, StubRead? stubs) => read(view, stubs);

    public ValueTask<TAnswer> ForwardAsync(IGrainFactory hub, CancellationToken stop) => forward(hub, stop);

    public TAnswer Refuse(ReadStatus status, AnswerContext context, string? problem) => refuse(status, context, problem);
}
