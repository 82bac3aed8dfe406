using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>Serves one immutable map of settings, and swaps it for that of the next valid revision.</summary>
internal sealed class SettingsProvider : ConfigurationProvider, IKeyspaceSettings, IDisposable
{
    /// <summary>Beyond this number, a new rejection replaces another one.</summary>
    private const int MaxRejections = 1_000;

    /// <summary>A larger change is not tried setting by setting to find the invalid one.</summary>
    private const int MaxTriedChanges = 50;

    /// <summary>A validator that has refused is asked again this often: it may read other sources or files, which change without notice.</summary>
    private static readonly TimeSpan s_recheckPeriod = TimeSpan.FromSeconds(1);

    private readonly SourcePlan _plan;
    private readonly ITimer _recheck;
    private readonly SectionCheck[] _checks;
    private readonly UnusedChanges _unused = new();
    private readonly object _setting = new();
    private readonly ConcurrentDictionary<string, (SettingsMap Values, ReaderFault Fault)> _rejected =
        new(StringComparer.OrdinalIgnoreCase);

    private volatile SettingsMap _map;
    private volatile Trial? _trial;
    private int _isStarted;

    // Of the follower's calls: the newest state and its settings, also if they were rejected.
    private (RowSnapshot Rows, SettingsMap Map) _newest;

    // Of the follower's calls: what was logged, so that it is not logged with every revision.
    private string? _rejection;
    private string? _reloadFailure;

    // The options that were invalid when the host started, until they are corrected. Null before that start.
    private ReaderFault[]? _invalid;

    // Of the follower's calls: for each refusal of the newest state, whether its validator accepts that state now.
    private readonly List<Func<bool>> _refusals = [];

