using System.Text;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <param name="Stored">The flag that the write has replaced.</param>
/// <param name="Basis">The flag that was edited.</param>
internal sealed record WrittenFlag(StoredFlag? Stored, StoredFlag? Basis, EditedFlag Edited, CommitResult Result);

/// <summary>
/// One edit of a flag, for <c>qs</c> and the dashboard. Invariant: a push carries this edit and no other. So it edits the flag of the
/// stable copy, and after the push writes back the edits that have not passed all rings.
/// </summary>
/// <param name="keyspace">That is written.</param>
/// <param name="pushedTo">The staged keyspace to whose rings the caller pushes the write; null if it does not push.</param>
internal sealed class FlagChange(
    IQuicksilverClient client, IKeyspace keyspace, string? pushedTo, string name, FlagEdit edit, CancellationToken cancellation)
{
    /// <summary>Each attempt that fails is the success of another writer.</summary>
    private const int MaxAttempts = 100;

    public bool OverridesGuard { get; init; }

    /// <summary>Gets a stored flag, the edit and its result. A text that it returns refuses the edit.</summary>
    public Func<Flag, FlagEdit, Flag, string?>? FindObjection { get; init; }

    private bool IsSwitchOff => edit is FlagEdit.Switch { IsOn: false };

    /// <summary>
    /// Changes the flag under the condition that it is as it was read, again if another writer was first. A new flag is on. Null if the
    /// flag must exist and does not. Throws <see cref="InvalidDataException"/> for an invalid flag, and <see cref="ArgumentException"/>.
    /// </summary>
    public async Task<WrittenFlag?> WriteAsync(bool mustExist)
    {
        for (var attempt = 1; ; attempt++)
        {
            var (stored, basis) = await ReadAsync().ConfigureAwait(false);
            if (basis is null && mustExist)
            {
                return null;
            }

            var edited = Apply(basis ?? Blank(stored));
            if (basis is not null && FindObjection?.Invoke(basis.Read(), edit, edited.Flag) is { } objection)
            {
                throw new ArgumentException(objection);
            }

            if (edited.Flag.Segments.Except(basis?.Read().Segments ?? []).Any())
            {
                await new SegmentCheck().Put(edited.Flag.Name, Encoding.UTF8.GetBytes(edited.Text))
                    .ThrowIfPartingAsync(keyspace, cancellation).ConfigureAwait(false);
            }

            await ThrowIfSegmentIsUnreleasedAsync(edited.Flag, basis).ConfigureAwait(false);
            var options = OptionsFor(stored?.Entry);
            var result = await keyspace.PutAsync(edited.Flag.Name, edited.Text, options, cancellation).ConfigureAwait(false);
            if (result.Status != CommitStatus.ConditionFailed || attempt == MaxAttempts)
            {
                return new(stored, basis, edited, result);
            }
        }
    }

    /// <summary>An edit of an older version could take back a kill switch that was pushed meanwhile. Null if it may be pushed.</summary>
    public async Task<string?> FindObstacleAsync(WrittenFlag written)
    {
        try
        {
            return pushedTo is null || IsSwitchOff || (await FindStableAsync().ConfigureAwait(false))?.Text == written.Basis?.Text
                ? null
                : "Another change of the flag has reached all rings meanwhile.";
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            return $"The stable copy could not be checked: {e.Message}";
        }
    }

    /// <summary>To be called after the push, however it ended.</summary>
    /// <param name="mayBePushing">Another write would then make the hub refuse the push.</param>
    /// <returns>Whether the flag had other edits, and why they may be lost.</returns>
    public async Task<(bool HadEdits, string? Problem)> WriteBackAsync(WrittenFlag written, bool mayBePushing)
    {
        try
        {
            if (written.Stored is not { } stored || stored.Text == written.Basis?.Text || stored.Text == written.Edited.Text
                || (stored.Edit(edit).Text is var text && text == written.Edited.Text))
            {
                return (false, null);
            }

            if (mayBePushing)
            {
                return (true, "The push may still be running.");
            }

            var options = OptionsFor(stored.Entry with { Revision = written.Result.Revision });
            var result = await keyspace.PutAsync(stored.Key, text, options, cancellation).ConfigureAwait(false);
            return (true, result.Status == CommitStatus.ConditionFailed ? "Another writer has changed the flag." : null);
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException or InvalidFlagException or ArgumentException)
        {
            return (true, $"{e.Message.TrimEnd('.')}.");
        }
    }

    private async Task<(StoredFlag? Stored, StoredFlag? Basis)> ReadAsync()
    {
        var stable = pushedTo is null ? null : await FindStableAsync().ConfigureAwait(false);
        var stored = await new FlagFinder(keyspace, [], ReadOptions.Linearizable)
            .FindAsync(stable?.Name ?? name, cancellation).ConfigureAwait(false);
        if (pushedTo is null)
        {
            return (stored, stored);
        }

        if (stable is null && stored is not null && !IsSwitchOff && Apply(stored).Text != Apply(Blank(stored)).Text)
        {
            throw new ArgumentException(
                $"The flag '{stored.Name}' is new, and has not passed all rings. Nothing was changed. To release all of it at once, "
                + $"edit it in '{keyspace.Name}' without --now, and run: qs rollout push {pushedTo} {Shell.Word(stored.Name)}");
        }

        return (stable is null || stable.Key == stored?.Key ? stored : null, stable);
    }

    /// <summary>The rings would get the flag at once, and its segment later or in an older form.</summary>
    private async Task ThrowIfSegmentIsUnreleasedAsync(Flag edited, StoredFlag? basis)
    {
        if (pushedTo is null || IsSwitchOff)
        {
            return;
        }

        var reader = new SegmentReader(keyspace, SegmentReader.PrefixesAbove(edited.Name), ReadOptions.Linearizable);
        var stable = client.Keyspace(RolloutNames.Stable(pushedTo));
        foreach (var key in edited.Segments.Except(basis?.Read().Segments ?? []).SelectMany(reader.KeysOf))
        {
            try
            {
                if (RolloutClient.HashOf(await keyspace.GetAsync(key, ReadOptions.Linearizable, cancellation).ConfigureAwait(false))
                    != RolloutClient.HashOf(await stable.GetAsync(key, ReadOptions.Linearizable, cancellation).ConfigureAwait(false)))
                {
                    throw new ArgumentException(
                        $"The segment '{key}' has not passed all rings. Nothing was changed. "
                        + $"Wait for it, or run: qs rollout push {pushedTo} {Shell.Word($"{key}")}");
                }
            }
            catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
            {
                // That folder is not the writer's.
            }
        }
    }

    private ValueTask<StoredFlag?> FindStableAsync() =>
        new FlagFinder(client.Keyspace(RolloutNames.Stable(pushedTo!)), [], ReadOptions.Linearizable).FindAsync(name, cancellation);

    /// <summary>A new flag, with the spelling of the one that it replaces.</summary>
    private StoredFlag Blank(StoredFlag? stored) =>
        new(stored?.Name ?? name, stored?.Name ?? name, new(Encoding.UTF8.GetBytes(FlagEditor.New(isOn: true)), default, Revision.None));

    private WriteOptions OptionsFor(Entry? entry) => new()
    {
        IfRevision = entry?.Revision ?? Revision.None,
        IfHistory = entry?.History ?? default,
        Metadata = entry?.Metadata ?? default,
        SkipUnchanged = true,
        OverrideGuard = OverridesGuard,
        TimeToLive = entry?.ExpiresAt is { } end
            ? TimeSpan.FromMilliseconds(Math.Max(1, (long)(end - TimeProvider.System.GetUtcNow()).TotalMilliseconds))
            : null,
    };

    private EditedFlag Apply(StoredFlag stored)
    {
        try
        {
            return stored.Edit(edit);
        }
        catch (InvalidFlagException e)
        {
            var key = stored.Name;
            var now = pushedTo is null ? "" : " --now";
            var advice = IsSwitchOff
                ? $"To replace it, run: qs put {keyspace.Name} {Shell.Word(key)} off{now}"
                : "Correct it with qs put" + now + ".";
            throw edit is FlagEdit.Constrain
                ? new ArgumentException($"The segment would be invalid: {e.Message}. Nothing was changed.")
                : new InvalidDataException($"The flag '{key}' is invalid: {e.Message}. Nothing was changed. {advice}");
        }
    }
}
