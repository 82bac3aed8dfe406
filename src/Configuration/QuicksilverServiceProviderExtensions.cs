using Quicksilver.Configuration;
using Quicksilver.Core;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Lets a test wait until its settings, flags and tables have what was written. Each call asks the node for each of them,
/// so it is not meant for the path of a request. Do not block on it in a change callback.
/// </summary>
public static class QuicksilverServiceProviderExtensions
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Returns when the settings, flags and tables are at least as new as they were at the application's node at the call, and the change
    /// callbacks of the settings and flags have run. It also returns if the application has rejected a value as invalid, and
    /// does not wait for a keyspace that the node lacks or that the application may not read.
    /// </summary>
    /// <exception cref="TimeoutException">A keyspace could not be loaded within 30 s. The message has the cause.</exception>
    /// <exception cref="InvalidOperationException">The application has no settings, flags or tables of Quicksilver.</exception>
    public static Task WaitForQuicksilverAsync(this IServiceProvider services, CancellationToken cancellation = default) =>
        services.WaitForQuicksilverAsync(0, cancellation);

    /// <inheritdoc cref="WaitForQuicksilverAsync(IServiceProvider, CancellationToken)"/>
    /// <param name="revision">
    /// Also waits for this revision. Pass that of a write if the application's node is a replica, which may not have it yet.
    /// </param>
    public static Task WaitForQuicksilverAsync(this IServiceProvider services, long revision, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentOutOfRangeException.ThrowIfNegative(revision);
        var followers = HostedSource.FollowersOf(services).ToList();
        var tables = services.GetService<ReportingHost>()?.Tables ?? [];
        if (followers.Count + tables.Length == 0)
        {
            throw new InvalidOperationException(
                "These services have no keyspace to wait for. Pass those of a host with "
                + "AddQuicksilverConfiguration or AddQuicksilverFeatureManagement, or of a started host with AddTable.");
        }

        return Task.WhenAll(followers.Select(follower => follower.CatchUpAsync(revision, s_timeout, cancellation))
            .Concat(tables.Select(table => table.WaitAsync(revision, s_timeout, cancellation))));
    }
}
