namespace Quicksilver.Sequencing;

/// <summary>
/// This member has no data and at least one other member has: it has lost its disk, and with it what it voted and acknowledged. It
/// must not take part under its old name.
/// </summary>
internal sealed class FormationRefusedException(string message) : Exception(message)
{
    /// <summary>True where its hub says that it counts on this member: it can take part again after a repair.</summary>
    public bool NeedsRepair { get; init; }
}
