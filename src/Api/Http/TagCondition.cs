using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// <c>If-Match</c> and <c>If-None-Match</c> of a write where they hold for more than one revision (RFC 9110, 13.1). The hub compares with one: so the key's
/// revision is looked up, judged here, and made the condition of the write.
/// </summary>
/// <param name="match">Null without that header.</param>
/// <param name="noneMatch">Null without that header.</param>
internal sealed class TagCondition(string? match, string? noneMatch)
{
    /// <summary>Each try that fails is the success of another writer of the key.</summary>
    private const int MaxTries = 100;

    /// <summary>No key has it.</summary>
    private static readonly Revision Never = new(long.MaxValue);

    /// <summary>Sets a key to a body, which is not disposed.</summary>
    public async Task<CommitResult> PutAsync(IQuicksilverClient client, IKeyspace keyspace, Key key, Stream body, WriteOptions options, CancellationToken cancellation)
    {
        var start = await RequestBody.ReadStartAsync(body, Limits.MaxValueBytes + 1, cancellation).ConfigureAwait(false);
        if (start.Length <= Limits.MaxValueBytes)
        {
            return await WriteAsync(client, keyspace, key, options, exact => keyspace.PutAsync(key, start, exact, cancellation), MaxTries, cancellation).ConfigureAwait(false);
        }

        var whole = new Joined(start, body);
        await using var closing = whole.ConfigureAwait(false);
        return await WriteAsync(client, keyspace, key, options, exact => keyspace.PutAsync(key, whole, exact, cancellation), maxTries: 1, cancellation).ConfigureAwait(false);
    }

    public Task<CommitResult> DeleteAsync(IQuicksilverClient client, IKeyspace keyspace, Key key, WriteOptions options, CancellationToken cancellation) =>
        WriteAsync(client, keyspace, key, options, exact => keyspace.DeleteAsync(key, exact, cancellation), MaxTries, cancellation);

    private async Task<CommitResult> WriteAsync(
        IQuicksilverClient client, IKeyspace keyspace, Key key, WriteOptions options, Func<WriteOptions, ValueTask<CommitResult>> write, int maxTries, CancellationToken cancellation)
    {
        EntityTag? current;
        try
        {
            var entry = await keyspace.GetAsync(key, ReadOptions.Linearizable with { WithLargeValues = false, Deadline = options.Deadline }, cancellation).ConfigureAwait(false);
            current = entry is null ? null : EntityTag.Of(entry);
        }
        catch (QuicksilverException e) when (!e.IsTransient && maxTries > 1)
        {
            // Who may write need not have the right to read. A condition that fails tells the revision, too, or what else is wrong.
            current = TagOf(client, await write(options with { IfRevision = Never }).ConfigureAwait(false));
        }

        for (var tries = 0; Holds(current); tries++)
        {
            if (tries == maxTries)
            {
                throw new QuicksilverException(QuicksilverErrorCode.Overloaded, "Others changed the key while its condition was checked. Nothing was changed; try again.", WriteOutcome.NotCommitted);
            }

            var result = await write(options with { IfRevision = current?.Revision ?? Revision.None, IfHistory = current?.History ?? default }).ConfigureAwait(false);
            if (result.Status != CommitStatus.ConditionFailed)
            {
                return result;
            }

            current = TagOf(client, result);
        }

        return new(CommitStatus.ConditionFailed, current?.Revision ?? Revision.None, default, FailedCondition: 0);
    }

    /// <param name="current">Null where the key does not exist.</param>
    private bool Holds(EntityTag? current) => current is { } tag ? (match is null || tag.IsIn(match)) && (noneMatch is null || !tag.IsIn(noneMatch)) : match is null;

    private static EntityTag? TagOf(IQuicksilverClient client, CommitResult failed) =>
        failed.Revision == Revision.None ? null : EntityTag.Of(failed.Revision, client.Session?.Position.History ?? default);

    /// <summary>A body whose start was read already.</summary>
    private sealed class Joined(ReadOnlyMemory<byte> start, Stream rest) : ForwardStream
    {
        private ReadOnlyMemory<byte> _left = start;

        public override long? KnownLength => (rest as ForwardStream)?.KnownLength;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (_left.IsEmpty)
            {
                return rest.ReadAsync(buffer, cancellationToken);
            }

            var count = Math.Min(buffer.Length, _left.Length);
            _left[..count].CopyTo(buffer);
            _left = _left[count..];
            return new(count);
        }
    }
}
