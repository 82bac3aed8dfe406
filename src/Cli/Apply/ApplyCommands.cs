using System.CommandLine;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Commands;
using Quicksilver.Cli.Import;
using Quicksilver.Core;

namespace Quicksilver.Cli.Apply;

/// <summary><c>qs plan</c> and <c>qs apply</c>. They take the same options, so that a pipeline plans exactly what it applies.</summary>
internal static class ApplyCommands
{
    /// <summary>Both fit into the metadata of a key, with the hash.</summary>
    private const int MaxOwnerLength = 100;
    private const int MaxNoteBytes = 500;

    public static Command Plan(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var verb = new Verb(
            "plan", Needs.Read, "Shows what apply would change, and changes nothing",
            "qs plan flags flags/ --flags", "qs plan shop appsettings.json --format appsettings --into prod/");
        var read = AddOptions(verb);
        var check = Switch(verb, "--check", "Exit with 8 if anything differs");
        return add(verb, (parsed, run) => new ApplyRun(run, read(parsed) with { IsCheck = parsed.GetValue(check) }).RunAsync());
    }

    public static Command Apply(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var verb = new Verb(
            "apply", Needs.Write, "Updates keys to match files, in one transaction. Stops at keys that were changed by hand",
            "qs apply flags flags/ --flags --owner shop-repo", "qs apply shop appsettings.json --format appsettings --into prod/");
        var read = AddOptions(verb);
        var id = new Option<string?>("--plan") { Description = "Only if the plan still has this id", HelpName = "ID" };
        verb.Options.Add(id);
        return add(verb, (parsed, run) => new ApplyRun(run, read(parsed) with { IsApply = true, PlanId = parsed.GetValue(id) }).RunAsync());
    }

    private static Func<ParseResult, ApplyRequest> AddOptions(Verb verb)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var path = new Argument<string>("path") { Description = "A file with many keys, or a directory with one file per key" };
        var format = new Option<string?>("--format")
        {
            Description = "Format of the file. Default: ndjson, one record per line",
        };
        format.AcceptOnlyFromAmong([.. Enum.GetNames<ImportFormat>().Select(name => name.ToLowerInvariant()).Except(["csv", "list"])]);
        var into = new Option<string?>("--into") { Description = "Put this prefix before each key; keys outside of it stay as they are" };
        var owner = new Option<string>("--owner")
        {
            Description = "Only keys of this owner are deleted", DefaultValueFactory = _ => "default",
        };
        var note = new Option<string?>("--note") { Description = "Text for the metadata of each written key, such as the commit" };
        var maxDelete = MaxDelete.CreateOption();
        var overrideGuard = ValueCommands.OverrideGuard();
        verb.Arguments.Add(keyspace);
        verb.Arguments.Add(path);
        Array.ForEach<Option>([format, into, owner, note, maxDelete, overrideGuard], verb.Options.Add);
        var raw = Switch(verb, "--raw", "Keep the bytes of the files of a directory");
        var flags = Switch(verb, "--flags", "The values must be valid feature flags. The file NAME.json is the flag NAME");
        var keysOnly = Switch(verb, "--keys-only", "Print no values");
        var keepDrift = Switch(verb, "--keep-drift", "Leave keys that were changed by hand, and apply the rest");
        var overwriteDrift = Switch(verb, "--overwrite-drift", "Overwrite keys that were changed by hand");
        var allowEmpty = Switch(verb, "--allow-empty", "Accept input without keys, which deletes all keys of the owner");
        var prune = Switch(verb, "--prune", "Also delete the keys that other files of this owner have applied below the prefix");
        var inParts = Switch(verb, "--in-parts", $"Write in batches if the plan exceeds {BatchReasons.Limit}");
        return parsed =>
        {
            var asked = parsed.GetValue(format) is { } name ? Enum.Parse<ImportFormat>(name, ignoreCase: true) : (ImportFormat?)null;
            var input = new InputOptions(asked, parsed.GetValue(into) ?? "", parsed.GetValue(raw), parsed.GetValue(flags));
            return Checked(new(
                parsed.GetRequiredValue(keyspace), parsed.GetRequiredValue(path), input,
                parsed.GetRequiredValue(owner), parsed.GetValue(note) ?? "")
            {
                KeepsDrift = parsed.GetValue(keepDrift),
                OverwritesDrift = parsed.GetValue(overwriteDrift),
                AllowsEmpty = parsed.GetValue(allowEmpty),
                Prunes = parsed.GetValue(prune),
                AllowsParts = parsed.GetValue(inParts),
                OverridesGuard = parsed.GetValue(overrideGuard),
                MaxDelete = MaxDelete.Parse(parsed.GetValue(maxDelete) ?? []),
                IsKeysOnly = parsed.GetValue(keysOnly),
            });
        };
    }

    private static Option<bool> Switch(Verb verb, string name, string description)
    {
        var option = new Option<bool>(name) { Description = description };
        verb.Options.Add(option);
        return option;
    }

    private static ApplyRequest Checked(ApplyRequest request)
    {
        if (request.Path.Length == 0)
        {
            throw new ArgumentException("The path is empty. Name a file or a directory.");
        }

        if (request.Input.Into is [.., var last] prefix && char.IsLetterOrDigit(last))
        {
            throw new ArgumentException(
                $"--into '{prefix}' would also cover keys such as '{prefix}-eu/a', and delete them. End it with a separator, such as '/'.");
        }

        if (Encoding.UTF8.GetByteCount(request.Input.Into) > InventoryRows.MaxPrefixBytes)
        {
            throw new ArgumentException($"--into has more than {InventoryRows.MaxPrefixBytes} bytes. Shorten it.");
        }

        if (request.Owner.Length is 0 or > MaxOwnerLength
            || !request.Owner.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' or '/'))
        {
            throw new ArgumentException($"--owner must be 1 to {MaxOwnerLength} letters, digits, '.', '_', '-' and '/'.");
        }

        if (Encoding.UTF8.GetByteCount(request.Note) > MaxNoteBytes)
        {
            throw new ArgumentException($"--note has more than {MaxNoteBytes} bytes. Shorten it.");
        }

        return request is { KeepsDrift: true, OverwritesDrift: true }
            ? throw new ArgumentException("--keep-drift and --overwrite-drift contradict each other. Use one.")
            : request;
    }
}
