using System.CommandLine;
using System.Text;
using System.Text.Json;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>The options of <c>qs guard set</c>. A guard that is left out keeps its value.</summary>
internal sealed class GuardOptions
{
    /// <summary>The keywords of a schema that check something.</summary>
    private static readonly string[] s_keywords =
    [
        "$ref", "type", "enum", "const", "allOf", "anyOf", "oneOf", "not", "if", "then", "else", "properties", "patternProperties",
        "additionalProperties", "unevaluatedProperties", "propertyNames", "required", "dependencies", "dependentRequired", "dependentSchemas",
        "minProperties", "maxProperties", "items", "prefixItems", "additionalItems", "unevaluatedItems", "contains", "minContains", "maxContains",
        "uniqueItems", "minItems", "maxItems", "pattern", "minLength", "maxLength", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum",
        "multipleOf",
    ];

    private readonly Option<bool> _notEmpty = new("--not-empty") { Description = "Refuse empty values; --not-empty false ends that" };

    private readonly Option<string?> _sizeChange = new("--size-change")
    {
        Description = "Refuse a value that is more than N times larger or smaller than before; none ends that",
        HelpName = "N", Validators = { Checks.Between(2, 1_000_000) },
    };

    private readonly Option<string[]> _deletes = new("--deletes")
    {
        Description = "Refuse to delete more keys at once: a number, or a share such as 5%; repeat it for both. none removes both stored limits",
        HelpName = "N|N%",
    };

    private readonly Option<bool> _json = new("--valid-json") { Description = "Refuse values that are not JSON; --valid-json false ends that" };

    private readonly Option<string?> _schema = new("--schema")
    {
        Description = "Refuse values that do not match this JSON schema; none ends that", HelpName = "FILE",
    };

    private Option[] All => [_notEmpty, _sizeChange, _deletes, _json, _schema];

    public void AddTo(Command command) => Array.ForEach(All, command.Options.Add);

    /// <summary>Returns the change of the stored guards, which throws if it leaves none.</summary>
    public async Task<Func<GuardRule, GuardRule>> ReadAsync(ParseResult parsed, Invocation run)
    {
        var deletes = parsed.GetValue(_deletes) ?? [];
        var text = string.Concat(deletes.Except([KeptOptions.None]).Select(most => $"deletes {most}\n"))
            + parsed.Choose(_sizeChange, "", times => $"size-change {times}\n")
            + await Task.Run(() => parsed.Choose(_schema, "", file => $"schema {ReadSchema(file)}\n")).WaitAsync(run.Cancellation);
        if (!GuardRule.TryParse(Encoding.UTF8.GetBytes(text), out var given, out var problem))
        {
            throw new FormatException($"The guards are invalid: {problem}.");
        }

        if (!All.Any(parsed.IsGiven))
        {
            throw new ArgumentException("Name at least one guard. To remove all, use qs guard remove.");
        }

        if (given.Schema is FullSchema { Ignored: { } ignored } schema)
        {
            ThrowIfMisspelt(schema);
            run.Warn($"{ignored}.");
        }

        var keepsDeletes = !deletes.Contains(KeptOptions.None);
        return stored => new GuardRule
        {
            NotEmpty = parsed.Choose(_notEmpty, stored.NotEmpty),
            SizeChange = parsed.IsGiven(_sizeChange) ? given.SizeChange : stored.SizeChange,
            Deletes = given.Deletes ?? (keepsDeletes ? stored.Deletes : null),
            DeletedPercent = given.DeletedPercent ?? (keepsDeletes ? stored.DeletedPercent : null),
            Json = parsed.Choose(_json, stored.Json),
            Schema = parsed.IsGiven(_schema) ? given.Schema : stored.Schema,
        } is { IsEmpty: false } next
            ? next
            : throw new ArgumentException("No guard would be left. To remove all, use qs guard remove.");
    }

    /// <summary>A short keyword allows fewer typos, or every short word would be near <c>if</c> or <c>not</c>.</summary>
    private static void ThrowIfMisspelt(FullSchema schema)
    {
        var misspelt =
            from unknown in schema.Unknown
            from typos in Enumerable.Range(0, 4)
            from known in s_keywords
            where typos <= known.Length / 4 && FlagNames.IsWithin(unknown, known, typos)
            select $"The schema has the unknown keyword '{unknown}', which checks nothing. Write '{known}', or 'x-{unknown}' if it is your own.";
        if (misspelt.FirstOrDefault() is { } problem)
        {
            throw new FormatException(problem);
        }
    }

    /// <summary>The schema in one line, as a row has it.</summary>
    private static string ReadSchema(string file) => TextFile.Parse(file, isStrict: true, text =>
    {
        using var json = JsonDocument.Parse(text, TextFile.JsonOptions);
        return JsonSerializer.Serialize(json.RootElement);
    });
}
