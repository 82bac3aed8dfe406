using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;
using Register = System.Func<System.CommandLine.Command, System.Func<System.CommandLine.ParseResult, Quicksilver.Cli.Invocation, System.Threading.Tasks.Task<int>>, System.CommandLine.Command>;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs flag list|show|on|off|percent|target|segment|schedule|variant|set|eval|copy|delete</c></summary>
internal static class FlagCommands
{
    private static readonly JsonSerializerOptions Compact = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private static readonly ReadOptions Read = new() { WithLargeValues = false };

    public static Command Build(Register add) => new("flag", "Shows, changes and evaluates feature flags")
    {
        List(add), Show(add), Switch(add, isOn: true), Switch(add, isOn: false), Percent(add), Target(add), DefineSegment(add),
        Schedule(add), Variant(add), Annotate(add), Evaluate(add), FlagCopyCommand.Build(add), FlagDeleteCommand.Build(add),
    };

    /// <summary>The arguments that name a flag.</summary>
    private sealed class Place
    {
        public Argument<string> Keyspace { get; } = ValueCommands.KeyspaceArgument();

        public Argument<string> Flag { get; } = new("flag") { Description = "Name of the flag, which is its key" };

        /// <summary>For the commands that change the flag.</summary>
        public Option<bool> OverrideGuard { get; } = ValueCommands.OverrideGuard();

        public Option<bool> Now { get; } = WriteTarget.NowOption();

        public Option<bool> Exact { get; } = new("--exact") { Description = "Confirm a command that was refused as a likely mistake" };

        /// <summary>The users or groups of an option. A name of a directory, such as CN=ada,DC=shop, has commas of its own.</summary>
        public string[] NamesOf(ParseResult parsed, Option<string[]> option) => [.. (parsed.GetValue(option) ?? []).Select(name =>
            name.AsSpan().ContainsAny(',', ';') && !name.Contains('=') && !parsed.GetValue(Exact)
                ? throw new ArgumentException($"{option.Name} is '{name}'. For several names, repeat {option.Name}. If it is one name, add --exact.")
                : name)];

        public NamedFlag Of(ParseResult parsed, Invocation run) =>
            new(run, parsed.GetRequiredValue(Keyspace), parsed.GetRequiredValue(Flag));

        public async Task<int> EditAsync(ParseResult parsed, Invocation run, FlagEdit edit, bool mustExist = false)
        {
            var target = await FlagWrite.BeforeCommitAsync(edit, WriteTarget.OpenAsync(run, parsed.GetRequiredValue(Keyspace), parsed.GetValue(Now)));
            return await new FlagWrite(run, target, parsed.GetRequiredValue(Flag), edit, parsed.GetValue(OverrideGuard), parsed.GetValue(Exact))
                .RunAsync(mustExist);
        }
    }

    private static Option<string[]> Repeated(string name, string what) => new(name) { Description = $"{what}; repeat it for more", HelpName = "NAME" };

    private static Option<string?> By(string what) => new("--by")
    {
        Description = $"From now on, draw {what} by this attribute, such as org. With targetingKey, draw users again",
        HelpName = "ATTRIBUTE",
    };

    private static string[] GroupsOf(ParseResult parsed, string[] groups, Option<string[]> segments) =>
        [.. groups, .. FlagEdit.CheckedNames(parsed.GetValue(segments) ?? []).Select(Segment.NameOf)];

