using Quicksilver.Contracts;
using Quicksilver.Grains;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>
/// The kinds of exceptions that one application has thrown in the last hour. Each kind is counted like an operation whose requests are
/// the reports of the application, and which fails in the reports that name it. It is not thread-safe.
/// </summary>
internal sealed class ExceptionHistory
{
    /// <summary>Beyond this number, the kind that was thrown longest ago is forgotten. It was too rare to excuse anything.</summary>
    private const int MaxKinds = 100;

    private const int MaxBuilds = 8;

    /// <summary>A kind is forgotten when it has not been thrown for this long.</summary>
    private const double KeptSeconds = 3_660;

    private readonly Dictionary<string, (OperationHistory History, double ThrownAt)> _kinds = [];
    private readonly OperationHistory _reports = new();

    /// <summary>The newest last, each with the change during which it has replaced another build, or 0.</summary>
    private readonly List<(string Name, long DeployedWith)> _builds = [];

    public IEnumerable<OperationHistory> All => _kinds.Values.Select(one => one.History).Append(_reports);

    public void Add(ThrownExceptions thrown, double now, CountedTime time)
    {
        var build = ReportCheck.Clean(thrown.Build, ReaderReport.MaxIdLength);
        if (!_builds.Exists(one => one.Name == build))
        {
            _builds.Add((build, _builds.Count == 0 ? 0 : time.Change));
            _builds.RemoveRange(0, Math.Max(0, _builds.Count - MaxBuilds));
        }

        var names = (thrown.Kinds ?? []).Take(ExceptionFigures.MaxKinds).Select(kind => ReportCheck.Clean(kind, ReaderReport.MaxNameLength))
            .Where(name => name.Length > 0).ToList();
        foreach (var name in names)
        {
            if (!_kinds.TryGetValue(name, out var kind) && _kinds.Count >= MaxKinds)
            {
                _kinds.Remove(_kinds.MinBy(one => one.Value.ThrownAt).Key);
            }

            _kinds[name] = (kind.History ?? OperationHistory.WithSuccessesOf(_reports), now);
        }

        // Code that was deployed during a bake has kinds of its own. They are usual for the next change, but say nothing about this one.
        var isEvidence = !time.HasChange || !_builds.Contains((build, time.Change));
        _reports.Add(now, new(1, 0), time, isEvidence);
        foreach (var (name, kind) in _kinds)
        {
            kind.History.Add(now, new(1, names.Contains(name) ? 1 : 0), time, isEvidence);
        }
    }

    /// <summary>Forgets what is older than an hour. Returns false if there has been no report since.</summary>
    public bool Trim(double now)
    {
        foreach (var (name, kind) in _kinds)
        {
            if (!kind.History.Trim(OperationHistory.MinuteOf(now)) || now - kind.ThrownAt > KeptSeconds)
            {
                _kinds.Remove(name);
            }
        }

        return _reports.Trim(OperationHistory.MinuteOf(now));
    }

    /// <inheritdoc cref="ApplicationOperations.Exceptions"/>
    public OperationTotals[] Describe(double now, CountedTime time) =>
        [_reports.Sum("", now, time), .. _kinds.Select(one => one.Value.History.Sum(one.Key, now, time))];
}
