using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Client;
using Quicksilver.Model;
using Register = System.Func<System.CommandLine.Command, System.Func<System.CommandLine.ParseResult, Quicksilver.Cli.Invocation, System.Threading.Tasks.Task<int>>, System.CommandLine.Command>;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs flag list|show|on|off|percent|target|variant|eval</c></summary>
internal static class FlagCommands
{
    /// <summary>Each attempt that fails is the success of another writer.</summary>
    private const int MaxAttempts = 100;

    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true, NewLine = "\n", Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private static readonly JsonSerializerOptions Compact = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private static readonly ReadOptions Read = new() { WithLargeValues = false };

    public static Command Build(Register add) => new("flag", "Shows, changes and evaluates feature flags")
    {
        List(add), Show(add), Switch(add, isOn: true), Switch(add, isOn: false), Percent(add), Target(add), Variant(add), Evaluate(add),
    };

    /// <summary>The arguments that name a flag.</summary>
    private sealed class Place
    {
        public Argument<string> Keyspace { get; } = ValueCommands.KeyspaceArgument();

        public Argument<string> Flag { get; } = new("flag") { Description = "Name of the flag, which is its key" };

        public (IKeyspace Keyspace, string Name) Of(ParseResult parsed, Invocation run) => (run.Client.Keyspace(parsed.GetRequiredValue(Keyspace)), parsed.GetRequiredValue(Flag));
    }

    private static Option<string[]> Repeated(string name, string what) => new(name) { Description = $"{what}; repeat it for more", HelpName = "NAME" };

    private static Command List(Register add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var prefix = new Option<string?>("--prefix") { Description = "Only flags whose names begin with this" };
        return add(new Verb("list", "Lists the flags of a keyspace", "qs flag list flags") { keyspace, prefix }, async (parsed, run) =>
        {
            run.EndWithReader();
            var table = new TextTable(("flag", 0), ("state", 0), ("filters", 1), ("variants", 2));
            var scan = new ScanOptions { Prefix = Encoding.UTF8.GetBytes(parsed.GetValue(prefix) ?? ""), Read = Read };
            await foreach (var row in run.Client.Keyspace(parsed.GetRequiredValue(keyspace)).ScanAsync(scan, run.Cancellation))
            {
                var name = row.Key.ToString();
                var flag = await TryReadAsync(run, name, row.Entry);
                var state = flag is null ? "invalid" : IsOn(flag) ? "on" : "off";
                string[] filters = flag is null ? [] : [.. FlagEdits.Filters(flag).Select(filter => FlagEdits.Text(filter, "name") ?? "")];
                string[] variants = [.. (flag?["variants"] as JsonArray ?? []).Select(variant => FlagEdits.Text(variant, "name") ?? "")];
                if (run.Json)
                {
                    run.WriteLine(JsonSerializer.Serialize(new { flag = name, state, filters, variants, revision = row.Entry.Revision.Value }, Compact));
                }
                else
                {
                    table.Add(name, state, string.Join(", ", filters), string.Join(", ", variants));
                }
            }

            if (!run.Json)
            {
                run.Write(Encoding.UTF8.GetBytes(table.Render(run.Around.Width)));
            }

            return ExitCodes.Ok;
        });
    }

    private static Command Show(Register add)
    {
        var place = new Place();
        return add(new Verb("show", "Prints the definition of a flag", "qs flag show flags checkout") { place.Keyspace, place.Flag }, async (parsed, run) =>
        {
            var (keyspace, name) = place.Of(parsed, run);
            if (await keyspace.GetAsync(name, Read, run.Cancellation) is not { } entry)
            {
                return NotFound(run, name);
            }

            if (await TryReadAsync(run, name, entry) is not { } flag)
            {
                return ExitCodes.Error;
            }

            run.WriteLine(flag.ToJsonString(run.Json ? Compact : Indented));
            return ExitCodes.Ok;
        });
    }

    private static Command Switch(Register add, bool isOn)
    {
        var (place, word) = (new Place(), isOn ? "on" : "off");
        var what = isOn ? "Turns a flag on, for those whom its filters select" : "Turns a flag off for all, and keeps its filters and variants";
        return add(
            new Verb(word, what, $"qs flag {word} flags checkout") { place.Keyspace, place.Flag },
            (parsed, run) => EditAsync(run, place.Of(parsed, run), flag => flag["enabled"] = isOn, isOn));
    }

    private static Command Percent(Register add)
    {
        var place = new Place();
        var percent = new Argument<string>("percent") { Description = "Share of the users, 0 to 100" };
        return add(new Verb("percent", "Rolls a flag out to a share of the users, always the same ones", "qs flag percent flags checkout 25") { place.Keyspace, place.Flag, percent }, (parsed, run) =>
        {
            var share = PercentOf(parsed.GetRequiredValue(percent));
            return EditAsync(run, place.Of(parsed, run), flag => FlagEdits.SetPercent(flag, share));
        });
    }