    private static Command DefineSegment(Register add)
    {
        var place = new Place();
        var name = new Argument<string>("segment") { Description = "Its name. Its key is segments/NAME; for an application with a prefix, give the whole key" };
        var where = new Option<string[]>("--where")
        {
            Description = $"ATTRIBUTE OPERATOR VALUE; repeat it, and all must hold. The operators are {SegmentOptions.Operators}. 'not' before one negates it",
            HelpName = "CONSTRAINT", Required = true,
        };
        var anyCase = new Option<bool>("--ignore-case") { Description = "Ignore case when comparing text" };
        var orMissing = new Option<bool>("--or-missing") { Description = "A caller who lacks an attribute meets its negated constraints" };
        var verb = new Verb(
            "segment", Needs.Write, "Defines a segment: the callers whose attributes meet all constraints",
            "qs flag segment flags pro --where 'country in DE,AT' --where 'app version>= 5.2.0'")
        {
            place.Keyspace, name, where, anyCase, orMissing, place.Exact, place.OverrideGuard, place.Now,
        };
        return add(verb, async (parsed, run) =>
        {
            var edit = new FlagEdit.Constrain([.. parsed.GetRequiredValue(where)
                .Select(text => SegmentOptions.ParseConstraint(text, parsed.GetValue(anyCase), parsed.GetValue(orMissing)))]);
            var key = Segment.NameOf(FlagEdit.CheckedNames([parsed.GetRequiredValue(name)])[0]);
            var target = await WriteTarget.OpenAsync(run, parsed.GetRequiredValue(place.Keyspace), parsed.GetValue(place.Now));
            return await new FlagWrite(run, target, key, edit, parsed.GetValue(place.OverrideGuard), parsed.GetValue(place.Exact))
                .RunAsync(mustExist: false);
        });
    }

    private static Command Annotate(Register add)
    {
        var place = new Place();
        var description = new Option<string?>("--description") { Description = "What it is for; '' removes it", HelpName = "TEXT" };
        var telemetry = new Option<bool>("--telemetry")
        {
            Description = "Let .NET applications emit an OpenTelemetry event with the user and the variant; --telemetry false ends that",
        };
        var verb = new Verb(
            "set", Needs.Write, "Sets the description or the telemetry of a flag", "qs flag set flags checkout --description 'One-page checkout'")
        {
            place.Keyspace, place.Flag, description, telemetry, place.OverrideGuard, place.Now,
        };
        return add(verb, (parsed, run) => new FlagEdit.Annotate(
            parsed.GetValue(description), parsed.GetResult(telemetry) is { Implicit: false } ? parsed.GetValue(telemetry) : null) is not (null, null) and var edit
            ? place.EditAsync(parsed, run, edit, mustExist: true)
            : throw new ArgumentException("Give --description or --telemetry."));
    }

    private static Command List(Register add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var prefix = new Option<string?>("--prefix") { Description = "Only flags whose names begin with this" };
        return add(new Verb(
            "list", Needs.Read, "Lists the flags of a keyspace", "qs flag list flags") { keyspace, prefix }, async (parsed, run) =>
        {
            run.EndWithReader();

            // Scripts get the columns that they know.
            (string, int)[] forPeople = run.Around.Width is null ? [] : [("now", 3)];
            var table = new TextTable([("flag", 0), ("state", 0), ("filters", 1), ("variants", 2), .. forPeople]);
            var scan = new ScanOptions { Prefix = Encoding.UTF8.GetBytes(parsed.GetValue(prefix) ?? ""), Read = Read };
            var missing = new SegmentCheck();
            await foreach (var row in run.Client.Keyspace(parsed.GetRequiredValue(keyspace)).ScanAsync(scan, run.Cancellation))
            {
                var flag = new StoredFlag(row).Read();
                NamedFlag.Warn(run, flag);
                missing.Put(row.Key, row.Entry.Value.Span);
                var words = NamedFlag.Describe(flag);
                var (name, state, valid) = (flag.Name, words.State, flag.Problem is null ? flag.Document : null);
                string[] filters = [.. valid?.Filters.Select(filter => filter.Text("name")!) ?? []];
                string[] variants = [.. valid?.Variants.Select(variant => variant.Text("name")!) ?? []];
                if (run.Json)
                {
                    var line = new { flag = name, state, filters, variants, revision = row.Entry.Revision.Value, description = words.Text };
                    run.WriteLines(JsonSerializer.Serialize(line, Compact));
                }
                else
                {
                    string[] cells = [name, state, string.Join(", ", filters), string.Join(", ", variants), state is "on" or "segment" ? words.Now : ""];
                    table.Add([.. cells.Take(4 + forPeople.Length)]);
                }
            }

            await missing.WarnAsync(run, parsed.GetRequiredValue(keyspace));
            if (!run.Json)
            {
                run.Write(Encoding.UTF8.GetBytes(table.Render(run.Around.Width)));
            }

            if (scan.Prefix.IsEmpty && missing.FindUnused() is [_, ..] unused)
            {
                NamedFlag.Note(run, $"No flag uses these segments: {string.Join(", ", unused)}");
            }

            return ExitCodes.Ok;
        });
    }

