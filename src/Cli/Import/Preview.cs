using System.Text.Json;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>Prints what a command would change, with a line for each key as a watch would print it.</summary>
internal static class Preview
{
    /// <summary>Prints what would happen to a key.</summary>
    /// <param name="detail">Follows the key in the output for people.</param>
    /// <param name="writeDetail">Adds the same to the output for scripts.</param>
    public static void Say(Invocation run, string what, Key key, string detail = "", Action<Utf8JsonWriter>? writeDetail = null)
    {
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteString("event", what);
                RowJson.WriteBytes(json, "key", key.Span);
                writeDetail?.Invoke(json);
            });
        }
        else
        {
            run.WriteLines($"{what}\t{Terminal.Line(key.ToString())}{detail}");
        }
    }
}
