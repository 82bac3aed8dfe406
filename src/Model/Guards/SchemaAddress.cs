using System.Globalization;
using System.Text;

namespace Quicksilver.Model;

/// <summary>The URIs of "$id" and "$ref", as text. <see cref="Uri"/> is not used: what it normalises depends on the runtime and the operating system.</summary>
internal static class SchemaAddress
{
    /// <summary>Longest address without its fragment, characters.</summary>
    public const int MaxLength = 1_000;

    public static (string Address, string Fragment) SplitFragment(string uri) => uri.Split('#', 2) is [var address, var fragment] ? (address, fragment) : (uri, "");

    /// <summary>A reference as seen from an address, both without a fragment. Source: RFC 3986, section 5.2.</summary>
    public static string Resolve(string from, string reference)
    {
        var (scheme, authority, path, query) = Split(reference);
        var outer = Split(from);
        if (scheme.Length == 0 && authority.Length == 0)
        {
            authority = outer.Authority;
            query = path.Length == 0 && query.Length == 0 ? outer.Query : query;
            path = path.Length == 0 ? outer.Path
                : path[0] == '/' ? path
                : authority.Length > 0 && outer.Path.Length == 0 ? $"/{path}"
                : outer.Path[..(outer.Path.LastIndexOf('/') + 1)] + path;
        }

        return (scheme.Length == 0 ? outer.Scheme : scheme) + authority + WithoutDots(path) + query;
    }

    /// <summary>Each part has its delimiter.</summary>
    private static (string Scheme, string Authority, string Path, string Query) Split(string uri)
    {
        var query = uri.IndexOf('?', StringComparison.Ordinal) is >= 0 and var mark ? mark : uri.Length;
        var authority = uri.AsSpan(0, query).IndexOfAny(':', '/') is > 0 and var colon && uri[colon] == ':' ? colon + 1 : 0;
        var path = !uri.AsSpan(authority).StartsWith("//", StringComparison.Ordinal) ? authority
            : uri.IndexOf('/', authority + 2, query - authority - 2) is >= 0 and var slash ? slash
            : query;
        return (uri[..authority], uri[authority..path], uri[path..query], uri[query..]);
    }

    private static string WithoutDots(string path)
    {
        var segments = path.Split('/');
        var kept = new List<string>();
        foreach (var segment in segments)
        {
            if (segment is not ("." or ".."))
            {
                kept.Add(segment);
            }
            else if (segment == ".." && kept is not ([] or [""]))
            {
                kept.RemoveAt(kept.Count - 1);
            }
        }

        return string.Join('/', kept) + (segments[^1] is "." or ".." ? "/" : "");
    }

    /// <summary>Without its percent escapes. A '%' that does not start one stays.</summary>
    public static string Unescape(string fragment)
    {
        var bytes = Encoding.UTF8.GetBytes(fragment);
        var length = 0;
        for (var i = 0; i < bytes.Length; i++)
        {
            var isEscape = bytes[i] == '%' && i + 2 < bytes.Length && char.IsAsciiHexDigit((char)bytes[i + 1]) && char.IsAsciiHexDigit((char)bytes[i + 2]);
            bytes[length++] = isEscape ? byte.Parse(bytes.AsSpan(i + 1, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture) : bytes[i];
            i += isEscape ? 2 : 0;
        }

        return Encoding.UTF8.GetString(bytes, 0, length);
    }
}
