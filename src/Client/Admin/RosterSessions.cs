using Quicksilver.Contracts;

namespace Quicksilver.Client;

/// <summary>Finds the roster behind a gateway.</summary>
internal static class RosterSessions
{
    /// <summary>False if the nodes behind the gateway run a build without one.</summary>
    public static bool HasRoster(this LinkSession session) => session.HasAnywhere(IRosterGrain.Type);

    /// <summary>Null unless <see cref="HasRoster"/>.</summary>
    public static IRosterGrain? FindRoster(this LinkSession session) => session.HasRoster() ? session.Grains.GetGrain<IRosterGrain>(0) : null;
}
