using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What the package Client adds to Core: calls through Orleans gateways. <see cref="OrleansTransport"/> finds it.</summary>
internal interface IOrleansTransport
{
    /// <summary>The request context of Orleans, which carries a trace with each grain call.</summary>
    ICallContext CallContext { get; }

    IGatewayDialer CreateDialer(GatewayLinkOptions options, TimeProvider time, ILoggerFactory loggers);

    /// <summary>Creates the link that takes writes to the leader of the hub.</summary>
    /// <param name="newest">The newest history that the writer knows of.</param>
    IWriteLink CreateWriteLink(ILink reads, GatewayLinkOptions options, Func<HistoryId> newest, TimeProvider time, ILoggerFactory loggers);

    /// <summary>Prepares the silo or the Orleans client that the application may have itself.</summary>
    void AddTo(IServiceCollection services);
}

/// <summary>A link for writes, which learns from their answers where the next ones should go.</summary>
internal interface IWriteLink : ILink
{
    void Learn(LinkSession from, CommitManyAnswer answer);
}

/// <summary>The calls of a session with an Orleans gateway.</summary>
internal interface IGatewayCalls : INodeCalls
{
    Task<NodeHealth> HealthAsync();

    /// <summary>Returns why the node rejects the report, or null.</summary>
    Task<string?> ReportAsync(KeyspaceName keyspace, ReaderReport report);
}
