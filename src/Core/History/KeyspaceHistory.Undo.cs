using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <content>Brings back what was.</content>
internal sealed partial class KeyspaceHistory
{
    /// <inheritdoc/>
    public ValueTask<UndoPlan> PlanUndoAsync(ReadOnlyMemory<byte> prefix, Revision to, CancellationToken cancellation) =>
        PlanUndoAsync(prefix, to, mayNameWrite: true, cancellation);

    /// <param name="mayNameWrite">False if the revision stands for a time, see <see cref="StagedUndo.PlanAsync"/>.</param>
    internal async ValueTask<UndoPlan> PlanUndoAsync(
        ReadOnlyMemory<byte> prefix, Revision to, bool mayNameWrite, CancellationToken cancellation)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(to.Value, nameof(to));
        if (prefix.Length > Limits.MaxKeyBytes)
        {
            throw new ArgumentException($"The prefix has {prefix.Length} bytes; the limit is {Limits.MaxKeyBytes}.", nameof(prefix));
        }

        if (await FindStagedAsync(cancellation).ConfigureAwait(false) is { } staged)
        {
            return await new StagedUndo(client, staged, prefix, to, cancellation).PlanAsync(mayNameWrite).ConfigureAwait(false);
        }

        if (await StagedPast.IsHiddenAsync(client, Name.Value, cancellation).ConfigureAwait(false))
        {
            var name = RolloutNames.AsNext(Name.Value);
            throw new QuicksilverException(
                QuicksilverErrorCode.AccessDenied,
                $"An undo of '{Name}' goes back to what '{name}' served, so it needs the right --read {name}. "
                + $"Without that right, read an earlier value of '{Name}' and write it again.",
                WriteOutcome.NotCommitted);
        }

        return await PlanAsWrittenAsync(this, prefix, to, cancellation).ConfigureAwait(false);
    }

    /// <summary>For callers that want to know what a keyspace itself had, even if it is the writers' keyspace of a staged one.</summary>
    internal static async ValueTask<UndoPlan> PlanAsWrittenAsync(
        IKeyspaceHistory history, ReadOnlyMemory<byte> prefix, Revision to, CancellationToken cancellation)
    {
        if (history is not KeyspaceHistory own)
        {
            return await history.PlanUndoAsync(prefix, to, cancellation).ConfigureAwait(false);
        }

        await own.ThrowIfBeforeKeyspaceAsync(to, cancellation).ConfigureAwait(false);
        return await new UndoPlanner(own, prefix, to).RunAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Null unless this is the writers' keyspace of a staged one.</summary>
    internal async ValueTask<StagedPast?> FindStagedAsync(CancellationToken cancellation) => RolloutNames.AsNext(Name.Value) is null
        ? null
        : await StagedPast.FindAsync(client, Name.Value, cancellation).ConfigureAwait(false);

    /// <inheritdoc/>
    public async ValueTask<UndoResult> UndoAsync(UndoPlan plan, bool inParts, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(plan);
        return await new UndoWriter(this, plan, cancellation) { InParts = inParts }.RunAsync().ConfigureAwait(false);
    }

    /// <summary>An undo of all access rights would otherwise end the limits of certificates, and make revoked ones valid again.</summary>
    internal void ThrowIfOfCertificates(UndoPlan plan)
    {
        if (Name == AccessRows.Keyspace
            && plan.Steps.FirstOrDefault(step => CertificateRow.Is(step.Key.Span) || RevocationRows.KeyIdOf(step.Key.Span) is not null) is { } found)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.GuardRefused,
                $"The undo includes '{found.Key}', but no undo changes the mode or the revocations of certificates. Nothing was changed. "
                + $"Undo one key, such as {AccessRows.PrincipalPrefix}NAME. To end the limits, run: qs access certificates all",
                WriteOutcome.NotCommitted);
        }
    }
}
