using Quicksilver.Core;

namespace Quicksilver.Client;

internal static class SessionGrains
{
    extension(LinkSession session)
    {
        /// <summary>The grains behind the gateway, for the calls of nodes and tools. Throws if the session is not with a gateway.</summary>
        public IGrainFactory Grains =>
            (session.Node as GrainCalls)?.Grains ?? throw new InvalidOperationException($"There are no grains behind {session.Gateway}.");
    }
}
