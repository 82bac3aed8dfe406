using Orleans.Metadata;
using Orleans.Runtime;

namespace Quicksilver.Client;

/// <summary>Reads <see cref="LinkSession.GrainTypes"/> from the manifests that Orleans has of silos. Safe for concurrent use.</summary>
internal sealed class GrainManifests(IClusterManifestProvider provider)
{
    private volatile Known? _known;

    private sealed record Known(ClusterManifest Manifest, Dictionary<string, bool> Types);

    public IReadOnlyDictionary<string, bool> Read()
    {
        var manifest = provider.Current;
        if (_known is not { } known || known.Manifest != manifest)
        {
            // A client is in the manifest too, and has no grains.
            var silos = manifest.Silos.Values.Where(silo => silo.Grains.Count > 0).ToList();
            var counts = silos.SelectMany(silo => silo.Grains.Keys).CountBy(type => type.ToString()!);
            _known = known = new(manifest, counts.ToDictionary(type => type.Key, type => type.Value == silos.Count));
        }

        return known.Types;
    }
}
