using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>A request for <c>GET /v1/kv/KEY</c>. As in Consul, a flag counts with any value, and unknown parameters are ignored.</summary>
/// <param name="Path">The key, or the prefix of a list.</param>
internal sealed partial record ConsulQuery(byte[] Path)
{
    /// <summary>Source: Consul's default and limit of a blocking query.</summary>
    private static readonly TimeSpan DefaultWait = TimeSpan.FromMinutes(5), MaxWait = TimeSpan.FromMinutes(10);

    public bool IsList { get; private init; }

    public bool IsKeysOnly { get; private init; }

    public bool IsRaw { get; private init; }

    public bool AllowsStale { get; private init; }

    /// <summary>Ends the names of a list of keys; empty for none.</summary>
    public byte[] Separator { get; private init; } = [];

    /// <summary>What the client has seen; null if the query does not block.</summary>
    public ConsulIndex? Index { get; private init; }

    public TimeSpan Wait { get; private init; }

    /// <summary>The secret in the URL; empty for none. Internal, so that <see cref="ToString"/> leaves it out.</summary>
    internal string Token { get; private init; } = "";

    /// <summary>Throws <see cref="BadRequestException"/> for every other request.</summary>
    /// <param name="raw">Path and query as the client sent them.</param>
    public static ConsulQuery Parse(HttpContext context, string raw)
    {
        if (raw.Length > HttpRules.MaxTargetBytes)
        {
            throw new BadRequestException($"The URL has {raw.Length} bytes; the limit is {HttpRules.MaxTargetBytes}.", StatusCodes.Status414UriTooLong);
        }

        // Not 404: a client takes that for an empty result.
        if (!RequestTarget.IsBelow(raw, "/v1/kv"))
        {
            throw new BadRequestException(
                "This port of Quicksilver serves only Consul's KV reads, GET /v1/kv/KEY. It has no sessions, transactions, catalog or agent.", StatusCodes.Status501NotImplemented);
        }

        if (!HttpRules.IsRead(context.Request))
        {
            context.Response.Headers.Allow = "GET, HEAD";
            throw new BadRequestException("This port of Quicksilver only reads. Write with qs, or through the node's HTTP port.", StatusCodes.Status405MethodNotAllowed);
        }

        var target = RequestTarget.Parse(raw);
        byte[]? Find(string name) => target.Query.FirstOrDefault(parameter => parameter.Name == name).Value;
        string Text(string name) => Encoding.UTF8.GetString(Find(name) ?? []);
        var isList = (Find("keys") ?? Find("recurse")) is not null;
        var path = target.Key ?? [];
        if (path.Length > Limits.MaxKeyBytes || (path.Length == 0 && !isList))
        {
            throw new BadRequestException(
                path.Length == 0 ? "Missing key name. Add ?recurse or ?keys to read all keys." : $"The key has {path.Length} bytes; the limit is {Limits.MaxKeyBytes}.");
        }

        return new(path)
        {
            IsList = isList, IsKeysOnly = Find("keys") is not null, IsRaw = !isList && Find("raw") is not null, AllowsStale = Find("stale") is not null,
            Separator = Find("separator") ?? [], Index = ReadIndex(Text("index")), Wait = ReadWait(Text("wait")),
            Token = Text("token").Trim(),
        };
    }

    /// <summary>Whether a change that a watch of <see cref="Path"/> delivers can change the answer.</summary>
    public bool IsAffectedBy(Change change) => IsList || change switch
    {
        Change.Put put => put.Key.Span.SequenceEqual(Path),
        Change.Deleted deleted => deleted.Key.Span.SequenceEqual(Path),
        Change.PrefixDeleted all => Path.AsSpan().StartsWith(all.Prefix.Span),
        _ => true,
    };

    private static ConsulIndex? ReadIndex(string text) => text.Length == 0 ? null
        : !ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var index) ? throw new BadRequestException("Invalid index. Send the X-Consul-Index of an earlier response.")
        : index == 0 ? null : new ConsulIndex(index);

    /// <summary>A duration as Go writes it, such as <c>1m30s</c>, which is not the form of our settings.</summary>
    private static TimeSpan ReadWait(string text)
    {
        if (text is "" or "0")
        {
            return DefaultWait;
        }

        if (GoDuration().Match(text) is not { Success: true } match)
        {
            throw new BadRequestException("Invalid wait time. Write a number with a unit, such as 500ms, 30s or 5m.");
        }

        var seconds = match.Groups[1].Captures.Zip(match.Groups[2].Captures).Sum(part => double.Parse(part.First.ValueSpan, CultureInfo.InvariantCulture) * part.Second.Value switch
        {
            "h" => 3_600, "m" => 60, "s" => 1, "ms" => 1e-3, "ns" => 1e-9, _ => 1e-6,
        });
        return seconds == 0 ? DefaultWait : TimeSpan.FromSeconds(Math.Min(seconds, MaxWait.TotalSeconds));
    }

    [GeneratedRegex(@"\A(?:([0-9]{1,20}(?:\.[0-9]{1,20})?)(ns|us|\u00b5s|ms|s|m|h)){1,6}\z")]
    private static partial Regex GoDuration();
}
