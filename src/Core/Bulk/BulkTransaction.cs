using System.IO.Hashing;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Uploads one bulk transaction, and commits it (docs/internals/design/bulk-transactions.md).</summary>
/// <param name="ifUnknown">As <see cref="WriteCommand.IfUnknown"/>.</param>
internal sealed class BulkTransaction(KeyspaceClient keyspace, BulkPlan plan, WriteOptions? options, string? ifUnknown)
{
    private const int PartsInFlight = 8;

    /// <summary>How often the parts are sent if the hub loses them, or its guards change.</summary>
    private const int MaxUploads = 3;

    /// <summary>The least time for the commit, unless the caller has set a deadline. An early end would waste the upload.</summary>
    private static readonly TimeSpan s_commitLimit = TimeSpan.FromSeconds(30);

    private readonly CommandOptions _flags = KeyspaceClient.FlagsOf(options);

    private QuicksilverClient Client => keyspace.Client;

    /// <summary>Asks with a commit that has no parts, which changes nothing. True if the hub refuses it for another cause.</summary>
    public static async ValueTask<bool> IsSupportedAsync(KeyspaceClient keyspace, CancellationToken cancellation)
    {
        try
        {
            var (bytes, key) = (new ByteWriter(), Key.From([0]));
            default(BulkCommit).Write(bytes, default, default, [], key, key, CommandOptions.None);
            var command = new WriteCommand(keyspace.Name.Value, bytes, keyspace, key) { IsPart = true };
            await keyspace.Client.Commits.CommitAsync(Traces.Commit, command, null, cancellation).ConfigureAwait(false);
            return true;
        }
        catch (QuicksilverException e)
        {
            return !NeedsUpgrade(e);
        }
    }

    /// <summary>A node of the previous release says that it does not know the options.</summary>
    private static bool NeedsUpgrade(QuicksilverException e) => e.Reasons.HasFlag(ErrorReasons.NeedsBulk)
        || (e.Code == QuicksilverErrorCode.InvalidRequest && KnownTexts.IsUnknownOption(e.Message));

    public async ValueTask<CommitResult> RunAsync(CancellationToken cancellation)
    {
        // The conditions are checked before anything is sent.
        plan.EncodeCommit(default, 0, _flags);
        var mutations = (Mutation[])plan.Mutations.Clone();
        for (var (partBytes, uploads) = (Limits.DefaultPartBytes, 1); ; uploads++)
        {
            mutations.CopyTo(plan.Mutations, 0);
            var firstValue = KeyspaceClient.NewValueId(options);
            await keyspace.UploadLargeValuesAsync(plan.Mutations, firstValue, options, cancellation).ConfigureAwait(false);
            var parts = plan.Cut(partBytes);
            var secret = SecretOf(parts);
            try
            {
                await UploadAsync(BulkCommit.UploadOf(secret), parts, cancellation).ConfigureAwait(false);
            }
            catch (QuicksilverException e) when (e.Reasons.HasFlag(ErrorReasons.TooMuchWork) && partBytes > Limits.MinPartBytes)
            {
                partBytes = Limits.MinPartBytes;
                continue;
            }

            try
            {
                return await CommitAsync(secret, parts.Count, cancellation).ConfigureAwait(false);
            }
            catch (QuicksilverException e) when (e.Reasons.HasFlag(ErrorReasons.UploadLost) && uploads < MaxUploads)
            {
                // The commit has changed nothing.
            }
        }
    }

    /// <summary>
    /// With the caller's operation ID, the secret follows from that ID and the content. So a retry by another process commits the same
    /// bytes, and the hub notices other content under the same ID.
    /// </summary>
    private ValueId SecretOf(List<Range> parts)
    {
        if (options?.OperationId is not { } id)
        {
            return ValueId.New();
        }

        var (hash, idBytes) = (new XxHash128(), new byte[OperationId.SizeBytes]);
        id.Write(idBytes);
        hash.Append(idBytes);
        parts.ForEach(part => hash.Append(plan.EncodePart(default, part, _flags).WrittenSpan));
        return ValueId.Read(hash.GetCurrentHash());
    }

    private async Task UploadAsync(ValueId upload, List<Range> parts, CancellationToken cancellation)
    {
        long uploaded = 0;
        try
        {
            // The first part goes alone, so that a hub that refuses all parts gets only one.
            await SendAsync(0, cancellation).ConfigureAwait(false);
            var parallel = new ParallelOptions { MaxDegreeOfParallelism = PartsInFlight, CancellationToken = cancellation };
            await Parallel.ForAsync(1, parts.Count, parallel, SendAsync).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            throw new OperationCanceledException("The upload was cancelled. Nothing was changed by this call.", cancellation);
        }
        catch (QuicksilverException e)
        {
            throw NotUploaded(e);
        }

        async ValueTask SendAsync(int index, CancellationToken stop)
        {
            await Client.PartsUp.RunAsync(
                Client.Requests, options?.Deadline,
                deadline =>
                {
                    var bytes = plan.EncodePart(new(upload, index), parts[index], _flags);
                    var command = new WriteCommand(keyspace.Name.Value, bytes, keyspace, plan.Mutations[0].Key)
                    {
                        IsPart = true, Deadline = deadline,
                    };
                    return Client.Commits.CommitAsync(Traces.Commit, command, null, stop);
                },
                stop).ConfigureAwait(false);
            options?.OnUploaded?.Invoke(Interlocked.Add(ref uploaded, parts[index].End.Value - parts[index].Start.Value));
        }
    }

    private async ValueTask<CommitResult> CommitAsync(ValueId secret, int parts, CancellationToken cancellation)
    {
        var usual = Client.Requests.Begin(options?.Deadline);
        var command = new WriteCommand(keyspace.Name.Value, plan.EncodeCommit(secret, parts, _flags), keyspace, plan.Mutations[0].Key)
        {
            IfUnknown = ifUnknown,
            Deadline = options?.Deadline is null && usual.Limit < s_commitLimit ? Client.Requests.Begin(s_commitLimit) : usual,
        };
        var result = await Client.Commits.CommitAsync(Traces.Commit, command, options, cancellation).ConfigureAwait(false);
        return result.Status == CommitStatus.ConditionFailed
            ? result with { FailedCondition = plan.IndexOfCondition(result.FailedCondition) }
            : result;
    }

    /// <summary>A part that may have arrived changes nothing. Only a write that the caller names may have been sent before.</summary>
    private QuicksilverException NotUploaded(QuicksilverException e)
    {
        var (code, message) = NeedsUpgrade(e)
            ? (QuicksilverErrorCode.InvalidRequest, $"The transaction is too large for an ordinary one. {BulkCommit.NeedsLevel.Problem}.")
            : e.Code == QuicksilverErrorCode.OutcomeUnknown
            ? (QuicksilverErrorCode.Unavailable, "The changes could not be uploaded in time. Nothing was changed by this call; retry.")
            : (e.Code, e.Message);
        return new(code, message, options?.OperationId is null ? WriteOutcome.NotCommitted : WriteOutcome.Unknown, e)
        {
            OperationId = options?.OperationId, RetryAfter = e.RetryAfter, Reasons = NeedsUpgrade(e) ? ErrorReasons.NeedsBulk : e.Reasons,
        };
    }
}
