using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Decides whether a node's data or its <see cref="HubFile"/> is newer, since <c>join</c> also writes that file. One caller at a time.
/// Invariant: the file is replaced only by what the hub has confirmed after the file was read.
/// </summary>
internal sealed class HubFollower(HubFile file, TimeProvider time)
{
    private long? _readAt;
    private KnownHub? _knownThen;

    /// <param name="announced">The row of a replica; null if it has none.</param>
    /// <param name="age">Since the replica was last in sync with a hub; null if it lags.</param>
    public void Step(KnownHub? announced, TimeSpan? age)
    {
        if (file.Reload() || _readAt is null)
        {
            (_readAt, _knownThen) = (time.GetTimestamp(), announced);
        }
        else if (announced is not null && HubFile.IsValid(announced) && age < time.GetElapsedTime(_readAt.Value) && !IsLeft(announced))
        {
            file.Save(announced);
            _knownThen = null;
        }
    }

    /// <summary>
    /// The hub from before a restore may still run, and keep the replica in sync after <c>join</c> has named another one.
    /// </summary>
    private bool IsLeft(KnownHub announced) =>
        _knownThen is not null && _knownThen.Members.SequenceEqual(announced.Members)
        && !announced.Members.IntersectBy(file.Current.Members.Select(member => member.Raft), member => member.Raft).Any();
}
