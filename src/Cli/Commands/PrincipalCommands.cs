using System.CommandLine;
using System.Net;
using System.Text.Json;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs access whoami</c>, which only the HTTP API answers.</summary>
internal static class PrincipalCommands
{
    private const int MaxAnswerBytes = 1 << 20;

    public static Command WhoAmI(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add) => add(
        new Verb(
            "whoami", Needs.Read, "Prints the name and the rights of the credentials",
            "qs access whoami --credentials ada.key --gateway 10.0.0.1:8080"),
        async (_, run) =>
        {
            foreach (var answer in await AskAllAsync(run))
            {
                if (answer is not { } caller)
                {
                    continue;
                }

                if (run.Json)
                {
                    WriteJson(run, caller);
                }
                else
                {
                    run.WriteLines(Text(caller, "principal") + string.Concat(caller.GetProperty("rights").EnumerateArray().Select(right => $"\n  {right}")));
                }

                return ExitCodes.Ok;
            }

            return ExitCodes.Unavailable;
        });

    private static string Text(JsonElement answer, string name) => answer.TryGetProperty(name, out var value) ? $"{value}" : "?";

    private static void WriteJson(Invocation run, JsonElement answer) => run.WriteJson(json =>
    {
        foreach (var property in answer.EnumerateObject())
        {
            property.WriteTo(json);
        }
    });

    /// <summary>The answer of each gateway; null for one that gave none, which is reported. Throws if one refuses the credentials.</summary>
    private static async Task<JsonElement?[]> AskAllAsync(Invocation run)
    {
        using var credentials = run.OpenTokens()
            ?? throw new ArgumentException(
                "This needs --credentials or a token. A limited certificate has the rights of its principal, "
                + "which an administrator can see with 'qs access list'.");
        var answers = await Task.WhenAll(
            run.Gateways.Select(gateway => AskAsync(run, credentials, new($"{credentials.Scheme}://{gateway}/access"))));
        foreach (var (gateway, (_, problem)) in run.Gateways.Zip(answers))
        {
            if (problem is not null)
            {
                await run.Errors.WriteLineAsync($"qs: {gateway}: {problem}");
            }
        }

        return Array.ConvertAll(answers, answer => answer.Body);
    }

    private static async Task<(JsonElement? Body, string? Problem)> AskAsync(Invocation run, TokenSource credentials, Uri address)
    {
        var cancellation = run.Cancellation;
        using var http = ClientTokens.Http.Open(address, credentials);
        (http.Timeout, http.MaxResponseContentBufferSize) = (run.Deadline, MaxAnswerBytes);
        try
        {
            using var response = await http.GetAsync(address, cancellation);
            var body = JsonSerializer.Deserialize<JsonElement>(await response.Content.ReadAsByteArrayAsync(cancellation));
            if (body.ValueKind != JsonValueKind.Object)
            {
                return (null, "does not respond as the HTTP port of a node");
            }

            return response.IsSuccessStatusCode ? (body, null)
                : response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden ? throw new QuicksilverException(QuicksilverErrorCode.AccessDenied, Text(body, "detail"))
                : (null, Text(body, "detail"));
        }
        catch (HttpRequestException e) when (e.GetBaseException() is UntrustedNodeException untrusted)
        {
            return (null, $"is not trusted: {untrusted.Problem}");
        }
        catch (Exception e) when (e is HttpRequestException or JsonException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            return (null, $"does not respond as the HTTP port of a node ({e.GetBaseException().Message})");
        }
    }
}
