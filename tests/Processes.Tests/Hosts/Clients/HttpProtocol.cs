using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>The HTTP API of one node. Each request but a local read carries the session token of the last response.</summary>
internal sealed class HttpProtocol(HostHttp http, Host node, TimeSpan deadline) : IProtocol
{
    private const string Root = $"/v1/{HostCluster.Keyspace}";

    private string? _session;

    public async Task<Reply> WriteAsync(string key, string value)
    {
        var answer = await http.PutAsync(node, $"{Root}/{key}", value, deadline, _session);
        if (!answer.IsOk)
        {
            var isRejected = answer.Body.Contains("\"outcome\":\"NotCommitted\"", StringComparison.Ordinal);
            return new(isRejected ? CallOutcome.Failed : CallOutcome.Unknown, Error: answer.ToString());
        }

        _session = answer.Session;
        return new(CallOutcome.Done, Revision: new(answer.Json.GetProperty("revision").GetInt64()));
    }

    public async Task<Reply> ReadAsync(string key, CallKind kind)
    {
        var isLocal = kind == CallKind.LocalRead;
        var consistency = isLocal ? "eventual" : kind == CallKind.SessionRead ? "session" : "linearizable";
        var answer = await http.GetAsync(node, $"{Root}?key={key}&consistency={consistency}", deadline, isLocal ? null : _session);
        if (!answer.IsOk)
        {
            return new(CallOutcome.Failed, Error: answer.ToString());
        }

        if (!isLocal)
        {
            _session = answer.Session;
        }

        return answer.Json.GetProperty("entries").EnumerateArray().ToList() is [var entry]
            ? new(CallOutcome.Done, entry.GetProperty("value").GetString(), new(entry.GetProperty("revision").GetInt64()))
            : new(CallOutcome.Done);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
