using Microsoft.AspNetCore.Http;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <content>Keyspaces as a whole.</content>
internal sealed partial class HttpApi
{
    private async Task ListAsync(HttpContext context, Parameters parameters)
    {
        var options = parameters.Read();
        var (prefix, cursor, limit) = (parameters.Text("prefix") ?? "", parameters.Text("cursor"), parameters.Text("limit") is null ? (int?)null : parameters.Number("limit", 0, Limits.MaxScanRows));
        parameters.ThrowIfUnknown();
        var client = await OpenAsync(context, parameters).ConfigureAwait(false);
        var keyspaces = new List<KeyspaceInfo>();
        string? next = cursor;
        do
        {
            // Without a limit it is all of them.
            var page = await client.Catalog.ListPageAsync(prefix, next, limit ?? PageOfAll, options, context.RequestAborted).ConfigureAwait(false);
            keyspaces.AddRange(page.Keyspaces);
            next = page.Next;
        }
        while (limit is null && next is not null);

        Tell(context.Response, client);
        await WriteJsonAsync(context, Json, json =>
        {
            json.WriteStartArray("keyspaces");
            foreach (var keyspace in keyspaces)
            {
                json.WriteStartObject();
                json.WriteString("name", keyspace.Name.Value);
                json.WriteBoolean("skipUnchanged", keyspace.Settings.SkipUnchanged);
                json.WriteNumber("createdAt", keyspace.CreatedAt.Value);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            if (next is not null)
            {
                json.WriteString("cursor", next);
            }
        }).ConfigureAwait(false);
    }

    private async Task MeasureAsync(HttpContext context, Parameters parameters, string keyspace)
    {
        var (prefix, options) = (parameters.Text("prefix") ?? "", parameters.Read());
        parameters.ThrowIfUnknown();
        var client = await OpenAsync(context, parameters).ConfigureAwait(false);
        var size = await client.Keyspace(keyspace).GetSizeAsync(prefix, options, context.RequestAborted).ConfigureAwait(false);
        Tell(context.Response, client);
        await WriteJsonAsync(context, Json, json =>
        {
            json.WriteNumber("keys", size.Keys);
            json.WriteNumber("bytes", size.Bytes);
            json.WriteBoolean("exact", size.IsExact);
        }).ConfigureAwait(false);
    }

    private async Task CreateAsync(HttpContext context, Parameters parameters, string keyspace)
    {
        var settings = new KeyspaceSettings { SkipUnchanged = parameters.Flag("skipUnchanged") };
        parameters.ThrowIfUnknown();
        var client = await OpenAsync(context, parameters).ConfigureAwait(false);
        await WriteAsync(context, client, await client.Catalog.CreateAsync(keyspace, settings, context.RequestAborted).ConfigureAwait(false)).ConfigureAwait(false);
    }

    private async Task DeleteKeyspaceAsync(HttpContext context, Parameters parameters, string keyspace)
    {
        // A script whose variable for the key is empty must not delete everything.
        if (parameters.Text("confirm") != keyspace)
        {
            throw new BadRequestException($"This deletes the keyspace and all its keys. Add '?confirm={keyspace}' to do it.");
        }

        parameters.ThrowIfUnknown();
        var client = await OpenAsync(context, parameters).ConfigureAwait(false);
        await WriteAsync(context, client, await client.Catalog.DeleteAsync(keyspace, context.RequestAborted).ConfigureAwait(false)).ConfigureAwait(false);
    }
}
