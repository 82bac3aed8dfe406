using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Lists one page of the keyspaces that the caller may see.</summary>
internal sealed class ListRead(NodeContext node, AccessGate access, ListKeyspacesRequest request) : IRead<ListKeyspacesAnswer>
{
    public ReadRequirement Requirement => request.Requirement;

    public string? Validate()
    {
        if (request.After is { } after && !KeyspaceName.TryParse(after.Value, out _))
        {
            return "The name to list after is not a valid keyspace name.";
        }

        return request.Limit is < 1 or > Limits.MaxScanRows ? $"The page limit is {request.Limit}; it must be 1 to {Limits.MaxScanRows}." : null;
    }

    public ListKeyspacesAnswer Read(View view, StubRead? stubs)
    {
        Principal? caller = null;
        if (Requirement.OnBehalf is { } principal && access.Admit(view, principal, out caller) is { } refusal)
        {
            return Refuse(refusal.Status, node.Answer(view.Progress), refusal.Problem);
        }

        var after = Encoding.ASCII.GetBytes(request.After?.Value ?? "");
        var keyspaces = new List<KeyspaceInfo>();
        using var rows = view.OpenRows(KeyspaceId.Catalog);
        for (var more = rows.Seek(after); more; more = rows.Next())
        {
            if (after.Length > 0 && rows.Key.SequenceEqual(after))
            {
                continue;
            }

            var name = KeyspaceName.Parse(Encoding.ASCII.GetString(rows.Key));
            if (caller?.Sees(access.RightsOf(view, name.Value) with { States = null }) == false)
            {
                continue;
            }

            if (keyspaces.Count == request.Limit)
            {
                return new(ReadStatus.Ok, node.Answer(view.Progress), [.. keyspaces], true, null);
            }

            var (id, settings, createdAt) = CatalogRow.Read(rows.Row.Value);
            keyspaces.Add(new(id, name, settings, createdAt));
        }

        return new(ReadStatus.Ok, node.Answer(view.Progress), [.. keyspaces], false, null);
    }

    public ValueTask<ListKeyspacesAnswer> ForwardAsync(IGrainFactory hub, CancellationToken stop) =>
        hub.GetGrain<ICatalogGrain>(0).List(request, stop);

    public ListKeyspacesAnswer Refuse(ReadStatus status, AnswerContext context, string? problem) => new(status, context, [], false, problem);
}
