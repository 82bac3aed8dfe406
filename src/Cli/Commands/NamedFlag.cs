using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>The flag that a command of <c>qs flag</c> names: finds it, and says what it and its changes mean.</summary>
/// <param name="isPushed">The change that is explained has reached all rings.</param>
internal sealed class NamedFlag(Invocation run, string keyspace, string name, bool isPushed = false)
{
    private readonly IKeyspace _keyspace = run.Client.Keyspace(keyspace);

    public static FlagDescription Describe(Flag flag) => FlagDescription.Of(flag, TimeProvider.System.GetUtcNow(), TimeZoneInfo.Local);

    public static void Warn(Invocation run, Flag flag)
    {
        if (flag.Problem is { } problem)
        {
            run.Warn($"the {flag.Kind} '{flag.Name}' is invalid: {problem}.");
        }

        foreach (var warning in flag.Warnings)
        {
            run.Warn($"'{flag.Name}': {warning}");
        }
    }

    /// <summary>For a person, beside the output that scripts read.</summary>
    public static void Note(Invocation run, string text)
    {
        if (!run.Json)
        {
            run.Errors.WriteLine(text);
        }
    }

    public async Task TellAsync(Flag flag)
    {
        if (flag.Problem is null)
        {
            var place = isPushed || RolloutNames.AsNext(keyspace) is null ? "" : $"As written in '{keyspace}': ";
            Note(run, place + Describe(flag).Text);
            var reader = new SegmentReader(_keyspace, SegmentReader.PrefixesAbove(flag.Name), ReadOptions.Session);
            var segments = await AfterWriteAsync(async () => (await reader.ReadAsync(flag, run.Cancellation)).Describe().ToList());
            segments.ForEach(segment => Note(run, segment));
        }

        if (flag.IsSegment
            && await AfterWriteAsync(async () => (await SegmentUse.ReadAsync(_keyspace, flag.Name, run.Cancellation)).FlagsOf(flag.Name))
                is [_, ..] users)
        {
            Note(run, $"It is used by {SegmentUse.Listed(users)}.");
        }
    }

    public ValueTask<StoredFlag?> FindAsync(string[] prefixes) =>
        new FlagFinder(_keyspace, prefixes, ReadOptions.Session).FindAsync(name, run.Cancellation);

    public async Task<int> NotFoundAsync() =>
        Removal.NotFound(run, $"The flag '{name}' does not exist. {await SuggestAsync() ?? "See qs flag list."}");

    /// <param name="before">Null for a new flag.</param>
    public async Task ExplainAsync(StoredFlag? before, Flag flag, FlagEdit edit)
    {
        Warn(run, flag);
        var isSwitchedOff = edit is FlagEdit.Switch { IsOn: false };
        var warnings = Consequences(before, flag, edit).ToList();
        if (before is not null && !isSwitchedOff)
        {
            warnings.AddRange(await AfterWriteAsync(() => FindSpellingsAsync(flag.Name)));
        }

        warnings.ForEach(warning => run.Warn(warning));
        if (!isSwitchedOff)
        {
            await TellAsync(flag);
        }
    }

    private static IEnumerable<string> Consequences(StoredFlag? before, Flag flag, FlagEdit edit)
    {
        if (edit is not (FlagEdit.Switch or FlagEdit.Annotate) && flag is { IsEnabled: false, IsSegment: false })
        {
            yield return $"'{flag.Name}' is off. This takes effect after qs flag on.";
        }

        if (!flag.IsBoolean && !flag.IsEnabled && flag.Definition!.Allocation?.DefaultWhenDisabled is null)
        {
            yield return $"'{flag.Name}' has no value while it is off, so applications use their default. Set one with qs flag variant --when-off.";
        }

        if (before?.Entry.ExpiresAt is { } end)
        {
            yield return $"'{flag.Name}' expires on {FlagWords.Time(end, TimeZoneInfo.Local)}. Then applications use their default.";
        }
    }

    private async Task<List<string>> FindSpellingsAsync(string key)
    {
        var keys = await new FlagFinder(_keyspace, [], ReadOptions.Session).FindSpellingsAsync("", key, run.Cancellation);
        return [.. keys.Where(other => other != key).Select(other =>
            $"'{other}' differs from '{key}' only in case, and was not changed. Applications that ask for it get it. Delete one.")];
    }

    /// <summary>Null if no name is near.</summary>
    private async Task<string?> SuggestAsync() =>
        FlagNames.Near(name, await AfterWriteAsync(() => FlagSearch.ListNamesAsync(_keyspace, name, run.Cancellation))) is [_, ..] near
            ? SimilarFlags.Question(near)
            : null;

    /// <summary>A read that only gives advice must not make a write that succeeded look like a failure.</summary>
    private static async Task<List<T>> AfterWriteAsync<T>(Func<Task<List<T>>> read)
    {
        try
        {
            return await read();
        }
        catch (QuicksilverException)
        {
            return [];
        }
    }
}
