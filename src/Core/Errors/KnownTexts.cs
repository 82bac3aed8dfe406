using static System.StringComparison;

namespace Quicksilver.Core;

/// <summary>
/// The only file that searches the product's own messages; MessageSearchTests checks that. New code decides by a typed reason instead.
/// See docs/internals/design/reasons.md.
/// </summary>
internal static class KnownTexts
{
    public const string StarvedPool = "The thread pool of this application was starved meanwhile, so the nodes may have answered in time.";

    private const string OverrideAdvice = " If it is meant, repeat it with --override-guard";
    private const string OverrideNeeds = "To override it takes the right to manage ";
    private const string OverrideLacks = " does not have";
    private const string NothingChanged = "Nothing was changed";

    // Texts that may have no typed reason.

    /// <summary>The reasons of a reader's problem: the stated ones, or else those that its text shows, as with other programs.</summary>
    public static ReaderReasons ReasonsOfReader(ReaderReasons stated, string problem)
    {
        if (stated != ReaderReasons.None || problem.Length == 0)
        {
            return stated;
        }

        var reasons = problem switch
        {
            _ when problem.StartsWith("Revision ", Ordinal) => ReaderReasons.RejectedRevision,
            _ when problem.StartsWith("Failing health checks: ", Ordinal) => ReaderReasons.FailingChecks,
            _ => ReaderReasons.Other,
        };
        return problem.EndsWith(" It is still catching up.", Ordinal) ? reasons | ReaderReasons.CatchingUp : reasons;
    }

    /// <summary>True if the gate has held a rollout. A stored state may have no other sign of that.</summary>
    public static bool IsHoldOfGate(string reason) =>
        reason.Contains(" failed in region ", Ordinal) || reason.StartsWith("it has waited", Ordinal);

    /// <summary>True if a node refuses a command that is newer than the node, and so has no reason for it.</summary>
    public static bool IsUnknownOption(string message) => message.Contains("are unknown to this version", Ordinal);

    // Answers that are one line of text: the readiness over HTTP, and the step of a starting node.

    public static bool AwaitsMove(string? readiness) => readiness?.Contains("'qs hub move", Ordinal) == true;

    public static bool AwaitsRepair(string step, string member) => step.StartsWith($"waiting for 'qs hub repair {member}'", Ordinal);

    public static bool IsOutsideHub(string readiness) =>
        readiness.Contains("'qs hub add", Ordinal) || readiness.Contains("before the hub was restored", Ordinal);

    // Questions about the words themselves.

    /// <summary>A reader with many faults cannot list the cause of each one, but its text may still name the key.</summary>
    public static bool NamesKey(string problem, string key) => problem.Contains($"key '{key}'", Ordinal);

    public static bool NamesCommand(string message) => message.Contains("'qs ", Ordinal);

    public static bool NamesAccessRight(string message) => message.Contains("--access", Ordinal);

    public static bool NamesStarvedPool(string message) => message.Contains(StarvedPool, Ordinal);

    // Rewording for another audience. A message that lacks the words stays as it is, and no decision depends on the result.

    /// <summary>For a page that has a button in place of the option.</summary>
    public static string WithoutOverrideAdvice(string message) =>
        message.LastIndexOf(OverrideAdvice, Ordinal) is >= 0 and var start ? message[..start] : message;

    /// <summary>The sentence of a denied override that names the principal and no key; null if the message lacks it.</summary>
    public static string? FindMissingRight(string message) =>
        message.LastIndexOf(OverrideNeeds, Ordinal) is >= 0 and var start && message.IndexOf(OverrideLacks, start, Ordinal) is >= 0 and var end
            ? message[start..(end + OverrideLacks.Length)]
            : null;

    /// <summary>For a job whose earlier steps have changed something.</summary>
    public static string ReplaceNothingChanged(string message, string words) => message.Replace(NothingChanged, words, Ordinal);

    /// <inheritdoc cref="ReplaceNothingChanged"/>
    public static string ReplaceNothingChangedByCall(string message, string words) =>
        message.Replace($"{NothingChanged} by this call", words, Ordinal);

    /// <summary>What a program can do if the outcome of its write is unknown.</summary>
    public static string RetryAdvice(string operationId) => $"Retry the same write with WriteOptions.OperationId = {operationId}.";

    public static string ReplaceRetryAdvice(string message, string operationId, string advice) =>
        message.Replace(RetryAdvice(operationId), advice, Ordinal);

    public static string WithoutImportAdvice(string message) => message.Split(" Nothing was imported.")[0];

    public static string WithLoginContext(string message, string context) =>
        message.Replace("'qs login'", $"'qs login --context {context}'", Ordinal);

    /// <summary>What is wrong with a gateway that is named beside it.</summary>
    public static string WithoutGateway(string gateway, string trouble) =>
        trouble.StartsWith(gateway + " ", Ordinal) ? trouble[(gateway.Length + 1)..] : trouble;
}
