using System.Reflection;
using System.Security.Cryptography;
using System.Text;

namespace Quicksilver.Core;

/// <summary>A report, whichever transport carries it. Invariant: as JSON, it fits into 8 KiB.</summary>
/// <remarks>That leaves out its operations, exceptions and unused keys, which are sent only to a node that asks for them.</remarks>
internal sealed record StateReport(string Id, string Name, string Application, string[] Prefixes)
{
    public const int MaxNameLength = 100;
    public const int MaxProblemLength = 300;
    public const int MaxPrefixes = 16;
    public const int MaxCauses = 32;
    public const int MaxCauseLength = 64;
    public const int MaxUnused = 8;
    public const int MaxUnusedKeyLength = 200;

    /// <summary>Of all prefixes together.</summary>
    public const int MaxPrefixesLength = 400;

    private const int HashLength = 12;

    public string Cursor { get; init; } = "";

    /// <summary>Null if the reader is healthy.</summary>
    public string? Problem { get; init; }

    /// <summary>Those of its first fault. A rejected revision is listed first, and health checks last.</summary>
    public ReaderReasons Reasons { get; init; }

    public string[] Causes { get; init; } = [];

    public bool IsStarting { get; init; }

    public bool IsCrashed { get; init; }

    public bool IsShutdown { get; init; }

    public RequestFigures Requests { get; init; }

    /// <summary>The requests that no earlier report has carried.</summary>
    public OperationFigures[] Operations { get; init; } = [];

    /// <summary>Null while the reader does not count.</summary>
    public string[]? Exceptions { get; init; }

    /// <summary>The newest change first, and then by key, so that all instances list the same keys.</summary>
    public UnusedChange[] Unused { get; init; } = [];

    /// <summary>What all reports of a new reader have in common.</summary>
    /// <param name="instance">Null for the default.</param>
    public static StateReport Of(string? instance, string[] prefixes)
    {
        var program = Assembly.GetEntryAssembly()?.GetName().Name ?? "";
        var application = instance?.Split('@') is [{ Length: > 0 } given, _, ..] ? given : program;
        return new(
            NewId(), Cut(instance ?? $"{program}@{Environment.MachineName}", MaxNameLength),
            Cut(application, MaxNameLength), BoundPrefixes(prefixes));
    }

    public static string NewId() => RandomNumberGenerator.GetHexString(32, lowercase: true);

    /// <param name="names">From <see cref="ProblemNames"/>; null for the causes themselves.</param>
    public StateReport With(string cursor, ReaderFault[] faults, string[]? names = null) => this with
    {
        Cursor = cursor,
        Problem = faults.Length == 0 ? null : TextOf(faults),
        Reasons = faults.Length == 0 ? ReaderReasons.None : faults[0].Reason,
        Causes = faults.Any(fault => fault.Cause is null) ? [] : BoundCauses(names ?? [.. faults.Select(fault => fault.Cause!)]),
    };

    /// <summary>
    /// Without named causes a node knows a new fault only by the words of the text that have no digit. So a hash in letters stands for
    /// the faults that are cut off, and for the keys that have digits.
    /// </summary>
    private static string TextOf(ReaderFault[] faults)
    {
        var text = string.Join(' ', faults.Select(fault => fault.Text).Distinct());
        var named = faults.Select(fault => fault.Cause).OfType<string>().Order(StringComparer.Ordinal).ToList();
        var hash = named.Count > 0 && named.Count < faults.Length ? HashOf(string.Join('\n', named)) : null;
        var end = hash is null ? "" : $" (id: {string.Concat(hash.Select(c => char.IsAsciiDigit(c) ? (char)(c - '0' + 'G') : c))})";
        return Cut(text, MaxProblemLength - end.Length) + end;
    }

    /// <summary>Keeps a receipt from trusting the cursor of a problem. The causes stay the same, so a rollout sees no new fault.</summary>
    public StateReport AsCatchingUp()
    {
        const string Ending = " It is still catching up.";
        return this with { Problem = Cut(Problem!, MaxProblemLength - Ending.Length) + Ending, Reasons = Reasons | ReaderReasons.CatchingUp };
    }

    /// <summary>A key that had to be cut or cleaned would name another key, so it is not listed as unused.</summary>
    public static bool CanList(string? key) => key is { Length: > 0 and <= MaxUnusedKeyLength } && !key.Any(char.IsControl);

    /// <summary>A reader with too many prefixes counts as one that reads all keys.</summary>
    public static string[] BoundPrefixes(string[] prefixes) =>
        prefixes.Length > MaxPrefixes || prefixes.Any(string.IsNullOrEmpty) || prefixes.Sum(prefix => prefix.Length) > MaxPrefixesLength
            ? []
            : prefixes;

    /// <summary>Invariant: a further cause always adds a name to the result, because what does not fit is replaced by its hash.</summary>
    public static string[] BoundCauses(string[] causes)
    {
        if (causes.Length == 0)
        {
            return causes;
        }

        string[] all = [.. causes.Select(Shorten).Distinct().Order(StringComparer.Ordinal)];
        return all.Length <= MaxCauses ? all : [.. all[..(MaxCauses - 1)], $"more {HashOf(string.Join('\n', all[(MaxCauses - 1)..]))}"];
    }

    private static string Shorten(string cause) => cause.Length <= MaxCauseLength && cause.All(IsPlain)
        ? cause
        : $"{string.Concat(cause.Where(IsPlain).Take(MaxCauseLength - HashLength - 1))} {HashOf(cause)}";

    private static bool IsPlain(char c) => char.IsAsciiLetterOrDigit(c) || c is ' ' or '/' or ':' or '.' or '-' or '_';

    public static string HashOf(string text) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text)))[..HashLength];

    public static string Cut(string text, int length) =>
        text.Length <= length ? text : text[..(char.IsHighSurrogate(text[length - 1]) ? length - 1 : length)];
}
