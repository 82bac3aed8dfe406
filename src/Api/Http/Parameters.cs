using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>The parameters and headers of one request. One that nobody asked for is an error: it may have been a condition.</summary>
internal sealed class Parameters(HttpContext context, IReadOnlyList<(string Name, byte[] Value)> query)
{
    public const string SessionHeader = "Quicksilver-Session";
    public const string OperationHeader = "Quicksilver-Operation";
    public const string MetadataHeader = "Quicksilver-Metadata";
    public const string ExpiresHeader = "Quicksilver-Expires";

    /// <summary>Headers that decide whether a write happens, and what it writes: with a range, the body is only a part of the value.</summary>
    private static readonly string[] Conditions = ["If-Match", "If-None-Match", "If-Modified-Since", "If-Unmodified-Since", "Content-Range", OperationHeader, ExpiresHeader];

    /// <summary>With these, libraries send one method in the name of another.</summary>
    private static readonly string[] Overrides = ["X-HTTP-Method-Override", "X-HTTP-Method", "X-Method-Override"];

    // Null where there is nothing to check: without a query, and in a read. Most requests are both.
    private readonly HashSet<string>? _known = query.Count > 0 ? [] : null;
    private readonly HashSet<string>? _heeded = context.Request.Method is "GET" or "HEAD" ? null : [];

    public byte[]? Bytes(string name)
    {
        _known?.Add(name);
        byte[]? found = null;
        foreach (var (other, value) in query)
        {
            if (other == name)
            {
                found = found is null ? value : throw new BadRequestException($"The parameter '{name}' is there twice.");
            }
        }

        return found;
    }

    public List<Key> Keys(string name)
    {
        _known?.Add(name);
        return [.. query.Where(parameter => parameter.Name == name).Select(parameter => Key.From(parameter.Value))];
    }

    /// <summary>All values of a parameter that may be repeated.</summary>
    public List<ReadOnlyMemory<byte>> All(string name)
    {
        _known?.Add(name);
        return [.. query.Where(parameter => parameter.Name == name).Select(parameter => (ReadOnlyMemory<byte>)parameter.Value)];
    }

    /// <summary>The prefixes of a watch; an empty one stands for all keys.</summary>
    public static List<Key> ReadPrefixes(IReadOnlyList<ReadOnlyMemory<byte>> prefixes) => [.. prefixes.Select(prefix => prefix.Length switch
    {
        0 => default,
        > Limits.MaxKeyBytes => throw new BadRequestException($"The prefix has {prefix.Length} bytes; the limit is {Limits.MaxKeyBytes}."),
        _ => Key.From(prefix.Span),
    })];

    public string? Text(string name) => Bytes(name) is { } bytes ? Encoding.UTF8.GetString(bytes) : null;

    /// <summary>A flag: there without a value, or true or false.</summary>
    public bool Flag(string name) => Text(name) switch
    {
        null or "false" => false,
        "" or "true" => true,
        var other => throw new BadRequestException($"{name} is '{other}'; it must be true or false."),
    };

    public int Number(string name, int otherwise, int max) => Text(name) is not { } text
        ? otherwise
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0 && number <= max
            ? number
            : throw new BadRequestException($"{name} is '{text}'; it must be a number from 1 to {max}.");

    public Revision? Revision(string name) => Text(name) is not { } text
        ? null
        : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
            ? new(revision)
            : throw new BadRequestException($"{name} is '{text}'; it must be a revision.");

