using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>The way of commands and of reads that only the hub can answer, from a region: over the link.</summary>
/// <param name="tokens">Null without a certificate.</param>
internal sealed class RegionRouter(NodeContext node, UpstreamLink upstream, WriteTokens? tokens) : IFencedRouter, IHubReader
{
    private readonly AccessGate _access = new(node);

    /// <inheritdoc/>
    public ValueTask<CommitManyAnswer> CommitAsync(IReadOnlyList<ReadOnlyMemory<byte>> commands, CancellationToken cancellation) =>
        CommitAsync(commands, node.Store.Fence.Newest, cancellation);

    /// <inheritdoc/>
    public async ValueTask<CommitManyAnswer> CommitAsync(IReadOnlyList<ReadOnlyMemory<byte>> commands, HistoryId history, CancellationToken cancellation)
    {
        CommitOutcome outcome;
        try
        {
            if (upstream.MergerFor(history) is { } merger)
            {
                var merged = await merger.CommitAsync(WithTokens(commands), cancellation).ConfigureAwait(false);

                // The gateway for writes is one for this node, not for its clients, who may not reach it.
                return new([.. merged.Outcomes], merged.Context with { WriteGateway = null });
            }

            // Known to be down before anything was sent.
            outcome = CommitOutcome.Unavailable;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            outcome = OrleansErrors.ToOutcome(e);
        }

        return new(outcome.Repeat(commands.Count), node.Answer(node.Store.Progress));
    }

    /// <summary>
    /// This node vouches for each command that has no token, so the hub demands its right too. An embedded replica does not know the
    /// mode of certificates, and always signs.
    /// </summary>
    private IReadOnlyList<ReadOnlyMemory<byte>> WithTokens(IReadOnlyList<ReadOnlyMemory<byte>> commands)
    {
        if (tokens is null || (node.Gateway.Length > 0 && _access.ForCertificates().Certificates == CertificateMode.All))
        {
            return commands;
        }

        string Signed(ReadOnlyMemory<byte> command, int index) => AuthoredCommands.CredentialOf(commands, index) is var credential
            && !CredentialId.HasToken(credential) ? CredentialId.WithToken(credential, tokens.For([command])) : credential!;
        return AuthoredCommands.Of([.. commands], AuthoredCommands.AuthorsOf([commands]), [.. commands.Select(Signed)]);
    }

    /// <inheritdoc/>
    public ValueTask<Revision?> ReadBarrierAsync(CancellationToken cancellation) => new((Revision?)null);

    /// <inheritdoc/>
    public async ValueTask<TAnswer?> ForwardAsync<TAnswer>(
        Func<IGrainFactory, CancellationToken, ValueTask<TAnswer>> call, CancellationToken cancellation)
        where TAnswer : class
    {
        if (upstream.Session is not { } session)
        {
            return null;
        }

        try
        {
            using var bound = new CallCancellation(session.Lost, cancellation);
            if (!await upstream.History.MayReadAsync(session).ConfigureAwait(false))
            {
                return null;
            }

            var answer = await call(session.Grains, bound.Token).AsTask().WaitAsync(bound.Token).ConfigureAwait(false);
            return upstream.History.HearRead(session, answer) ? answer : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The caller says what that means for its read; nothing is lost by not knowing why.
            return null;
        }
    }
}
