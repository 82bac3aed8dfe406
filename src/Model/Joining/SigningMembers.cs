using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Asks the members of the hub in turn for a certificate. Each caller has its own rule for which server it believes.</summary>
internal static class SigningMembers
{
    /// <summary>Returns the first answer. Throws <see cref="QuicksilverException"/>: Unavailable with each member's problem.</summary>
    /// <param name="ask">
    /// Throws <see cref="IOException"/> if the next member may do better, and <see cref="QuicksilverException"/> for a final refusal.
    /// </param>
    public static async Task<T> AskInTurnAsync<T>(IEnumerable<string> members, Func<string, Task<T>> ask, CancellationToken cancellation)
    {
        List<string> problems = [];
        foreach (var member in members)
        {
            try
            {
                return await ask(member).ConfigureAwait(false);
            }
            catch (Exception e) when (e is HttpRequestException or IOException or FormatException or OperationCanceledException
                && !cancellation.IsCancellationRequested)
            {
                problems.Add(
                    $"{member}: {(e is OperationCanceledException ? "it does not answer" : e.GetBaseException().Message.TrimEnd('.'))}.");
            }
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.Unavailable, $"No hub member has signed at its HTTP port. {string.Join(' ', problems)}");
    }

    /// <summary>The message in the body of a refusal; null if it has none.</summary>
    public static string? DetailOf(byte[] problem) => FieldOf(problem, "detail")?.ToString();

    /// <summary>The reasons in the body of a refusal.</summary>
    public static ErrorReasons ReasonsOf(byte[] problem) => FieldOf(problem, "reasons") is { ValueKind: JsonValueKind.Array } names
        ? ReasonNames.Parse<ErrorReasons>(names.EnumerateArray().Select(name => name.ToString()))
        : ErrorReasons.None;

    private static JsonElement? FieldOf(byte[] problem, string name)
    {
        try
        {
            return JsonElement.Parse(problem) is { ValueKind: JsonValueKind.Object } body && body.TryGetProperty(name, out var field)
                ? field
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