    private static Command Target(Register add)
    {
        var (place, users, groups) = (new Place(), Repeated("--user", "A user"), Repeated("--group", "A group"));
        var percent = new Option<string?>("--percent") { Description = "Share of the members of each group. Default 100" };
        var exclude = new Option<bool>("--exclude") { Description = "The flag is off for them, whatever else targets them" };
        var remove = new Option<bool>("--remove") { Description = "They are neither targeted nor excluded any more" };
        var verb = new Verb("target", "Turns a flag on or off for users and groups", "qs flag target flags checkout --user ada --group staff")
        {
            place.Keyspace, place.Flag, users, groups, percent, exclude, remove,
        };
        return add(verb, (parsed, run) =>
        {
            var (named, grouped, share) = (parsed.GetValue(users) ?? [], parsed.GetValue(groups) ?? [], parsed.GetValue(percent));
            var (excludes, removes) = (parsed.GetValue(exclude), parsed.GetValue(remove));
            var problem = named.Length + grouped.Length == 0 ? "Name at least one --user or --group."
                : excludes && removes ? "Use either --exclude or --remove."
                : share is not null && (grouped.Length == 0 || excludes || removes) ? "--percent is the share of a --group that is targeted. For all users, use qs flag percent."
                : null;
            var ofGroup = problem is null ? PercentOf(share ?? "100") : throw new ArgumentException(problem);
            return EditAsync(run, place.Of(parsed, run), flag => FlagEdits.Target(flag, named, grouped, removes ? null : !excludes, ofGroup), mustExist: removes);
        });
    }

    private static Command Variant(Register add)
    {
        var (place, users, groups) = (new Place(), Repeated("--user", "A user who gets it"), Repeated("--group", "A group that gets it"));
        var name = new Argument<string>("variant") { Description = "Name of the variant" };
        var value = new Option<string?>("--value") { Description = "Its value: JSON, or else text" };
        var range = new Option<string?>("--range") { Description = "The percentiles of the users who get it, such as 0-50", HelpName = "FROM-TO" };
        var isDefault = new Option<bool>("--default") { Description = "Users without another variant get it, if the flag is on for them" };
        var remove = new Option<bool>("--remove") { Description = "Removes the variant and its allocations" };
        var verb = new Verb("variant", "Adds, changes or removes a variant of a flag", "qs flag variant flags button green --value green --range 0-50")
        {
            place.Keyspace, place.Flag, name, value, range, users, groups, isDefault, remove,
        };
        return add(verb, (parsed, run) =>
        {
            var variant = parsed.GetRequiredValue(name) is { Length: > 0 } given ? given : throw new ArgumentException("The name of the variant is empty.");
            if (parsed.GetValue(remove))
            {
                return new Option[] { value, range, users, groups, isDefault }.Any(option => parsed.GetResult(option) is { Implicit: false })
                    ? throw new ArgumentException("--remove removes the whole variant, and takes no other option.")
                    : EditAsync(run, place.Of(parsed, run), flag => FlagEdits.RemoveVariant(flag, variant), mustExist: true);
            }

            var content = parsed.GetValue(value) is { } text ? FlagEdits.ValueOf(text) : null;
            var share = RangeOf(parsed.GetValue(range));
            return EditAsync(
                run, place.Of(parsed, run),
                flag => FlagEdits.SetVariant(flag, variant, content?.DeepClone(), share, parsed.GetValue(users) ?? [], parsed.GetValue(groups) ?? [], parsed.GetValue(isDefault)));
        });
    }

    private static Command Evaluate(Register add)
    {
        var (place, groups) = (new Place(), Repeated("--group", "A group of the user"));
        var user = new Option<string?>("--user") { Description = "The user, which is targetingKey in OpenFeature", HelpName = "NAME" };
        var verb = new Verb("eval", "Prints what a flag is for a user", "qs flag eval flags checkout --user ada --group staff") { place.Keyspace, place.Flag, user, groups };
        return add(verb, async (parsed, run) =>
        {
            var (keyspace, name) = place.Of(parsed, run);
            if (await keyspace.GetAsync(name, Read, run.Cancellation) is not { } entry)
            {
                return NotFound(run, name);
            }

            var flag = await FeatureFlag.ParseAsync(name, entry, TimeProvider.System);
            var result = await flag.EvaluateAsync(parsed.GetValue(user), parsed.GetValue(groups) ?? [], run.Cancellation);
            if (run.Json)
            {
                run.WriteJson(json => result.Write(json, mayRead: true));
            }
            else if (result.Problem is null)
            {
                run.WriteLine($"{(result.IsEnabled ? "on" : "off")}\t{result.Variant}\t{Encoding.UTF8.GetString(result.Value ?? [])}".TrimEnd('\t'));
            }

            return result.Problem is null ? ExitCodes.Ok : throw new InvalidDataException($"The flag '{name}' is invalid: {result.Problem}.");
        });
    }

    private static double PercentOf(string text) => double.TryParse(text.TrimEnd('%'), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var percent) && percent is >= 0 and <= 100
        ? percent
        : throw new ArgumentException($"'{text}' is not a percentage: write a number from 0 to 100, such as 12.5.");

    private static (double From, double To)? RangeOf(string? text) => text is null ? null
        : text.Split('-') is [var from, var to] && PercentOf(from) <= PercentOf(to) ? (PercentOf(from), PercentOf(to))
        : throw new ArgumentException($"--range is '{text}'; write FROM-TO with the lower number first, such as 0-50.");

