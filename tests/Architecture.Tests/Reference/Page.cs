using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Quicksilver.Core;

namespace Quicksilver.Architecture.Tests.Reference;

/// <summary>A page of Markdown, and the texts that the generators take from the code.</summary>
internal sealed partial class Page(string title, string introduction)
{
    private static readonly Dictionary<Assembly, ILookup<string, XElement>> s_comments = [];

    private readonly List<string> _blocks = [$"# {title}", introduction];

    public Page Add(string block)
    {
        _blocks.Add(block);
        return this;
    }

    /// <summary>Adds nothing without rows.</summary>
    public Page Table(string[] header, IEnumerable<string[]> rows)
    {
        static string Line(IEnumerable<string> cells) =>
            $"| {string.Join(" | ", cells.Select(cell => cell.Replace("|", "\\|", StringComparison.Ordinal)))} |".Replace("  ", " ", StringComparison.Ordinal);
        var lines = rows.Select(Line).ToList();
        return lines.Count == 0 ? this : Add(string.Join('\n', [Line(header), Line(header.Select(_ => "---")), .. lines]));
    }

    public override string ToString() => string.Join("\n\n", _blocks) + "\n";

    /// <summary>The summary of a member's XML comment. Throws if it has none.</summary>
    public static string Summary(MemberInfo member) =>
        Comment(member, "summary") ?? throw new InvalidOperationException($"{member.DeclaringType?.Name}.{member.Name} needs a summary.");

    public static string? Comment(MemberInfo member, string tag)
    {
        var type = member.DeclaringType!;
        if (!s_comments.TryGetValue(type.Assembly, out var comments))
        {
            s_comments[type.Assembly] = comments = XDocument.Load(Path.ChangeExtension(type.Assembly.Location, "xml"), LoadOptions.PreserveWhitespace)
                .Descendants("member").ToLookup(one => one.Attribute("name")!.Value[2..]);
        }

        return comments[$"{type.FullName!.Split('[')[0]}.{member.Name}"].Elements(tag).FirstOrDefault() is { } element
            ? Blanks().Replace(string.Concat(element.Nodes().Select(node => Markdown(node, type))), " ").Trim()
            : null;
    }

    private static string Markdown(XNode node, Type type) => node switch
    {
        XText text => Escape(text.Value),
        XElement link when link.Attribute("cref") is { } name => $"`{NameOf(name.Value, type)}`",
        XElement code => $"`{code.Attributes().FirstOrDefault()?.Value ?? code.Value}`",
        _ => "",
    };

    /// <summary>A member of another type is named with that type.</summary>
    private static string NameOf(string reference, Type type) => reference.Split('(', '`')[0].Split('.') is [.., var owner, var member]
        && reference[0] != 'T' && owner != type.Name
        ? $"{owner}.{member}"
        : reference.Split('(', '`')[0].Split('.')[^1];

    public static string Escape(string text) =>
        text.Replace("*", "\\*", StringComparison.Ordinal).Replace("<", "&lt;", StringComparison.Ordinal);

    /// <summary>A time as users write it, or a number.</summary>
    public static string Quantity(object value, bool isBytes) => value switch
    {
        TimeSpan time => $"`{Durations.Format(time)}`",
        long bytes when isBytes && bytes > 0 && bytes % (1L << 20) == 0 && Math.Min(50, (int)long.TrailingZeroCount(bytes) / 10 * 10) is var shift =>
            $"{bytes >> shift} {"MGTP"[(shift / 10) - 2]}iB",
        _ => string.Create(CultureInfo.InvariantCulture, $"{value:N0}"),
    };

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();
}
