using Quicksilver.Aspire;

namespace Aspire.Hosting.ApplicationModel;

/// <summary>A hub of one node for development, which runs as the tool <c>Quicksilver.Orleans.Node</c> on loopback.</summary>
public sealed class QuicksilverResource : ExecutableResource, IResourceWithConnectionString
{
    internal const string DefaultCommand = "dotnet";

    internal QuicksilverResource(string name, string workingDirectory)
        : base(name, DefaultCommand, workingDirectory)
    {
    }

    /// <summary>The HTTP and gRPC API.</summary>
    public EndpointReference HttpEndpoint => new(this, "http");

    /// <summary>For the .NET client, an embedded replica and <c>qs</c>.</summary>
    public EndpointReference GatewayEndpoint => new(this, "gateway");

    /// <summary>The URL of <see cref="HttpEndpoint"/>; in a deployment, the parameter that takes the place of this resource.</summary>
    public ReferenceExpression ConnectionStringExpression =>
        Published?.ConnectionStringExpression ?? ReferenceExpression.Create($"{HttpEndpoint.Property(EndpointProperty.Url)}");

    /// <summary>The one that the configuration provider reads, whatever the name of the resource is.</summary>
    public string ConnectionStringEnvironmentVariable => "ConnectionStrings__quicksilver";

    /// <summary>Null unless the app host is being published.</summary>
    internal IResourceWithConnectionString? Published { get; set; }

    /// <summary>Those that are not created and seeded yet. A restart of the node must not undo what was changed since.</summary>
    internal Queue<KeyspaceSeed> Pending { get; } = new();
}