    /// <summary>Changes a flag under the condition that it is as it was read, again if another writer was first. A new flag is on.</summary>
    /// <param name="isOn">The state, for an edit that changes nothing else.</param>
    private static async Task<int> EditAsync(Invocation run, (IKeyspace Keyspace, string Name) place, Action<JsonObject> edit, bool? isOn = null, bool mustExist = false)
    {
        var (keyspace, name) = place;
        for (var attempt = 1; ; attempt++)
        {
            var entry = await keyspace.GetAsync(name, ReadOptions.Linearizable with { WithLargeValues = false }, run.Cancellation);
            if (entry is null && mustExist)
            {
                return NotFound(run, name);
            }

            JsonObject flag;
            string text;
            IReadOnlyList<string> problems;
            try
            {
                flag = entry is null ? new(FlagJson.Names) { ["enabled"] = true } : Parse(entry);
                edit(flag);
                if (!flag.ContainsKey("id"))
                {
                    flag.Insert(0, "id", name);
                }

                // A word stays one: applications may compare with it.
                text = isOn is { } state && entry is not null && FlagJson.StateOf(entry.Value.Span) is not null
                    ? entry.Text.Contains('e', StringComparison.OrdinalIgnoreCase) ? (state ? "true" : "false") : (state ? "on" : "off")
                    : flag.ToJsonString(Compact);
                problems = await FindProblemsAsync(name, flag, mustBeValid: isOn != false);
            }
            catch (FormatException e)
            {
                throw new InvalidDataException($"The flag '{name}' is invalid: {e.Message}. Nothing was changed; correct it with qs put.");
            }

            var options = new WriteOptions
            {
                IfRevision = entry?.Revision ?? Revision.None, IfHistory = entry?.History ?? default, Metadata = entry?.Metadata ?? default, SkipUnchanged = true,
                TimeToLive = entry?.ExpiresAt is { } end ? TimeSpan.FromMilliseconds(Math.Max(1, (long)(end - TimeProvider.System.GetUtcNow()).TotalMilliseconds)) : null,
            };
            var result = await keyspace.PutAsync(name, text, options, run.Cancellation);
            if (result.Status == CommitStatus.ConditionFailed && attempt < MaxAttempts)
            {
                continue;
            }

            Warn(run, name, flag, problems);
            if (isOn is null && !IsOn(flag))
            {
                run.Warn($"'{name}' is off. This takes effect after qs flag on.");
            }

            return run.Report(result, $"{(entry is null ? "created" : "changed")} {name}");
        }
    }

    /// <param name="mustBeValid">False to turn a flag off, which must work whatever its filters are.</param>
    private static async Task<IReadOnlyList<string>> FindProblemsAsync(string name, JsonObject flag, bool mustBeValid)
    {
        try
        {
            return await FeatureFlag.FindProblemsAsync(name, flag);
        }
        catch (FormatException e) when (!mustBeValid)
        {
            return [e.Message];
        }
    }

    private static JsonObject Parse(Entry entry) => entry.IsLeftOut ? throw new FormatException($"it has more than {Limits.MaxValueBytes} bytes") : FlagJson.Parse(entry.Value.Span);

    private static bool IsOn(JsonObject flag) => bool.TryParse(flag["enabled"]?.ToString(), out var isOn) && isOn;

    /// <summary>Null for an invalid flag. Warns of that, and of all else that is wrong.</summary>
    private static async Task<JsonObject?> TryReadAsync(Invocation run, string name, Entry entry)
    {
        try
        {
            var flag = Parse(entry);
            Warn(run, name, flag, await FeatureFlag.FindProblemsAsync(name, flag));
            return flag;
        }
        catch (FormatException e)
        {
            run.Warn($"the flag '{name}' is invalid: {e.Message}.");
            return null;
        }
    }

    private static void Warn(Invocation run, string name, JsonObject flag, IReadOnlyList<string> problems)
    {
        foreach (var problem in problems)
        {
            run.Warn($"'{name}': {problem}. Nodes fail to evaluate this.");
        }

        var filters = FlagEdits.Filters(flag).ToList();
        if (filters.Exists(filter => FeatureFlag.IsFilter(FlagEdits.Text(filter, "name"), "Percentage")))
        {
            run.Warn($"'{name}': Microsoft.Percentage is random at every call. For a stable share of the users, remove it and use qs flag percent.");
        }

        if (filters.Count > 1 && FlagEdits.FindTargeting(flag) is not null && FlagEdits.Text(flag["conditions"], "requirement_type") is null)
        {
            run.Warn($"'{name}' is on if any one of its filters matches. Set conditions.requirement_type to All, or to Any if that is intended.");
        }

        if (FlagEdits.FindOverlap(flag) is var (first, second))
        {
            run.Warn($"'{name}': the ranges of the variants '{first}' and '{second}' overlap. Users in both get '{first}'.");
        }
    }

    private static int NotFound(Invocation run, string name) => Removal.NotFound(run, $"The flag '{name}' does not exist. See qs flag list.");
}
