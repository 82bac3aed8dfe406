using Quicksilver.Client;

namespace Microsoft.Extensions.Hosting;

/// <summary>Adds the client to a host, with a health check and metrics. A mistake in its options stops the start of the host.</summary>
public static class QuicksilverClientHostExtensions
{
    /// <summary>
    /// Adds <see cref="IQuicksilverClient"/> as a singleton, which connects in the background. It uses <c>ConnectionStrings:quicksilver</c>,
    /// and the options in the section <c>Quicksilver:Client</c>. A further call configures the same client.
    /// </summary>
    /// <param name="configure">Runs after the section is read. Gateways that it adds replace the connection string.</param>
    public static QuicksilverClientBuilder AddQuicksilverClient(
        this IHostApplicationBuilder builder, Action<QuicksilverClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Services.AddQuicksilverClient(builder.Configuration, configure);
    }

    /// <summary>
    /// Adds a further <see cref="IQuicksilverClient"/> as a keyed service. It uses <c>ConnectionStrings:NAME</c>, and the options in the
    /// section <c>Quicksilver:Clients:NAME</c>.
    /// </summary>
    public static QuicksilverClientBuilder AddKeyedQuicksilverClient(
        this IHostApplicationBuilder builder, string name, Action<QuicksilverClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Services.AddKeyedQuicksilverClient(name, builder.Configuration, configure);
    }
}
