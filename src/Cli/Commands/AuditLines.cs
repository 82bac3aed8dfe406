using System.Text.Json;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using static Quicksilver.Cli.Wording.English;

namespace Quicksilver.Cli.Commands;

/// <summary>Prints the lines of <c>qs audit</c>: one for each key, or for people one for a large change, such as an import.</summary>
internal sealed class AuditLines(Invocation run, bool withKeyspace, bool withKeys)
{
    public const int MaxKeys = 100;

    private readonly Dictionary<object, Sum> _batches = [];
    private bool _hasSummed;

    /// <summary>Adds up the batches. It gets all entries, the newest first, before the first is written.</summary>
    public void Add(AuditEntry entry)
    {
        if (entry.Batch is not null)
        {
            _batches[entry.ChangeId] = _batches.TryGetValue(entry.ChangeId, out var later) ? later.With(entry) : Sum.Of(entry);
        }
    }

    public async Task WriteAsync(AuditEntry entry, IAsyncEnumerable<AuditedChange> changes)
    {
        var sum = _batches.GetValueOrDefault(entry.ChangeId) ?? Sum.Of(entry);
        if (withKeys || run.Json || sum.Changes <= MaxKeys)
        {
            await foreach (var change in changes)
            {
                Write(entry, change);
            }
        }
        else if (entry.Revision == sum.Last)
        {
            var prefixes = sum.Changes - sum.Puts - sum.Deletes;
            var text = $"{Count(sum.Puts, "put", "put")}, {Count(sum.Deletes, "deleted", "deleted")}"
                + (prefixes > 0 ? $", {Count(prefixes, "prefix", "prefixes")} deleted" : "")
                + (sum.Revisions > 1 ? $", in {Count(sum.Revisions, "batch", "batches")} since revision {sum.First}" : "");
            WriteRow(entry with { OverriddenGuards = sum.Guards }, "changed", $"{text}: {sum.Key}, ...");
            _hasSummed = true;
        }
    }

    public Task EndAsync() => !_hasSummed ? Task.CompletedTask : run.Errors.WriteLineAsync(
        $"qs: A change of more than {MaxKeys} keys is one line. To list its keys, add --keys. "
        + "To undo it, run: qs undo KEYSPACE --change REVISION");

    private void Write(AuditEntry entry, AuditedChange change)
    {
        var what = JsonNamingPolicy.CamelCase.ConvertName($"{change.Kind}");
        if (!run.Json)
        {
            WriteRow(entry, what, $"{change.Key}");
            return;
        }

        run.WriteJson(json =>
        {
            json.WriteString("at", entry.CommittedAt);
            json.WriteNumber("revision", entry.Revision.Value);
            WriteIfSet("batch", entry.Batch);
            WriteIfSet("principal", entry.Principal);
            WriteIfSet("overriddenGuards", entry.OverriddenGuards);
            if (withKeyspace)
            {
                json.WriteString("keyspace", entry.Keyspace);
            }

            json.WriteString("event", what);
            RowJson.WriteBytes(json, change.Kind == ChangeKind.PrefixDeleted ? "prefix" : "key", change.Key.Span);

            void WriteIfSet(string name, string? text)
            {
                if (text is not null)
                {
                    json.WriteString(name, text);
                }
            }
        });
    }

    private void WriteRow(AuditEntry entry, string what, string subject)
    {
        string[] place = withKeyspace ? [entry.Keyspace ?? "-"] : [];
        string[] overridden = entry.OverriddenGuards is { } guards ? [$"overrode {guards}"] : [];
        run.WriteRow(
            [$"{entry.CommittedAt:u}", $"{entry.Revision}", Author.Shown(entry.Principal ?? "-"), .. place, what, subject, .. overridden]);
    }

    /// <param name="Key">The first key of the first revision.</param>
    private sealed record Sum(Revision First, Revision Last, int Revisions, long Changes, long Puts, long Deletes, Key Key, string? Guards)
    {
        public static Sum Of(AuditEntry entry) => new Sum(default, entry.Revision, 0, 0, 0, 0, default, null).With(entry);

        public Sum With(AuditEntry earlier) => new(
            earlier.Revision, Last, Revisions + 1, Changes + earlier.ChangeCount, Puts + earlier.PutCount!.Value,
            Deletes + earlier.DeleteCount!.Value, earlier.Changes[0].Key,
            earlier.OverriddenGuards is { } more ? string.Join(' ', (Guards?.Split(' ') ?? []).Union(more.Split(' '))) : Guards);
    }
}
