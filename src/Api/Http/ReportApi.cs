using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>A node that takes the reports of readers.</summary>
internal interface IReportNode
{
    /// <summary>True if the reader should load again. Throws <see cref="QuicksilverException"/> for a rejected report.</summary>
    ValueTask<bool> ReportAsync(NodeCaller caller, KeyspaceName keyspace, ReaderReport report, CancellationToken cancellation);

    /// <summary>A rollout judges a change by the readers of its rings, and compares them with the readers of the other copies.</summary>
    (bool IsStaged, bool IsRing) StagingOf(KeyspaceId keyspace);
}

/// <summary><c>POST /v1/KEYSPACE:report</c></summary>
internal static class ReportApi
{
    private const int MaxBodyBytes = 32 * 1024;

    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 3 };

    public static bool IsFor(RequestTarget target) =>
        target is { Keyspace: { } name, Key: null } && name.EndsWith(ReaderReport.Route, StringComparison.Ordinal);

    public static async Task AnswerAsync(HttpContext context, Parameters parameters, IApiClients clients, string target)
    {
        if (!HttpMethods.IsPost(context.Request.Method))
        {
            await HttpRules.AnswerOtherMethodAsync(context, "POST").ConfigureAwait(false);
            return;
        }

        if (clients is not (IApiNode node and IReportNode reports))
        {
            throw new BadRequestException("Only the HTTP port of a node takes reports.", StatusCodes.Status404NotFound);
        }

        parameters.ThrowIfUnknown();
        var caller = await node.CallAsync(context, writes: 0).ConfigureAwait(false);
        var keyspace = KeyspaceName.Parse(target[..^ReaderReport.Route.Length]);
        var reasons = ReasonNames.FromHeader<ReaderReasons>(context.Request.Headers[ReasonNames.Header]);
        var report = Read(await RequestBody.ReadJsonAsync(context, MaxBodyBytes).ConfigureAwait(false), reasons);
        var reload = await reports.ReportAsync(caller, keyspace, report, context.RequestAborted).ConfigureAwait(false);
        await HttpApi.WriteJsonAsync(context, HttpApi.Json, json =>
        {
            json.WriteBoolean("reload", reload);
            var (isStaged, isRing) = reload ? default : reports.StagingOf(report.Cursor.Keyspace);
            if (isRing)
            {
                json.WriteBoolean("countRequests", true);
                json.WriteBoolean("listUnused", true);
                json.WriteBoolean("countRedirects", true);
            }

            if (isStaged)
            {
                json.WriteBoolean("countOperations", true);
                json.WriteBoolean("listExceptions", true);
            }
        }).ConfigureAwait(false);
    }

    private static OperationCount[] ReadOperations(JsonElement operations)
    {
        static BadRequestException Wrong() => new(
            $"operations of the body must be an object with at most {RequestCounter.MaxReported} names. "
            + "Each has a list of three counts: requests, failed requests and client errors. Redirects may follow as a fourth.");
        static long CountOf(JsonElement number) => number.TryGetInt64(out var count) && count >= 0 ? count : throw Wrong();

        try
        {
            var length = operations.GetPropertyCount();
            var all = length <= RequestCounter.MaxReported ? new OperationCount[length] : throw Wrong();
            var next = 0;
            foreach (var operation in operations.EnumerateObject())
            {
                var counts = operation.Value.GetArrayLength() is 3 or 4 ? operation.Value : throw Wrong();
                var redirects = counts.GetArrayLength() == 4 ? CountOf(counts[3]) : 0;
                all[next++] = new(operation.Name, new(CountOf(counts[0]), CountOf(counts[1]), CountOf(counts[2]), redirects));
            }

            return all;
        }
        catch (InvalidOperationException)
        {
            throw Wrong();
        }
    }

    private static UnusedKey[] ReadUnused(JsonElement unused)
    {
        static BadRequestException Wrong() => new(
            $"unused of the body must be an object with at most {StateReport.MaxUnused} keys. Each has 0, or a time in Unix milliseconds.");
        static UnusedKey KeyOf(JsonProperty key) => key.Value.TryGetInt64(out var due) && due >= 0 ? new(key.Name, due) : throw Wrong();

        try
        {
            return unused.GetPropertyCount() <= StateReport.MaxUnused ? [.. unused.EnumerateObject().Select(KeyOf)] : throw Wrong();
        }
        catch (InvalidOperationException)
        {
            throw Wrong();
        }
    }

    private static ReaderReport Read(ReadOnlyMemory<byte> body, ReaderReasons reasons)
    {
        try
        {
            using var json = JsonDocument.Parse(body, Options);
            var fields = new JsonFields(json.RootElement, "the body");
            var id = fields.Text("id") ?? "";
            var cursor = Parameters.ReadCursor(fields.Text("cursor"))
                ?? throw new BadRequestException("The body has no cursor. Send the one of the last event of the watch.");
            string[] exceptions = [.. fields.Texts("exceptions", ExceptionListener.MaxKinds)];
            var report = new ReaderReport(
                id, fields.Text("name") ?? id, cursor, fields.Flag("healthy"), fields.Text("problem") ?? "", fields.Flag("shutdown"))
            {
                Application = fields.Text("application") ?? "", IsStarting = fields.Flag("starting"), IsCrashed = fields.Flag("crashed"),
                Prefixes = [.. fields.Texts("prefixes", ReaderReport.MaxPrefixes)],
                Causes = [.. fields.Texts("causes", ReaderReport.MaxCauses)], Reasons = reasons,
                Requests = new(fields.Count("requests"), fields.Count("failedRequests")),
                RecentRequests = new(fields.Count("recentRequests"), fields.Count("recentFailedRequests")),
                Operations = fields.Take("operations") is { } operations ? ReadOperations(operations) : null,
                Unused = fields.Take("unused") is { } unused ? ReadUnused(unused) : null,
                Exceptions = json.RootElement.TryGetProperty("exceptions", out _) ? exceptions : null,
            };
            fields.ThrowIfUnknown();
            return report;
        }
        catch (JsonException e)
        {
            throw new BadRequestException($"The body is not valid JSON: {e.Message}");
        }
    }
}