    public SettingsProvider(SourcePlan plan, SectionCheck[] checks, EarlierSources earlier)
    {
        (_plan, _checks, Earlier) = (plan, checks, earlier);

        // The overrides count even if no state arrives.
        _newest = (RowSnapshot.Empty, _map = SettingsMap.Of(plan));
        Follower = new(plan, Apply);
        _recheck = plan.Time.CreateTimer(_ => Follower.ApplyAgainIf(HasRefusalEnded), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public SourcePlan Plan => _plan;

    public KeyspaceSource Follower { get; }

    public EarlierSources Earlier { get; }

    public SettingsMap Map => _map;

    private Trial? OwnTrial => _trial is { } trial && trial.Thread == Environment.CurrentManagedThreadId ? trial : null;

    private SettingsMap Visible => OwnTrial?.Map ?? _map;

    /// <summary>Only the first call loads: afterwards the settings are always current.</summary>
    public override void Load()
    {
        Earlier.OnChanged();
        if (Interlocked.Exchange(ref _isStarted, 1) == 0)
        {
            Follower.Start();
        }
    }

    public Applied Apply(KeyspaceState state)
    {
        _refusals.Clear();
        var next = _newest.Map.With(_plan, state.Rows.ChangesSince(_newest.Rows));
        _newest = (state.Rows, next);
        List<ReaderFault> faults = [.. next.Faults, .. Earlier.FindLeftOut(next)];
        faults.AddRange(_checks.Select(check => Check(check, next)).OfType<ReaderFault>());
        var (before, isChanged) = (_map, !next.HasSameValues(_map));
        faults.AddRange(faults.Count == 0 && isChanged ? [.. _plan.Validators.All.Select(options => Validate(options, next)).OfType<ReaderFault>()] : []);
        if (faults is [var first, ..])
        {
            if (_rejection != first.Text)
            {
                _plan.Logger.Rejected(state.Revision, _plan.Keyspace, _rejection = first.Text);
            }

            faults[0] = first with
            {
                Text = $"Revision {state.Revision} is not applied. {first.Text}", Reason = ReaderReasons.RejectedRevision,
            };
            return new(null, faults[0].Text) { Faults = faults.Concat(FaultsInUse()) };
        }

        foreach (var cause in next.IgnoredSince(before))
        {
            _plan.Logger.KeyIgnored(_plan.Keyspace, cause);
        }

        _rejection = null;
        _unused.OnApplying(state, rows => next.Track(_plan, rows, before));
        lock (_setting)
        {
            _map = next;
            foreach (var (section, (values, fault)) in _rejected)
            {
                // The next comparison starts from this map, so it costs only the next change.
                _rejected[section] = (next, fault);
                _ = next.ChangesSince(values, section).Count > 0 && _rejected.TryRemove(section, out _);
            }
        }

        if (isChanged)
        {
            Reload(state.Revision, next, before);
        }

        if (_invalid is not [] && _plan.Validators.All.Count > 0)
        {
            ReaderFault[] invalid = [.. _plan.Validators.All.Select(ValidateInUse).OfType<ReaderFault>()];
            Array.ForEach([.. invalid.Except(_invalid ?? [])], fault => _plan.Logger.ReloadFailed(_plan.Keyspace, state.Revision, fault.Text));
            _invalid = invalid;
        }

        // A state that the application failed on must not be the one that it starts with later.
        var problem = _reloadFailure ?? _invalid?.FirstOrDefault()?.Text;
        return new(state.Rows, problem ?? next.Conflicts.FirstOrDefault()?.Text)
        {
            IsCached = problem is null && _rejected.IsEmpty, Faults = FaultsInUse(), Unused = _unused.List(),
        };
    }

    private void RecheckLater(Func<bool> isAccepted)
    {
        _refusals.Add(isAccepted);
        _recheck.Change(s_recheckPeriod, Timeout.InfiniteTimeSpan);
    }

    private bool HasRefusalEnded()
    {
        var hasEnded = _refusals.Exists(isAccepted => isAccepted());
        if (_refusals.Count > 0)
        {
            _recheck.Change(s_recheckPeriod, Timeout.InfiniteTimeSpan);
        }

        return hasEnded;
    }

    /// <summary>The first state is loaded before the validators exist. Null unless they refuse one of its keys.</summary>
    private ReaderFault? ValidateInUse(OptionsValidators.Validated options)
    {
        var trial = new Trial(Environment.CurrentManagedThreadId, _map);
        if (FailureIn(trial, options) is not { } failure)
        {
            return null;
        }

        // Another source may be the cause.
        var read = _map.ChangesSince(SettingsMap.Empty).FindAll(setting => trial.Read.Contains(setting.Path));
        var named = read.FindAll(setting => setting.IsQuotedBy(failure) || failure.Message.Contains($"'{setting.Path.Split(':')[^1]}'", StringComparison.OrdinalIgnoreCase));
        var suspects = named.Count > 0 || !IsValidWith(SettingsMap.Empty, options) ? named : read;
        if (suspects.Count == 0)
        {
            return null;
        }

        RecheckLater(options.IsValid);
        return new(
            $"options {options.TypeName}",
            $"The application started with {SettingChange.Blame(suspects, _ => true)}, which its validation of {options.TypeName} refuses. Correct it.");
    }

    private bool IsValidWith(SettingsMap map, OptionsValidators.Validated options) =>
        FailureIn(new(Environment.CurrentManagedThreadId, map), options) is null;

    private Exception? FailureIn(Trial trial, OptionsValidators.Validated options)
    {
        _trial = trial;
        var failure = options.Failure();
        _trial = null;
        return failure;
    }

    /// <summary>Null if the options are valid with the new settings and all other sources, or are invalid without the change too.</summary>
    private ReaderFault? Validate(OptionsValidators.Validated options, SettingsMap next)
    {
        if (IsValidWith(next, options) || !options.IsValid())
        {
            return null;
        }

        RecheckLater(() => IsValidWith(next, options));
        var blamed = Blame(next.ChangesSince(_map), map => IsValidWith(map, options));
        return new($"options {options.TypeName}", $"The application's validation of {options.TypeName} refuses {blamed}.");
    }

    private ReaderFault? Check(SectionCheck check, SettingsMap next) => Candidate.Check(next, check, () => Blame(
        next.ChangesSince(_map, check.Section), map => Candidate.Check(map, check, () => "") is null));

    /// <summary>Names the changes that are invalid by themselves.</summary>
    private string Blame(List<SettingChange> changes, Func<SettingsMap, bool> isValid) => changes.Count == 0
        ? "the absence of its settings"
        : SettingChange.Blame(changes, one => changes.Count <= MaxTriedChanges && !isValid(_map.With(one.Path, one.Value)));

    /// <summary>Includes later rejections. A callback that throws has no cause: it does not get to a second bad value.</summary>
    private IEnumerable<ReaderFault> FaultsInUse() =>
        _rejected.Select(pair => pair.Value.Fault).Concat(_invalid ?? []).Concat(_map.Conflicts)
            .Concat(_reloadFailure is { } failure ? [new(null, failure)] : []);

    public bool Has(string section) => _rejected.ContainsKey(section) || _map.Has(section);

    /// <summary>Reports the application as unhealthy until a value of the section changes.</summary>
    public void Reject(string section, string reason)
    {
        lock (_setting)
        {
            if (_rejected.ContainsKey(section))
            {
                return;
            }

            if (_rejected.Count >= MaxRejections)
            {
                _rejected.TryRemove(_rejected.Keys.First(), out _);
            }

            _rejected[section] = (_map, new($"setting {section}", $"The application rejects '{section}': {reason}"));
        }

        Follower.Reporter.Wake();
    }

    private void Reload(long revision, SettingsMap map, SettingsMap before)
    {
        try
        {
            _reloadFailure = null;
            _unused.Reload(Notify, _plan.Monitors.RepeatIdleBindings);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            var blamed = SettingChange.Blame(map.ChangesSince(before), change => change.IsQuotedBy(e));
            _reloadFailure = $"A change callback threw {e.GetBaseException().GetType().Name} after {blamed}. "
                + "Correct it, and use Validate to reject such values.";
            _plan.Logger.ReloadFailed(_plan.Keyspace, revision, _reloadFailure);
        }
    }

    private void Notify()
    {
        try
        {
            OnReload();
        }
        catch (AggregateException e) when (e.Flatten().InnerExceptions.All(cause => cause is OptionsValidationException)
            && _plan.Validators.All is [_, ..] validated && validated.All(options => options.IsValid()))
        {
            // Monitors refresh one after the other, so a validator has read other options that were not refreshed yet. Now they are.
            OnReload();
        }
    }

    public override bool TryGet(string key, out string? value)
    {
        if (OwnTrial is { } trial)
        {
            trial.Read.Add(key);
            return trial.Map.TryGet(key, out value, out _) || Hides(trial.Map, key);
        }

        // The map is taken first, so that a read of a new value always finds its change.
        var map = _map;
        _unused.OnRead(key);
        return map.TryGet(key, out value, out _) || Hides(map, key);
    }

    /// <summary>.NET merges arrays by index, so an item that was removed from the keyspace would come back from appsettings.json.</summary>
    private bool Hides(SettingsMap map, string key) => map.IsInArray(key) && Earlier.Have(key);

    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        var map = Visible;
        if (OwnTrial is null)
        {
            _unused.OnListed(parentPath);
        }

        return map.GetChildKeys(earlierKeys, parentPath);
    }

    /// <summary>In this process only, and until the next change.</summary>
    public override void Set(string key, string? value)
    {
        Earlier.OnChanged();
        lock (_setting)
        {
            _map = _map.With(key, value);
        }
    }

    public override string ToString() => $"Quicksilver keyspace '{_plan.Keyspace}'";

    public void Dispose()
    {
        Follower.Dispose();
        _recheck.Dispose();
        Earlier.Dispose();
    }

    /// <summary>Settings that only one thread sees, while it runs the application's validators.</summary>
    private sealed record Trial(int Thread, SettingsMap Map)
    {
        public HashSet<string> Read { get; } = new(StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>Settings on trial. The binder's message quotes the value, so the key that it failed on is found as the last one that it read.</summary>
    private sealed class Candidate(SettingsMap map) : ConfigurationProvider
    {
        private Row? _lastRead;

        public static ReaderFault? Check(SettingsMap map, SectionCheck check, Func<string> blame)
        {
            var cause = $"section {check.Section} as {check.TypeName}";
            var candidate = new Candidate(map);
            using var root = new ConfigurationRoot([candidate]);
            object? bound = null;
            try
            {
                if ((bound = check.Bind(root)) is null || check.IsValid(bound))
                {
                    return null;
                }
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                if (bound is null)
                {
                    return new(
                        $"{cause} at {candidate._lastRead?.Key}",
                        $"Section '{check.Section}' cannot be bound to {check.TypeName}: {e.GetBaseException().GetType().Name} at {candidate._lastRead?.ToString() ?? "its start"}.");
                }
            }

            return new(cause, $"Section '{check.Section}' fails the check of {check.TypeName} because of {blame()}.");
        }

        public override bool TryGet(string key, out string? value)
        {
            var isFound = map.TryGet(key, out value, out var row);
            _lastRead = row ?? _lastRead;
            return isFound;
        }

        public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath) => map.GetChildKeys(earlierKeys, parentPath);
    }
}
