using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Simulation.Shards;

/// <summary>A job that changes most keys at once. It sends one command in each step, so any fault can come between two.</summary>
internal sealed class SimulatedUpload(Simulator simulator, SimulatedHub hub, string[] keys, Plant plant)
{
    private Upload? _upload;
    private int _sent;

    /// <summary>True between the first part and the commit.</summary>
    public bool IsOpen => _upload is not null;

    /// <summary>Returns what has happened.</summary>
    public string Step()
    {
        switch (simulator.Random.Next(20))
        {
            case 0 when IsOpen:
                _upload = null;
                return "job killed";
            case 1:
                hub.Sweep();
                return "sweep";
            case 2 when _upload is not null:
                hub.Send(_upload, simulator.Random.Next(_sent), plant == Plant.WritesBatches);
                return "repeated part";
        }

        if (_upload is null)
        {
            Mutation[] changes = [.. keys.Where((_, i) => i < 2 || simulator.Chance(0.7)).Select(Change)];
            (_upload, _sent) = (new(HubStore.Flags, changes, simulator.Random), 0);
        }

        if (_sent < _upload.Parts.Length)
        {
            hub.Send(_upload, _sent++, plant == Plant.WritesBatches);
            return "part";
        }

        var isCommitted = hub.Commit(_upload);
        _upload = null;
        return isCommitted ? "bulk commit" : "bulk commit without its parts";
    }

    private Mutation Change(string key) =>
        simulator.Chance(0.1) ? Mutation.Delete(key) : Mutation.Put(key, hub.NewValue(key, simulator.Chance(0.1) ? 64 : 65));
}
