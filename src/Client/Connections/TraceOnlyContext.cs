using Orleans.Serialization.Cloning;
using Orleans.Serialization.Codecs;
using Quicksilver.Core;

namespace Quicksilver.Client;

/// <summary>
/// Leaves all but the trace out of the request context that a grain call carries. An application that uses Orleans itself keeps its own data there, which a node
/// cannot deserialize and must not see.
/// </summary>
/// <remarks>
/// Orleans copies the context into each message with the copier of dictionaries, which this one replaces in our own Orleans clients. No message of ours has a
/// dictionary of objects. A call filter would cost every call, and continue it in the synchronization context of the caller.
/// </remarks>
internal sealed class TraceOnlyContext<TKey, TValue>(IDeepCopier<TKey> keys, IDeepCopier<TValue> values) : IDeepCopier<Dictionary<TKey, TValue>>
    where TKey : notnull
{
    private readonly DictionaryCopier<TKey, TValue> _others = new(keys, values);

    public Dictionary<TKey, TValue> DeepCopy(Dictionary<TKey, TValue>? input, CopyContext context) => input is Dictionary<string, object> requestContext
        ? (Dictionary<TKey, TValue>)(object)requestContext.Where(CarriedTrace.IsTrace).ToDictionary()
        : _others.DeepCopy(input!, context)!;
}
