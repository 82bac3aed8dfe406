using Microsoft.AspNetCore.Http;
using Quicksilver.Core;

namespace Quicksilver.Api;

/// <summary>What a node says of itself, and of who asks.</summary>
internal sealed class NodeAnswers(IApiNode node, HttpApi http)
{
    /// <summary>Answers with the state of the node.</summary>
    public Task StatusAsync(HttpContext context) => http.AnswerAsync(context, async () =>
    {
        var status = await node.StatusAsync(context).ConfigureAwait(false);
        await HttpApi.WriteJsonAsync(context, HttpApi.Json, json =>
        {
            json.WriteString("node", status.Node.Value);
            json.WriteString("region", status.Region.Value);
            json.WriteString("cluster", status.Cluster.ToString());
            json.WriteNumber("revision", status.Position.Revision.Value);
            json.WriteString("state", status.State);
            json.WriteString("version", status.Version);
            if (status.Lag is { } lag)
            {
                json.WriteNumber("lagSeconds", Math.Round(lag.TotalSeconds, 3));
            }
        }).ConfigureAwait(false);
    });

    /// <summary>Answers with what the caller may do.</summary>
    public Task AccessAsync(HttpContext context) => http.AnswerAsync(context, async () =>
    {
        var caller = await node.FindCallerAsync(context).ConfigureAwait(false);
        await HttpApi.WriteJsonAsync(context, HttpApi.Json, json =>
        {
            if (caller is { } known)
            {
                json.WriteString("principal", PrincipalSet.Shown(known.Principal));
                json.WriteStartArray("principals");
                Array.ForEach(PrincipalSet.NamesOf(known.Principal), json.WriteStringValue);
                json.WriteEndArray();
            }

            json.WriteStartArray("rights");
            foreach (var right in caller?.Rights ?? ["everything"])
            {
                json.WriteStringValue(right);
            }

            json.WriteEndArray();
        }).ConfigureAwait(false);
    });
}
