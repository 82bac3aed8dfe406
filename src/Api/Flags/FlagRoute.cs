using System.Text;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>What an OFREP request asks for, by its URL and headers.</summary>
/// <param name="Prefixes">The layers, of which later ones win; empty for the whole keyspace.</param>
internal sealed record FlagRoute(string Keyspace, IReadOnlyList<string> Prefixes)
{
    public const string Root = "/flags";

    /// <summary>For providers that drop the path of their base URL, as the one for .NET does.</summary>
    public const string BareRoot = "/ofrep";

    private const string KeyspaceHeader = "Quicksilver-Keyspace";
    private const string PrefixesHeader = "Quicksilver-Prefixes";

    /// <summary>Null for all flags, and for a stream.</summary>
    public Key? Name { get; private init; }

    public bool IsStream { get; private init; }

    /// <summary>Path and query of the stream of these flags. An <c>EventSource</c> sends no headers.</summary>
    public string StreamUri =>
        $"{Root}/{Keyspace}?watch{string.Concat(Prefixes.Select(prefix => $"&prefix={Uri.EscapeDataString(prefix)}"))}";

    private static ReadOnlySpan<byte> Evaluate => "/ofrep/v1/evaluate/flags"u8;

    /// <summary>Throws <see cref="BadRequestException"/>.</summary>
    /// <param name="raw">Path and query as the client sent them.</param>
    /// <param name="node">Null outside of a node, which has neither streams nor <see cref="BareRoot"/>.</param>
    public static (FlagRoute Route, Parameters Parameters) Parse(HttpContext context, string raw, IFlagAccess? node)
    {
        var isBare = node is not null && RequestTarget.IsBelow(raw, BareRoot);
        var target = RequestTarget.Parse(raw, isBare ? "" : Root);
        var parameters = new Parameters(context, target.Query);
        var named = parameters.Header(KeyspaceHeader);
        var keyspace = isBare ? named ?? node!.DefaultKeyspace : target.Keyspace ?? throw NotFound();
        if (named is not null && named != keyspace)
        {
            throw new BadRequestException($"The URL and the header {KeyspaceHeader} name different keyspaces. Remove the header.");
        }

        byte[] path = [.. isBare ? "/ofrep/"u8 : "/"u8, .. target.Key ?? []];
        var at = path.AsSpan().IndexOf(Evaluate);
        if (at < 0 && !isBare && node is not null && parameters.Flag("watch"))
        {
            var listed = parameters.All("prefix").Select(prefix => TextOf(prefix.Span)).ToList();
            return (new(keyspace, PrefixesOf(path, parameters, listed)) { IsStream = true }, parameters);
        }

        if (at < 0 || (isBare && at > 0) || path.AsSpan(at + Evaluate.Length) is not ([] or [(byte)'/', _, ..]))
        {
            throw NotFound();
        }

        var rest = path.AsSpan(at + Evaluate.Length);
        var name = rest.IsEmpty ? default(Key?) : Key.From(rest[1..]);
        return (new(keyspace, PrefixesOf(path.AsSpan(0, at), parameters, [])) { Name = name }, parameters);
    }

    /// <param name="path">What follows the keyspace in the base URL.</param>
    /// <param name="prefixes">Those of the query.</param>
    private static List<string> PrefixesOf(ReadOnlySpan<byte> path, Parameters parameters, List<string> prefixes)
    {
        // Some providers remove a slash at the end of their base URL, and others add a second one.
        path = path.Trim((byte)'/');
        var header = Split(parameters.Header(PrefixesHeader) ?? "");
        if (new[] { !path.IsEmpty, header.Length > 0, prefixes.Count > 0 }.Count(isUsed => isUsed) > 1)
        {
            throw new BadRequestException($"Prefixes are given twice. Put one into the URL, or all into the header {PrefixesHeader}.");
        }

        prefixes.AddRange(path.IsEmpty ? header.Select(Uri.UnescapeDataString) : [$"{TextOf(path)}/"]);
        if (prefixes.Count > Limits.MaxWatchPrefixes)
        {
            throw new BadRequestException($"There are {prefixes.Count} prefixes; the limit is {Limits.MaxWatchPrefixes}.");
        }

        return prefixes.Exists(prefix => Encoding.UTF8.GetByteCount(prefix) >= Limits.MaxKeyBytes)
            ? throw new BadRequestException($"A prefix must be shorter than a key, whose limit is {Limits.MaxKeyBytes} bytes.")
            : prefixes;
    }

    /// <summary>A comma at the start stands for the empty prefix, which has the keys of no other layer.</summary>
    private static string[] Split(string header)
    {
        var listed = header.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return header.TrimStart().StartsWith(',') ? ["", .. listed] : listed;
    }

    private static string TextOf(ReadOnlySpan<byte> prefix) =>
        Utf8.IsValid(prefix) ? Encoding.UTF8.GetString(prefix) : throw new BadRequestException("A prefix of flags must be text in UTF-8.");

    private static BadRequestException NotFound() => new(
        "There is nothing at this path. Keys are at /v1/KEYSPACE/KEY, "
        + "and flags are evaluated with POST /flags/KEYSPACE/ofrep/v1/evaluate/flags[/KEY].",
        StatusCodes.Status404NotFound);
}
