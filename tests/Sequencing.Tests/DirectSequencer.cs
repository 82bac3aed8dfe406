using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>Applies at once, on the thread of the caller.</summary>
internal sealed class DirectSequencer(HubStore hub) : ISequencer
{
    public Leadership Leadership { get; set; } = new(true, new(1), NodeId.Parse("hub-0"));

    /// <summary>The outcome of all commits, of which nothing is applied; null where they are.</summary>
    public CommitOutcome? Refusal { get; set; }

    /// <summary>What comes before the next commit.</summary>
    public Action? Before { get; set; }

    /// <summary>What comes right after each commit.</summary>
    public Action? After { get; set; }

    public ValueTask<CommitOutcome[]> CommitAsync(IReadOnlyList<ReadOnlyMemory<byte>> commands, CancellationToken cancellation)
    {
        if (Refusal is { } refusal)
        {
            return new(refusal.Repeat(commands.Count));
        }

        Before?.Invoke();
        var outcomes = hub.Apply(commands);
        After?.Invoke();
        return new(outcomes);
    }

    public ValueTask<Revision?> ReadBarrierAsync(CancellationToken cancellation) => new(hub.Store.Progress.Position.Revision);

    /// <summary>The log time that the test moves.</summary>
    public sealed class Clock(HubStore hub) : ILogClock
    {
        public LogTime Now => hub.Now;

        public TimeSpan? Age => TimeSpan.Zero;
    }
}
