namespace Quicksilver.Configuration;

/// <summary>What <see cref="FollowerStateMachine"/> wants from its driver after a line.</summary>
internal enum StreamStep
{
    /// <summary>There is nothing to do for this line.</summary>
    None,

    /// <summary>Fetch <see cref="FollowerStateMachine.Wanted"/>, and call <see cref="FollowerStateMachine.OnFetched"/>.</summary>
    Fetch,

    /// <summary>The node works. Call <see cref="FollowerStateMachine.OnFollowing"/>, and then open the second stream.</summary>
    Follow,

    /// <summary>The stream has moved to another ring. Report that, and continue as for <see cref="Follow"/>.</summary>
    FollowRing,
}

/// <summary>The stream that the driver is to open.</summary>
/// <param name="Endpoint">An offset in the connection string.</param>
/// <param name="Cursor">Where the stream resumes, unless it loads.</param>
/// <param name="Patience">How long the node may take to start its answer.</param>
internal readonly record struct StreamRequest(int Endpoint, bool IsLoad, string Cursor, TimeSpan Patience);
