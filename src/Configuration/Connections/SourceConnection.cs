using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

/// <summary>Connects settings or flags. Their addresses stay URLs, so that they work through any HTTP proxy and below a path.</summary>
internal static class SourceConnection
{
    public static ReaderConnection Open(SourcePlan plan)
    {
        var (connection, loggers) = (plan.Connection, new LinkLoggers(plan.Logger));
        var isSecured = Array.Exists(connection.Endpoints, endpoint => endpoint.Scheme == Uri.UriSchemeHttps);
        var options = new QuicksilverClientOptions
        {
            UseHttp = true, Scheme = isSecured ? Uri.UriSchemeHttps : Uri.UriSchemeHttp, SecondNode = plan.HasSecondNode,
            Credentials = connection.Credentials, Secret = connection.Secret, TokenFile = connection.Token, TokenCallback = plan.TokenCallback,
            Principal = (connection.Token ?? (object?)plan.TokenCallback) is null ? null : connection.Principal, Authorities = connection.Authority,
        }.With(connection.Endpoints.Select(endpoint => endpoint.AbsoluteUri));

        // Credentials for a cluster with TLS are refused if even one endpoint lacks it.
        var identity = options.With(options.Gateways);
        identity.Scheme = Array.TrueForAll(connection.Endpoints, endpoint => endpoint.Scheme == Uri.UriSchemeHttps) || !options.IsOfPrincipal
            ? options.Scheme
            : Uri.UriSchemeHttp;
        TokenSource OpenTokens() => !isSecured && !options.IsOfPrincipal
            ? FixedToken.None
            : new DeferredTokens(options.Scheme!, () => ClientTokens.Open(identity, plan.Time, loggers));
        return ReaderConnection.Open(options, plan.Host.Readers.Links, OpenTokens, TimeProvider.System, loggers);
    }

    /// <summary>Passes on the warnings of the links. Their other messages would fill a <see cref="DeferredLogger"/>.</summary>
    private sealed class LinkLoggers(ILogger logger) : ILoggerFactory, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning && logger.IsEnabled(logLevel);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
            {
                logger.Log(logLevel, eventId, state, exception, formatter);
            }
        }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose()
        {
            // The logger belongs to the source.
        }
    }
}