    public TimeSpan? Seconds(string name) => Text(name) is not { } text
        ? null
        : double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds) && seconds >= 0 && seconds < TimeSpan.MaxValue.TotalSeconds
            ? TimeSpan.FromSeconds(seconds)
            : throw new BadRequestException($"{name} is '{text}'; it must be a number of seconds.");

    public string? Header(string name)
    {
        _heeded?.Add(name);
        return context.Request.Headers.TryGetValue(name, out var value) ? value.ToString() : null;
    }

    public SessionToken? Session() => ReadSession(Header(SessionHeader));

    /// <summary>Null for no session.</summary>
    public static SessionToken? ReadSession(string? text) => string.IsNullOrEmpty(text)
        ? null
        : SessionToken.TryParse(text, out var token) ? token : throw new BadRequestException("The session is not one that a response had: it was changed or cut off.");

    public static OperationId? ReadOperation(string? text) => string.IsNullOrEmpty(text)
        ? null
        : OperationId.TryParse(text, out var id)
            ? id
            : throw new BadRequestException("The operation ID is invalid. Use the one of an earlier response, or 16 hexadecimal digits of the time in milliseconds and 32 random ones.");

    public static WatchCursor? ReadCursor(string? text) => string.IsNullOrEmpty(text)
        ? null
        : WatchCursor.TryParse(text, out var cursor) ? cursor : throw new BadRequestException("The cursor is not one that a watch had: it was changed or cut off.");

    /// <summary>Large values are left out: a node has no memory for those of everybody who asks.</summary>
    public ReadOptions Read() => new()
    {
        WithLargeValues = false,
        Consistency = Text("consistency") switch
        {
            null or "session" => ReadConsistency.Session,
            "eventual" => ReadConsistency.Eventual,
            "linearizable" => ReadConsistency.Linearizable,
            var other => throw new BadRequestException($"consistency is '{other}'; it must be session, eventual or linearizable."),
        },
        Deadline = Seconds("timeout"),
    };

    public WriteOptions Write() => new() { SkipUnchanged = Flag("skipUnchanged"), OverrideGuard = Flag("overrideGuard"), Deadline = Seconds("timeout"), OperationId = ReadOperation(Header(OperationHeader)) };

    /// <summary>The conditions of a write that HTTP has headers for: in the options where they mean one revision, else beside them.</summary>
    /// <param name="takesRevisions">True if a tag without a history is a revision of whichever history the hub has. Such a caller must name one revision.</param>
    public (WriteOptions Options, TagCondition? Condition) Conditional(WriteOptions options, bool takesRevisions)
    {
        var (match, noneMatch) = (Tags("If-Match"), Tags("If-None-Match"));
        var tag = match is null ? null : EntityTag.Parse(match);
        var isAbsent = noneMatch == "*" && HttpMethods.IsPut(context.Request.Method) && tag is not { Revision.Value: not 0 };
        if ((match is not null && tag is null) || (noneMatch is not null && !isAbsent))
        {
            if (takesRevisions || options.OperationId is not null)
            {
                // Another try could compare with another revision, and would be another write for the hub.
                var where = takesRevisions ? "Here" : $"With {OperationHeader},";
                throw new BadRequestException($"{where} the condition must be one ETag in If-Match, or 'If-None-Match: *' of a PUT. Read the key, and send its ETag.");
            }

            return (options, new(match, noneMatch));
        }

        if (tag is not { } one)
        {
            return (isAbsent ? options with { IfAbsent = true } : options, null);
        }

        // Revision 0 is not the tag of a value: it asks that the key does not exist, which means the same in every history.
        var isOfAnyHistory = !one.History.IsRestored && (takesRevisions || one.Revision.Value == 0);
        return (options with { IfAbsent = isAbsent, IfRevision = one.Revision, IfHistory = isOfAnyHistory ? default : one.History }, null);
    }

    private string? Tags(string name) => Header(name)?.Trim() is not { } tags
        ? null
        : EntityTagHeaderValue.TryParseStrictList([tags], out var parsed) && parsed.Count > 0
            ? tags
            : throw new BadRequestException($"{name} must be '*' or the ETags of responses with their quotes, for example '\"17\"'.");

    /// <summary>Whether the client has this value already.</summary>
    public bool Has(EntityTag tag) => Header("If-None-Match") is { } tags && tag.IsIn(tags);

    /// <summary>Whether the client wants another value than this one.</summary>
    public bool WantsOther(EntityTag tag) => Header("If-Match") is { } tags && !tag.IsIn(tags);

    public void ThrowIfUnknown()
    {
        foreach (var (name, _) in query)
        {
            if (!_known!.Contains(name))
            {
                throw new BadRequestException($"There is no parameter '{name}' here. Known: {string.Join(", ", _known.Order())}.");
            }
        }

        foreach (var name in Overrides)
        {
            if (context.Request.Headers.TryGetValue(name, out var method) && !HttpMethods.Equals(method.ToString(), context.Request.Method))
            {
                throw new BadRequestException($"The header {name} is not possible here. Send the request with the method that it means.");
            }
        }

        if (HttpMethods.IsPost(context.Request.Method) && context.Request.Headers[MetadataHeader].ToString().Length > 0)
        {
            throw new BadRequestException($"The header {MetadataHeader} is not possible here. In a transaction, each mutation has its metadata.");
        }

        if (_heeded is not null && Array.Find(Conditions, name => !_heeded.Contains(name) && context.Request.Headers.ContainsKey(name)) is { } ignored)
        {
            throw new BadRequestException($"The header {ignored} is not possible here.");
        }
    }
}