    private static Command Show(Register add)
    {
        var place = new Place();
        return add(new Verb(
            "show", Needs.Read, "Prints the definition of a flag",
            "qs flag show flags checkout") { place.Keyspace, place.Flag }, async (parsed, run) =>
        {
            var named = place.Of(parsed, run);
            if (await named.FindAsync([]) is not { } stored)
            {
                return await named.NotFoundAsync();
            }

            var flag = stored.Read();
            NamedFlag.Warn(run, flag);
            if (flag.Document is not { } document)
            {
                return ExitCodes.Error;
            }

            run.WriteLines(FlagDocument.TextOf(document.Json, isIndented: !run.Json));
            await named.TellAsync(flag);
            return flag.Fault is null ? ExitCodes.Ok : ExitCodes.Error;
        });
    }

    private static Command Switch(Register add, bool isOn)
    {
        var (place, word) = (new Place(), isOn ? "on" : "off");
        var what = isOn ? "Turns a flag on, for those whom its filters select" : "Turns a flag off for all, and keeps its filters and variants";
        var wait = Receipt.WaitOption();
        var verb = new Verb(word, Needs.Write, what, $"qs flag {word} flags checkout")
        {
            place.Keyspace, place.Flag, place.Exact, place.OverrideGuard, place.Now, wait,
        };
        return add(verb, async (parsed, run) =>
        {
            var (keyspace, seconds) = (parsed.GetRequiredValue(place.Keyspace), parsed.GetValue(wait));
            var staged = RolloutNames.AsNext(keyspace);
            if (seconds > 0 && staged is not null && !parsed.GetValue(place.Now))
            {
                throw new ArgumentException($"A write to '{keyspace}' reaches its readers ring by ring. Add --now, or use 'qs rollout wait'.");
            }

            var code = await place.EditAsync(parsed, run, new FlagEdit.Switch(isOn));
            return code != ExitCodes.Ok || seconds == 0
                ? code
                : (await Receipt.WaitAsync(run, KeyspaceName.Parse(staged ?? keyspace), parsed.GetRequiredValue(place.Flag), seconds)).Code;
        });
    }

    private static Command Percent(Register add)
    {
        var place = new Place();
        var percent = new Argument<string>("percent") { Description = "Share of the users, 0 to 100" };
        var by = By("all percentages of the flag");
        var verb =
            new Verb(
                "percent", Needs.Write, "Rolls a flag out to a share of the users, always the same ones",
                "qs flag percent flags checkout 25", "qs flag percent flags inbox 10 --by org")
        {
            place.Keyspace, place.Flag, percent, by, place.Exact, place.OverrideGuard, place.Now,
        };
        return add(verb, (parsed, run) =>
        {
            var share = PercentOf(parsed.GetRequiredValue(percent));
            return place.EditAsync(parsed, run, new FlagEdit.Percent(share, parsed.GetValue(by)));
        });
    }

    private static Command Target(Register add)
    {
        var (place, users, groups) = (new Place(), Repeated("--user", "A user"), Repeated("--group", "A group"));
        var percent = new Option<string?>("--percent") { Description = "Share of the members of each group and segment. Default: as before, or 100" };
        var segments = Repeated("--segment", "A segment");
        var by = By("all percentages of the flag");
        var exclude = new Option<bool>("--exclude") { Description = "The flag is off for them, whatever else targets them" };
        var remove = new Option<bool>("--remove") { Description = "Stop targeting or excluding them" };
        var verb = new Verb(
            "target", Needs.Write, "Turns a flag on or off for users, groups and segments",
            "qs flag target flags checkout --user ada --group staff", "qs flag target flags checkout --segment pro --percent 30")
        {
            place.Keyspace, place.Flag, users, groups, segments, percent, by, exclude, remove, place.Exact, place.OverrideGuard, place.Now,
        };
        return add(verb, (parsed, run) =>
        {
            var (named, grouped, share) = (place.NamesOf(parsed, users), GroupsOf(parsed, place.NamesOf(parsed, groups), segments), parsed.GetValue(percent));
            var (excludes, removes) = (parsed.GetValue(exclude), parsed.GetValue(remove));
            var problem = named.Length + grouped.Length == 0 ? "Name at least one --user, --group or --segment."
                : excludes && removes ? "Use either --exclude or --remove."
                : share is not null && (grouped.Length == 0 || excludes || removes) ? "--percent is the share of a --group or --segment that is targeted. For all users, use qs flag percent."
                : null;
            double? ofGroup = problem is not null ? throw new ArgumentException(problem) : share is null ? null : PercentOf(share);
            var how = removes ? FlagEdit.Targeting.Remove : excludes ? FlagEdit.Targeting.Exclude : FlagEdit.Targeting.Include;
            var edit = new FlagEdit.Target(how, named, grouped, ofGroup, parsed.GetValue(by));
            return place.EditAsync(parsed, run, edit, mustExist: removes || excludes);
        });
    }

