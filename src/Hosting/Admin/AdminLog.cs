using System.Text.Json;
using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Logs who asks for a change of the cluster or a backup, which the change log does not record. Safe for concurrent use.</summary>
internal sealed partial class AdminLog(TimeProvider time, ILoggerFactory loggers)
{
    /// <summary>Tools repeat a call until it has taken effect.</summary>
    private static readonly TimeSpan RepeatedWithin = TimeSpan.FromSeconds(5);

    private readonly ILogger _logger = loggers.CreateLogger("Quicksilver.Audit");
    private Line? _last;

    private sealed record Line(string Text, long At);

    /// <param name="by">Null for a caller with a certificate, which is not logged.</param>
    public void Write(string? by, AdminMethod method, string key, object?[] values)
    {
        var isBackup = values is [OpenSnapshotRequest or OpenPullRequest { IsBackedUp: false }];
        if (by is null || !(isBackup || method.Operation is AdminOperation.SteerCluster or AdminOperation.ChangeCluster))
        {
            return;
        }

        Dictionary<string, string?> fields = new() { ["by"] = by, ["asked"] = isBackup ? "backup" : NameOf(method) };
        if (method.Info.DeclaringType!.IsAssignableTo(typeof(IGrainWithStringKey)))
        {
            fields["node"] = key;
        }

        foreach (var parameter in isBackup ? [] : method.Parameters)
        {
            fields.TryAdd(parameter.Name!, Names.Shown(TextOf(values[parameter.Position])));
        }

        var line = new Line(JsonSerializer.Serialize(fields), time.GetTimestamp());
        if (_last is not { } last || last.Text != line.Text || time.GetElapsedTime(last.At) > RepeatedWithin)
        {
            _last = line;
            LogAsked(_logger, line.Text);
        }
    }

    private static string NameOf(AdminMethod method) =>
        method.Info.DeclaringType == typeof(IRosterGrain) ? "retire" : JsonNamingPolicy.KebabCaseLower.ConvertName(method.Info.Name);

    private static string TextOf(object? value) => value switch
    {
        RosterEntry[] and [var entry] => entry.Node.Value,
        HubMemberInfo member => member.Node.Value,
        _ => $"{value}",
    };

    [LoggerMessage(3, LogLevel.Information, "{Request}")]
    private static partial void LogAsked(ILogger logger, string request);
}
