using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>The data directory of a hub node, for <see cref="MemberDriver"/>. The store stays its owner's to close.</summary>
internal interface IMemberHome
{
    /// <inheritdoc cref="MemberFacts.HasOthers"/>
    bool HasOthers { get; }

    /// <summary>False if the node must end instead of waiting for its repair and archiving its data.</summary>
    bool CanArchive { get; }

    /// <summary>Throws <see cref="StorageException"/>.</summary>
    Task<NodeStore> OpenAsync(CancellationToken cancellation);

    /// <summary>Closes the store and moves all data away, so that the next <see cref="OpenAsync"/> finds none.</summary>
    /// <param name="why">For people.</param>
    void Archive(string why);
}

/// <summary>A store that the caller of <see cref="HubEngine"/> has opened.</summary>
internal sealed class GivenStore(NodeStore store, bool hasOthers) : IMemberHome
{
    public bool HasOthers => hasOthers;

    public bool CanArchive => false;

    public Task<NodeStore> OpenAsync(CancellationToken cancellation) => Task.FromResult(store);

    public void Archive(string why) => throw new NotSupportedException();
}