    private static Command Schedule(Register add)
    {
        var place = new Place();
        var from = new Option<string?>("--from") { Description = "The start, such as 2027-01-04T09:00+01:00", HelpName = "TIME" };
        var until = new Option<string?>("--until") { Description = "The end", HelpName = "TIME" };
        var remove = new Option<bool>("--remove") { Description = "Remove the time window" };
        var verb = new Verb(
            "schedule", Needs.Write, "Limits a flag to a time window", "qs flag schedule flags sale --from 2027-01-04T09:00+01:00")
        {
            place.Keyspace, place.Flag, from, until, remove, place.Exact, place.OverrideGuard, place.Now,
        };
        return add(verb, (parsed, run) =>
        {
            var edit = new FlagEdit.Schedule(TimeOf(parsed, from), TimeOf(parsed, until));
            return parsed.GetValue(remove) == (edit.Start is null && edit.End is null)
                ? place.EditAsync(parsed, run, edit, mustExist: edit.Start is null)
                : throw new ArgumentException("Give --from, --until or both, or else --remove.");
        });
    }

    private static Command Variant(Register add)
    {
        var (place, users, groups) = (new Place(), Repeated("--user", "A user who gets it"), Repeated("--group", "A group that gets it"));
        var segments = Repeated("--segment", "A segment that gets it");
        var name = new Argument<string>("variant") { Description = "Name of the variant" };
        var value = new Option<string?>("--value") { Description = "Its value: JSON, or else text" };
        var range = new Option<string?>("--range") { Description = "The percentiles of the users who get it, such as 0-50", HelpName = "FROM-TO" };
        var by = By("the ranges of all variants");
        var isDefault = new Option<bool>("--default") { Description = "Users without another variant get it, if the flag is on for them" };
        var whenOff = new Option<bool>("--when-off") { Description = "Users get it if the flag is off for them" };
        var remove = new Option<bool>("--remove") { Description = "Removes the variant and its allocations" };
        var verb = new Verb(
            "variant", Needs.Write, "Adds, changes or removes a variant of a flag",
            "qs flag variant flags button green --value green --range 0-50")
        {
            place.Keyspace, place.Flag, name, value, range, by, users, groups, segments, isDefault, whenOff, remove, place.Exact, place.OverrideGuard,
            place.Now,
        };
        return add(verb, (parsed, run) =>
        {
            var variant = parsed.GetRequiredValue(name) is { Length: > 0 } given ? given : throw new ArgumentException("The name of the variant is empty.");
            if (parsed.GetValue(remove))
            {
                return new Option[] { value, range, by, users, groups, segments, isDefault, whenOff }.Any(
                    option => parsed.GetResult(option) is { Implicit: false })
                    ? throw new ArgumentException("--remove removes the whole variant, and takes no other option.")
                    : place.EditAsync(parsed, run, new FlagEdit.RemoveVariant(variant), mustExist: true);
            }

            return place.EditAsync(parsed, run, new FlagEdit.Variant(
                variant, parsed.GetValue(value), RangeOf(parsed.GetValue(range)), place.NamesOf(parsed, users),
                GroupsOf(parsed, place.NamesOf(parsed, groups), segments), parsed.GetValue(isDefault), parsed.GetValue(whenOff), parsed.GetValue(by)));
        });
    }

