namespace Quicksilver.Cluster;

/// <summary>Hears how far a backup, its check or a restore is.</summary>
/// <param name="OnStep">Gets what is being done, the part of it that is done or null, and its bytes so far.</param>
internal sealed record BackupProgress(Action<string, double?, long> OnStep)
{
    /// <inheritdoc cref="StateCopy.OnWait"/>
    public Action<string>? OnWait { get; init; }

    /// <summary>For a step that goes through a file from its start to its end.</summary>
    public Action<long> Of(string step, long bytes) => done => OnStep(step, done / (double)Math.Max(1, bytes), done);
}
