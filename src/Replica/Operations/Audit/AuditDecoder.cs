using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>The settings <c>Audit</c>.</summary>
internal sealed record AuditOptions(Subscription Keyspaces, Subscription Values, int LinesPerSecond);

/// <summary>Turns the records of one history, in their order, into the lines that the settings ask for.</summary>
internal sealed class AuditDecoder(AuditOptions options, RolloutPolicies rollouts)
{
    private const int MaxValueBytes = 4 << 10;

    /// <summary>The keyspaces that records after the current one delete, as far as <see cref="_searched"/>.</summary>
    private readonly Dictionary<KeyspaceId, KeyspaceName?> _deleted = [];

    private Revision _searched;

    public List<AuditLine> LinesOf(View view, in RecordView record)
    {
        var header = record.Header;
        if (header.Keyspace == KeyspaceId.Catalog)
        {
            var (kind, changed, dropped) = RecordChanges.OfCatalog(record);
            _deleted.Remove(dropped ?? KeyspaceId.Catalog);
            return [LineOf(record, changed?.Value) with { What = WordOf(kind) }];
        }

        var name = view.FindKeyspace(header.Keyspace)?.Name ?? FindDeleted(view, header);
        if (name is { } known && !IsWanted(known))
        {
            return [];
        }

        var line = LineOf(record, name?.Value ?? $"#{header.Keyspace.Value}");
        if (record.IsBulk)
        {
            var bulk = BulkManifest.Read(record.Manifest);
            line = line with { Bulk = (bulk.Puts, bulk.Deletes, bulk.FirstKey.Span.ToArray(), bulk.LastKey.Span.ToArray()) };
        }

        var staged = rollouts.Of(view).Find(line.Keyspace!);

        // Before it was staged, a keyspace had writers of its own.
        if (staged is not null && line.Keyspace != staged.Next && line.By is null
            && view.FindKeyspace(KeyspaceName.Parse(staged.Next))?.CreatedAt < header.Revision)
        {
            var count = line.Bulk?.Puts + line.Bulk?.Deletes ?? 0;
            RecordChanges.Visit(record, (_, _) => count++);
            return count == 0 ? [] : [line with { Part = "copied", What = "copied", Number = ("changes", count), Bulk = null }];
        }

        if (record.IsBulk)
        {
            return [line with { Part = "bulk", What = "bulk" }];
        }

        var hasValues = name is { } own && own != AccessRows.Keyspace
            && (options.Values.Includes(own) || Has(options.Values, staged?.Name));
        var lines = new List<AuditLine>();
        RecordChanges.Visit(record, (kind, change) =>
        {
            var value = hasValues && IsShortText(change) ? Encoding.UTF8.GetString(change.Value) : null;
            lines.Add(line with
            {
                Part = $"{lines.Count}", What = WordOf(kind), Key = change.Key.ToArray(), Value = value,
                Number = change.IsPut && value is null ? ("length", change.ValueBytes) : null,
            });
        });
        return lines;
    }

    /// <summary>A copy counts by its name, because its keyspace may no longer be staged.</summary>
    private bool IsWanted(KeyspaceName name) =>
        options.Keyspaces.Includes(name) || name.Value.StartsWith("quicksilver.", StringComparison.Ordinal)
        || Has(options.Keyspaces, RolloutNames.AsCopy(name.Value));

    private static bool Has(Subscription patterns, string? text) => KeyspaceName.TryParse(text, out var name) && patterns.Includes(name);

    private static bool IsShortText(MutationView change) =>
        change is { IsPut: true, IsOfLargeValue: false, Value.Length: <= MaxValueBytes }
        && Utf8.IsValid(change.Value) && !change.Value.Contains((byte)0);

    private static string WordOf(ChangeKind kind) => JsonNamingPolicy.CamelCase.ConvertName(kind.ToString());

    private static AuditLine LineOf(in RecordView record, string? keyspace) => new(record.Header.Revision, "0", record.Header.LogTime, "")
    {
        Keyspace = keyspace,
        Batch = BatchId.Of(record.Header.OperationId)?.ToString(),
        By = record.Principal.IsEmpty ? null : Author.Shown(Encoding.UTF8.GetString(record.Principal)),
        OverriddenGuards = record.OverriddenGuards.IsEmpty ? null : Encoding.ASCII.GetString(record.OverriddenGuards),
    };

    /// <summary>The deletion has the name, and is in the log even if the creation was truncated.</summary>
    private KeyspaceName? FindDeleted(View view, RecordHeader header)
    {
        if (!_deleted.ContainsKey(header.Keyspace))
        {
            var after = _searched > header.Revision ? _searched : header.Revision;
            using var past = view.OpenPast(KeyspaceId.Catalog);
            for (var more = past.Seek(view.Position.Revision); more && past.Record.Header.Revision > after; more = past.Previous())
            {
                if (RecordChanges.OfCatalog(past.Record) is (_, var name, { } dropped))
                {
                    _deleted[dropped] = name;
                }
            }

            _searched = view.Position.Revision;
        }

        return _deleted.GetValueOrDefault(header.Keyspace);
    }
}
