using Orleans.GrainDirectory;
using Orleans.Runtime;

namespace Quicksilver.Hosting;

/// <summary>
/// A grain directory that stores nothing. Where a grain of a node lives follows from its key, so there is nothing to look up; with Orleans' own directory, the
/// first call to a healthy silo hangs if the silo that holds its entry does not answer.
/// </summary>
internal sealed class EmptyGrainDirectory : IGrainDirectory
{
    public Task<GrainAddress?> Register(GrainAddress address) => Task.FromResult<GrainAddress?>(address);

    public Task<GrainAddress?> Register(GrainAddress address, GrainAddress? previousAddress) => Register(address);

    public Task<GrainAddress?> Lookup(GrainId grainId) => Task.FromResult<GrainAddress?>(null);

    public Task Unregister(GrainAddress address) => Task.CompletedTask;

    public Task UnregisterSilos(List<SiloAddress> siloAddresses) => Task.CompletedTask;
}
