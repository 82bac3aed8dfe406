using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <content>Transactions, which are ordinary or bulk according to their size.</content>
internal sealed partial class KeyspaceClient
{
    /// <inheritdoc/>
    public ValueTask<CommitResult> CommitAsync(
        IReadOnlyCollection<Condition> conditions, IReadOnlyCollection<Mutation> mutations, WriteOptions? options,
        CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(conditions);
        ArgumentNullException.ThrowIfNull(mutations);
        options?.ThrowIfUnusable(WriteKind.Commit, nameof(options));
        return CommitAsync(conditions, mutations, options, ifUnknown: null, cancellation);
    }

    /// <param name="ifUnknown">As <see cref="WriteCommand.IfUnknown"/>, for a caller that cannot name the operation ID again.</param>
    internal async ValueTask<CommitResult> CommitAsync(
        IReadOnlyCollection<Condition> conditions, IReadOnlyCollection<Mutation> mutations, WriteOptions? options, string? ifUnknown,
        CancellationToken cancellation)
    {
        if (!Measure(conditions, mutations).FitsOrdinary)
        {
            return await CommitBulkAsync().ConfigureAwait(false);
        }

        try
        {
            return mutations.Any(IsLarge)
                ? await CommitLargeAsync(Traces.Commit, conditions, [.. mutations], options, cancellation, ifUnknown).ConfigureAwait(false)
                : await client.Commits.CommitAsync(
                    Traces.Commit, Encode(conditions, mutations, options, null, ifUnknown), options, cancellation).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (e.Reasons.HasFlag(ErrorReasons.TooMuchWork) && mutations.Count > 1
            && mutations.First().Kind != MutationKind.DeletePrefix)
        {
            // Each part of a bulk transaction gives the guards a new budget.
            if (!await SupportsBulkAsync(cancellation).ConfigureAwait(false))
            {
                throw;
            }

            return await CommitBulkAsync().ConfigureAwait(false);
        }

        ValueTask<CommitResult> CommitBulkAsync() =>
            new BulkTransaction(this, new(conditions, mutations), options, ifUnknown).RunAsync(cancellation);
    }

    /// <inheritdoc cref="BulkTransaction.IsSupportedAsync"/>
    internal ValueTask<bool> SupportsBulkAsync(CancellationToken cancellation) => BulkTransaction.IsSupportedAsync(this, cancellation);

    internal static CommandOptions FlagsOf(WriteOptions? options) =>
        (options?.SkipUnchanged == true ? CommandOptions.SkipUnchanged : CommandOptions.None)
        | (options?.OverrideGuard == true ? CommandOptions.OverrideGuard : CommandOptions.None)
        | (options?.KeepsExpiry == true ? CommandOptions.KeepExpiry : CommandOptions.None);

    /// <summary>Throws <see cref="ArgumentException"/> if the changes do not fit one revision.</summary>
    private static TransactionSize Measure(IReadOnlyCollection<Condition> conditions, IReadOnlyCollection<Mutation> mutations)
    {
        TransactionSize size = default;
        foreach (var mutation in mutations)
        {
            size.Add(mutation);
        }

        foreach (var condition in conditions)
        {
            size.Add(condition);
        }

        return size.FitsBulk ? size : throw new ArgumentException(
            $"The transaction has {size.Mutations} mutations with {size.Bytes} bytes; the limits are {Limits.MaxBulkMutations} "
            + $"(Limits.MaxBulkMutations) and {Limits.MaxBulkBytes} (Limits.MaxBulkBytes).", nameof(mutations));
    }
}
