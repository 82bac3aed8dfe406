using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;

namespace Quicksilver.Replica;

/// <summary>The log of the node behind the gateway of a link, through its grain.</summary>
/// <param name="restores">Null for a hub member, whose word needs no proof.</param>
internal sealed class GrainLogSource(LinkSession session, RestoreProofs? restores = null) : ILogSource
{
    private readonly ILogSourceGrain _grain = session.Grains.GetGrain<ILogSourceGrain>(session.Hello.Node.Value);

    public async ValueTask<OpenPullAnswer> OpenAsync(OpenPullRequest request, CancellationToken cancellation)
    {
        var proven = request with { RestoreProof = restores?.Newest, SupportedFeatureLevel = FeatureLevels.Supported };
        var answer = await _grain.Open(proven).AsTask().WaitAsync(cancellation).ConfigureAwait(false);
        restores?.Hear(answer, request.Newest);
        return answer;
    }

    public async ValueTask<SourceDescription> DescribeAsync(CancellationToken cancellation) =>
        await _grain.Describe().AsTask().WaitAsync(cancellation).ConfigureAwait(false);

    // Orleans lets calls in flight hang when a gateway dies: the token ends the wait here. It is not sent to the source,
    // whose long poll ends by itself; a cancellation on its way held up the source's own stop for seconds.
    public async ValueTask<LogPage> NextAsync(NextPageRequest request, CancellationToken cancellation)
    {
        CarriedTrace.SetCurrent();
        return await _grain.Next(request, CancellationToken.None).AsTask().WaitAsync(cancellation).ConfigureAwait(false);
    }
}