    private static Command Evaluate(Register add)
    {
        var (place, groups) = (new Place(), Repeated("--group", "A group of the user"));
        var user = new Option<string?>("--user") { Description = "The user, which is targetingKey in OpenFeature", HelpName = "NAME" };
        var prefixes = new Option<string[]>("--prefix")
        {
            Description = "A prefix that the application reads with; repeat it for more, in the same order", HelpName = "PREFIX",
        };
        var attributes = new Option<string[]>("--attribute")
        {
            Description = "An attribute of the caller; repeat it for more. Write a list as 'roles=[admin,editor]'", HelpName = "NAME=VALUE",
        };
        var verb = new Verb("eval", Needs.Read, "Evaluates a flag for a user", "qs flag eval flags checkout --user ada --group staff")
        {
            place.Keyspace, place.Flag, user, groups, attributes, prefixes,
        };
        return add(verb, async (parsed, run) =>
        {
            var (named, layers) = (place.Of(parsed, run), parsed.GetValue(prefixes) ?? []);
            var who = new FlagUser(parsed.GetValue(user), parsed.GetValue(groups) ?? [], SegmentOptions.ParseAttributes(parsed.GetValue(attributes) ?? []));
            if (await named.FindAsync(layers) is not { } stored)
            {
                return await named.NotFoundAsync();
            }

            var whole = await new SegmentReader(run.Client.Keyspace(parsed.GetRequiredValue(place.Keyspace)), layers, Read).ReadAsync(stored, run.Cancellation);
            var (name, flag) = (stored.Key, whole.Flag);
            var result = flag.IsSegment
                ? throw new ArgumentException($"'{name}' is a segment. Evaluate a flag that targets it.")
                : await whole.EvaluateAsync(who, TimeProvider.System);
            whole.Explain(who, result, TimeProvider.System).ToList().ForEach(reason => NamedFlag.Note(run, reason));
            if (result.NeedsUser)
            {
                run.Warn($"'{name}' depends on the user. This is the result without one; name one with --user.");
            }
            else if (result.Problem is null && flag.IsSelectedByName && flag.Name.LastIndexOf('/') is > 0 and var slash)
            {
                var (prefix, rest) = (flag.Name[..(slash + 1)], flag.Name[(slash + 1)..]);
                NamedFlag.Note(run, $"An application that reads this as '{rest}' selects other users. For its result, ask for '{rest}' with --prefix {prefix}");
            }

            if (run.Json)
            {
                run.WriteJson(json => result.Write(json, mayRead: true));
            }
            else if (result.Problem is null)
            {
                string[] cells = [result.IsEnabled ? "on" : "off", result.Variant ?? "", Encoding.UTF8.GetString(result.Value ?? [])];
                run.WriteRow(cells[..(Array.FindLastIndex(cells, cell => cell.Length > 0) + 1)]);
            }

            return result.Problem is null ? ExitCodes.Ok : throw new InvalidDataException($"The flag '{name}' is invalid: {result.Problem}.");
        });
    }

    private static double PercentOf(string text) => double.TryParse(text.TrimEnd('%'), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var percent) && percent is >= 0 and <= 100
        ? percent
        : throw new ArgumentException($"'{text}' is not a percentage: write a number from 0 to 100, such as 12.5.");

    private static PercentRange? RangeOf(string? text) => text is null ? null
        : text.Split('-') is [var from, var to] && PercentOf(from) <= PercentOf(to) ? new(PercentOf(from), PercentOf(to))
        : throw new ArgumentException($"--range is '{text}'; write FROM-TO with the lower number first, such as 0-50.");

    private static DateTimeOffset? TimeOf(ParseResult parsed, Option<string?> option)
    {
        if (parsed.GetValue(option) is not { } text)
        {
            return null;
        }

        return FlagTimes.Parse(text) is { } time && !FlagTimes.LacksOffset(text)
            ? time
            : throw new ArgumentException(
                $"{option.Name} is '{text}'; write a time with its offset from UTC, such as 2027-01-04T09:00+01:00 or 2027-01-04T08:00Z.");
    }
}
