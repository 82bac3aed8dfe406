using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// What the rows of one system keyspace say together. A function of these rows alone, so that every node that has the same state judges alike. Immutable.
/// </summary>
internal interface IRowPolicy<T> where T : class, IRowPolicy<T>
{
    /// <summary>Ordinary data: written by transactions, replicated, watched and exported like any other.</summary>
    static abstract KeyspaceName Keyspace { get; }

    /// <summary>What no rows say.</summary>
    static abstract T Empty { get; }

    /// <summary>The same after a put. A row that cannot be read says nothing.</summary>
    T WithPut(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    T WithDelete(ReadOnlySpan<byte> key);

    T WithDeletedPrefix(ReadOnlySpan<byte> prefix);

    /// <summary>The same after the mutations of a record.</summary>
    static T WithMutations(T policy, ReadOnlySpan<byte> mutations)
    {
        var reader = new ByteReader(mutations);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            policy = mutation.Kind switch
            {
                MutationKind.Put or MutationKind.PutExpiring => policy.WithPut(mutation.Key, mutation.Value),
                MutationKind.Delete => policy.WithDelete(mutation.Key),
                MutationKind.DeletePrefix => policy.WithDeletedPrefix(mutation.Key),
                _ => policy,
            };
        }

        return policy;
    }
}
