using Quicksilver.Core;

namespace Quicksilver.Replica;

/// <summary>
/// The kinds of exceptions that one application has thrown in the last hour. Each kind is counted like an operation whose requests are
/// the reports of the application, and which fails in the reports that name it. It is not thread-safe.
/// </summary>
internal sealed class ExceptionHistory
{
    /// <summary>Beyond this number, the kind that was thrown longest ago is forgotten. It was too rare to excuse anything.</summary>
    private const int MaxKinds = 100;

    /// <summary>A kind is forgotten when it has not been thrown for this long.</summary>
    private const double KeptSeconds = 3_660;

    private readonly Dictionary<string, (OperationHistory History, double ThrownAt)> _kinds = [];
    private readonly OperationHistory _reports = new();

    public IEnumerable<OperationHistory> All => _kinds.Values.Select(one => one.History).Append(_reports);

    public void Add(string[] thrown, double now, CountedTime time)
    {
        var names = thrown.Take(ExceptionListener.MaxKinds).Select(kind => ReportCheck.Clean(kind, ReaderReport.MaxNameLength))
            .Where(name => name.Length > 0).ToList();
        foreach (var name in names)
        {
            if (!_kinds.TryGetValue(name, out var kind) && _kinds.Count >= MaxKinds)
            {
                _kinds.Remove(_kinds.MinBy(one => one.Value.ThrownAt).Key);
            }

            _kinds[name] = (kind.History ?? OperationHistory.WithSuccessesOf(_reports), now);
        }

        _reports.Add(now, new(1, 0), time);
        foreach (var (name, kind) in _kinds)
        {
            kind.History.Add(now, new(1, names.Contains(name) ? 1 : 0), time);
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
