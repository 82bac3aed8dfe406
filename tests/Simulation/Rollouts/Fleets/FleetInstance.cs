using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Simulation.Rollouts;

internal enum ReaderKind
{
    /// <summary>The packages for settings and flags: they name their prefixes and the causes of problems.</summary>
    Settings,

    /// <summary>The .NET client and the embedded replica: they name no prefixes.</summary>
    Client,

    /// <summary>Programs that report by themselves: only a text, and nothing before the start.</summary>
    Own,

    /// <summary>It outlives the program beside it, and knows only whether that works.</summary>
    Probe,
}

internal enum Harm
{
    None,
    Rejected,
    Crashes,
    CrashesStarts,
}

/// <summary>What a bad value does to the application that reads it.</summary>
/// <param name="IsSilent">True if a process dies without a last report.</param>
/// <param name="Delay">The most milliseconds after which it shows in an instance.</param>
/// <param name="Percent">Of the instances that it harms.</param>
/// <param name="Region">The only region in which it does harm, or null.</param>
internal sealed record Fault(Harm Harm, bool IsSilent, int Delay, int Percent, string? Region);

/// <param name="RestartsAfter">The milliseconds after a crash; null if nothing restarts it.</param>
/// <param name="WarmUp">For how many milliseconds its health check fails after a start.</param>
/// <param name="HasOldProblem">True if all its instances have always rejected one key.</param>
internal sealed record FleetApplication(string Name, ReaderKind Kind, int? RestartsAfter, int WarmUp, bool HasOldProblem)
{
    public string Key { get; } = $"{Name}/mode";

    public string[] Prefixes { get; } = Kind == ReaderKind.Settings ? [$"{Name}/"] : [];

    public bool IsCurrent => Kind is ReaderKind.Settings or ReaderKind.Client;
}

/// <summary>One place in which the processes of an application run, one after another.</summary>
internal sealed class FleetInstance(FleetApplication application, FleetRegion region, Random random)
{
    private readonly int _percentile = random.Next(100), _delayPercent = random.Next(101);
    private string _name = $"{application.Name}@{random.Next()}";
    private string? _id = $"{random.NextInt64()}";
    private int _node = random.Next(3);
    private long _startsAt;
    private long _startedAt;
    private long? _badSince;
    private string[]? _unconfirmed;
    private bool _wasHarmed;
    private bool _isBlind;

    public FleetApplication Application => application;

    /// <summary>True if one of its health checks has always failed.</summary>
    public bool IsSick { get; init; }

    /// <summary>True if its starts have always failed.</summary>
    public bool IsLooping { get; init; }

    public bool IsRunning => _id is not null;

    /// <summary>The truth: when the bad value first did it harm that its kind of reader can show.</summary>
    public long? SufferedAt { get; private set; }

    /// <summary>The truth: when the bad value first made a start fail that a node had heard of.</summary>
    public long? FailedToStartAt { get; private set; }

    /// <summary>It ends cleanly, or with its machine.</summary>
    /// <param name="replacedAt">When another starts in its place.</param>
    public void End(bool isClean, long replacedAt)
    {
        if (_id is not null && isClean)
        {
            Send([], isShutdown: true);
        }

        (_id, _startsAt, _name) = (null, replacedAt, $"{application.Name}@{random.Next()}");
    }

    /// <param name="fault">Of the value that its region serves; null for a good one.</param>
    public void Step(long now, Fault? fault)
    {
        var harm = fault is not null && (_percentile < fault.Percent || fault.Harm == Harm.CrashesStarts) ? fault.Harm : Harm.None;
        if (_id is null && (now < _startsAt || !region.IsReachable || !Start(now, harm, fault)))
        {
            return;
        }

        _badSince = harm is Harm.Rejected or Harm.Crashes ? _badSince ?? now : null;
        var isHarmed = now - _badSince >= fault?.Delay * _delayPercent / 100;
        var (isProbe, isWarming) = (application.Kind == ReaderKind.Probe, now - _startedAt < application.WarmUp);

        // A probe that was failing when the bad value arrived reports the same with it as without it.
        _isBlind = isProbe && (_badSince is null ? IsSick || isWarming : _isBlind && (IsSick || isWarming || isHarmed));
        SufferedAt ??= isHarmed && !_isBlind && !(isProbe && (IsSick || isWarming)) ? now : null;
        if (isHarmed && harm == Harm.Crashes && !isProbe)
        {
            Crash(now, fault!.IsSilent, "an unhandled FormatException", isStarting: false);
        }
        else if (IsLooping)
        {
            Crash(now, isSilent: false, "an unhandled IOException", isStarting: false);
        }
        else
        {
            string?[] causes = isHarmed || IsSick || isWarming || application.HasOldProblem
                ? [isHarmed ? "mode" : null, IsSick ? "disk" : null, isWarming ? "cache" : null, application.HasOldProblem ? "beta" : null]
                : [];
            string[] named = causes is [] ? [] : [.. causes.OfType<string>()];
            (_unconfirmed, _wasHarmed) = (isHarmed && !_wasHarmed ? named : null, isHarmed);
            Send(named);
        }
    }

    /// <summary>A reader reports a new problem again soon.</summary>
    public void Confirm()
    {
        if (_unconfirmed is { } causes)
        {
            _unconfirmed = null;
            Send(causes);
        }
    }

    private bool Start(long now, Harm harm, Fault? fault)
    {
        (_id, _startedAt, _badSince) = ($"{random.NextInt64()}", now, null);
        var isHeard = application.IsCurrent && Send([], isStarting: true);
        if (IsLooping || (harm == Harm.CrashesStarts && application.Kind != ReaderKind.Probe))
        {
            FailedToStartAt ??= isHeard && !IsLooping ? now : null;
            var cause = IsLooping ? "an unhandled IOException" : "an unhandled FormatException";
            Crash(now, !application.IsCurrent || (!IsLooping && fault!.IsSilent), cause, isStarting: true);
        }

        return _id is not null;
    }

    private void Crash(long now, bool isSilent, string cause, bool isStarting)
    {
        if (!isSilent)
        {
            Send([cause], isStarting, isCrashed: true);
        }

        (_id, _startsAt) = (null, now + (IsLooping ? 10_000 : application.RestartsAfter) ?? long.MaxValue);
    }

    private bool Send(string[] causes, bool isStarting = false, bool isCrashed = false, bool isShutdown = false)
    {
        var problem = causes is [] ? "" : application.Kind == ReaderKind.Probe ? "The command failed." : string.Join(", ", causes);
        var cursor = new WatchCursor(default, default, new(default, default, new(region.Revision)));
        var report = new ReaderReport(_id!, _name, cursor, causes is [], problem, isShutdown);
        if (application.IsCurrent)
        {
            report = report with { Prefixes = application.Prefixes, Causes = causes, IsStarting = isStarting, IsCrashed = isCrashed };
        }

        // A load balancer moves it to another node now and then.
        _node += random.Next(50) == 0 ? 1 : 0;
        return region.Take(ref _node, report);
    }
}
