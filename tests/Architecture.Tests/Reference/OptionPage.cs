using System.Reflection;
using Quicksilver.Client;
using Quicksilver.Configuration;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;

namespace Quicksilver.Architecture.Tests.Reference;

/// <summary>docs/reference/options.md and errors.md, from the public types of the packages and their comments.</summary>
internal static class OptionPage
{
    private static readonly (string Heading, object Options)[] s_options =
    [
        ("Settings and flags", new QuicksilverConfigurationOptions()), ("Client", new QuicksilverClientOptions()),
        ("Reads", new ReadOptions()), ("Writes", new WriteOptions()), ("Scans", new ScanOptions()), ("Watches", new WatchOptions()),
        ("Replacements", new ReplaceOptions()), ("Tables", new TableOptions<object>()),
        ("Keyspaces", new KeyspaceSettings()), ("Embedded replica", new QuicksilverReplicaOptions()),
    ];

    public static Page WriteOptions()
    {
        var page = new Page("Options of the packages", "An invalid option throws an `ArgumentException` that names it, and its valid range.");
        foreach (var (heading, options) in s_options)
        {
            page.Add($"## {heading}").Add($"The properties of `{options.GetType().Name.Replace("`1", "<T>")}`.").Table(
                ["option", "default", "meaning"],
                options.GetType().GetProperties(BindingFlags.Instance | BindingFlags.Public).OrderBy(option => option.MetadataToken)
                    .Select(option => new[] { $"`{option.Name}`", DefaultOf(option, options), Page.Summary(option) }));
        }

        return page;
    }

    /// <summary>Empty for an option that is not set; its summary says what that means.</summary>
    private static string DefaultOf(PropertyInfo option, object options) => (option.CanRead ? option.GetValue(options) : null) switch
    {
        bool flag => flag ? "`true`" : "`false`",
        Enum member => $"`{member}`",
        (int or long or TimeSpan) and var value => Page.Quantity(value, option.Name.Contains("Bytes", StringComparison.Ordinal)),
        _ => "",
    };

    public static Page WriteErrors() =>
        new Page("Errors", "A call that fails throws a `QuicksilverException`. The [HTTP and gRPC API](../api.md) has the same codes.")
            .Add("## Outcome").Add("`Outcome` says whether a write has happened.")
            .Table(["`Outcome`", "meaning"], Members<WriteOutcome>().Select(one => new[] { $"`{one.Value}`", one.Summary }))
            .Add("## Code").Add("If `IsTransient` is true, the same call may succeed later.")
            .Table(
                ["`Code`", "`IsTransient`", "cause, and what to do"],
                Members<QuicksilverErrorCode>().Select(one =>
                    new[] { $"`{one.Value}`", new QuicksilverException(one.Value, "").IsTransient ? "yes" : "no", one.Summary }))
            .Add("## Reasons")
            .Add("Some errors have reasons that are more exact than their code. HTTP lists them in the field `reasons`, and gRPC in the "
                + "trailer `quicksilver-reasons`. Ignore a reason that you do not know.")
            .Table(
                ["reason", "meaning"],
                Enum.GetNames<ErrorReasons>().Skip(1).Select(name => new[] { $"`{name}`", Page.Summary(typeof(ErrorReasons).GetField(name)!) }));

    private static IEnumerable<(T Value, string Summary)> Members<T>()
        where T : struct, Enum => Enum.GetValues<T>().Select(value => (value, Page.Summary(typeof(T).GetField($"{value}")!)));
}
