namespace Quicksilver.Core;

/// <summary>
/// Names the faults in the reports of one reader. A rollout takes each name that it has not seen for a new problem, and a report has room
/// for few names. Invariant: a fault that appears adds a name, and a fault that ends adds none. Calls must not overlap.
/// </summary>
internal sealed class ProblemNames(TimeProvider time)
{
    /// <summary>Stands for the faults that did not fit at first. It is a constant, so that a restarted instance has it too.</summary>
    public const string Many = "many problems";

    /// <summary>
    /// A fault of <see cref="Many"/> that ends and returns has a name of its own for this long, which is enough to stop its change. It may
    /// instead have returned with a take-back, and the next rollout then waits until the reader has only its former names.
    /// </summary>
    public static readonly TimeSpan ReturnLimit = TimeSpan.FromMinutes(10);

    /// <summary>The oldest first.</summary>
    private readonly List<Group> _groups = [];

    private string[] _reported = [];
    private HashSet<string> _firstOfMany = [];

    /// <summary>The causes that are older than the present faults without a cause.</summary>
    private HashSet<string> _older = [];

    private sealed record Group(string Name, HashSet<string> Causes, long Since);

    public StateReport Describe(StateReport reader, string cursor, ReaderFault[] faults)
    {
        var causes = faults.Select(fault => fault.Cause).OfType<string>().ToHashSet();
        var names = NamesOf(causes);
        if (reader.IsStarting)
        {
            // Faults appear one by one during a start, and the names must not depend on its timing.
            _groups.Clear();
            _reported = [];
        }

        if (reader.IsStarting || Array.TrueForAll(faults, fault => fault.Cause is not null))
        {
            _older = causes;
            return reader.With(cursor, faults, names);
        }

        // Without named causes a node compares the words of the text that have no digit, so the older faults are one word with a digit.
        _older.IntersectWith(causes);
        var report = reader.With(cursor, Array.FindAll(faults, fault => fault.Cause is null || !_older.Contains(fault.Cause)));
        var older = $" {_older.Count}-older:{string.Join(',', _older.Take(StateReport.MaxCauses)).Replace(' ', '-')}";
        var isShown = _older.Count > 0 && report.Problem!.Length < StateReport.MaxProblemLength - 1;
        return isShown ? report with { Problem = StateReport.Cut(report.Problem + older, StateReport.MaxProblemLength) } : report;
    }

    private string[] NamesOf(HashSet<string> causes)
    {
        var areMany = causes.Count > StateReport.MaxCauses;
        _groups.ForEach(group => group.Causes.IntersectWith(causes));
        _groups.RemoveAll(group => group.Causes.Count == 0 && !(areMany && group.Name == Many));
        var many = _groups.Find(group => group.Name == Many);
        foreach (var returned in _groups.FindAll(group => many is not null && group.Name != Many && HasReturnedLongAgo(group)))
        {
            Merge(returned, many!);
        }

        var added = causes.Except(_groups.SelectMany(group => group.Causes)).Order(StringComparer.Ordinal).ToList();
        if (many is null && areMany && added.Count > 0)
        {
            // Checks and options keep their names, so that a restarted instance shows a new fault of that kind too.
            var ofCode = added.FindAll(cause => cause.Split(' ')[0] is not ("key" or "setting"));
            _firstOfMany = [.. ofCode.Count <= StateReport.MaxCauses / 2 ? added.Except(ofCode) : added];
            Add(Many, _firstOfMany);
            added.RemoveAll(_firstOfMany.Contains);
        }
        else if (_groups.Count + added.Count > StateReport.MaxCauses)
        {
            Add($"more {StateReport.HashOf(string.Join('\n', added))}", added);
            added.Clear();
        }

        added.ForEach(cause => Add(cause, [cause]));
        while (_groups.Count > StateReport.MaxCauses)
        {
            // An older name takes over, so that a take-back leaves only names that the reader had before.
            var oldest = _groups.FindAll(group => group.Name != Many);
            Merge(oldest[1], oldest[0]);
        }

        return _reported = [.. _groups.Select(group => group.Name)];
    }

    private bool HasReturnedLongAgo(Group group) =>
        time.GetElapsedTime(group.Since) >= ReturnLimit && group.Causes.All(_firstOfMany.Contains);

    private void Add(string name, IEnumerable<string> causes)
    {
        // The name of a fault can outlast it, and must not hide its return.
        while (_reported.Contains(name))
        {
            name = $"again {StateReport.HashOf(name)}";
        }

        _groups.Add(new(name, [.. causes], time.GetTimestamp()));
    }

    private void Merge(Group group, Group into)
    {
        into.Causes.UnionWith(group.Causes);
        _groups.Remove(group);
    }
}
