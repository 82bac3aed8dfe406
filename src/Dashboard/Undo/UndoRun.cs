using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// Carries out one undo, logs each transaction, and answers with a line of JSON after each. A failure before the first commit is an
/// ordinary error response. After it, the last line has the outcome: <c>done</c>, <c>stopped</c> or <c>unknown</c>.
/// </summary>
internal sealed class UndoRun(HttpResponse response, LoggedClient client, KeyspaceHistory history, string what)
{
    private const int MaxLoggedKeys = 10;

    private int _keys;

    /// <param name="cancellation">Not that of the request: a closed tab must not leave half of an import.</param>
    public async Task RunAsync(UndoPlan plan, CancellationToken cancellation)
    {
        var writer = new UndoWriter(history, plan, cancellation) { IsAsWritten = true, Around = CommitAsync };
        try
        {
            var result = await writer.RunAsync().ConfigureAwait(false);
            if (result.Changed is not { } key)
            {
                await ReportAsync("done").ConfigureAwait(false);
            }
            else if (_keys > 0)
            {
                await ReportAsync("stopped", $"The key '{key}' has changed since the preview.").ConfigureAwait(false);
            }
            else
            {
                throw Outdated();
            }
        }
        catch (QuicksilverException) when (writer.IsTooLarge)
        {
            throw new BadRequestException(
                $"Nothing was undone, because the earlier values do not fit one revision, which takes {Limits.MaxBulkBytes >> 20} MiB. "
                + $"To undo the change in batches, run: qs undo {history.Name} --change {plan.Seen} --in-parts",
                StatusCodes.Status409Conflict);
        }
        catch (QuicksilverException e) when (_keys > 0)
        {
            // The next attempt starts with the refused transaction, and then shows the guard and offers an override.
            var cause = e.Code == QuicksilverErrorCode.GuardRefused ? "A guard of the keyspace has refused the next keys." : e.Message;
            await ReportAsync(e.Outcome == WriteOutcome.Unknown ? "unknown" : "stopped", cause).ConfigureAwait(false);
        }
    }

    public static BadRequestException Outdated() =>
        new("Nothing was undone, because keys have changed since the preview.", StatusCodes.Status409Conflict);

    private async ValueTask<CommitResult> CommitAsync(IReadOnlyList<Mutation> mutations, Func<ValueTask<CommitResult>> commit)
    {
        var keys = mutations.Take(MaxLoggedKeys).Select(mutation => mutation.Key.ToString()).ToList();
        var result = await client.RunAsync(what, history.Name.Value, keys, $"{mutations.Count} conditions", commit).ConfigureAwait(false);
        if (result.Status != CommitStatus.ConditionFailed)
        {
            _keys += mutations.Count;
            await ReportAsync("running").ConfigureAwait(false);
        }

        return result;
    }

    /// <summary>The server drops what is written after the browser has gone.</summary>
    private async Task ReportAsync(string state, string? problem = null)
    {
        if (!response.HasStarted)
        {
            response.ContentType = "application/x-ndjson";
            response.Headers["X-Accel-Buffering"] = "no";
        }

        byte[] line = [.. PageQuery.ToJson(new { State = state, Keys = _keys, Problem = problem }), (byte)'\n'];
        await response.BodyWriter.WriteAsync(line, CancellationToken.None).ConfigureAwait(false);
    }
}
