using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Answers on the HTTP port and the gateway port while the node starts, which takes long where it waits for others or copies their data: it is alive, it is not ready, and why.
/// </summary>
internal sealed class StartingServer : IAsyncDisposable
{
    /// <summary>For requests that are being answered when the node takes over.</summary>
    private static readonly TimeSpan EndLimit = TimeSpan.FromMilliseconds(500);

    /// <summary>Most nodes are there by then, and do without a server that costs a part of their start.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _end = new();
    private readonly Task<WebApplication?> _starting;
    private readonly Lock _gate = new();
    private volatile string _step = "opening its store";
    private StartingGateway? _gateway;
    private bool _isGatewayReleased;

    /// <summary>Begins to answer when the start has taken a while.</summary>
    public StartingServer(NodeSettings settings, HttpPort port, TimeProvider time, ILoggerFactory loggers)
    {
        _time = time;
        _starting = StartAsync(settings, port, loggers);
    }

    /// <summary>What the node does now, to be read after "starting: ".</summary>
    public void Report(string step) => _step = step;

    /// <summary>Frees the gateway port for the silo.</summary>
    public void ReleaseGateway()
    {
        lock (_gate)
        {
            _isGatewayReleased = true;
            _gateway?.Dispose();
        }
    }

    /// <summary>Null where nobody needed it.</summary>
    private async Task<WebApplication?> StartAsync(NodeSettings settings, HttpPort port, ILoggerFactory loggers)
    {
        await Task.Delay(Patience, _time, _end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_end.IsCancellationRequested)
        {
            return null;
        }

        lock (_gate)
        {
            _gateway = _isGatewayReleased ? null : StartingGateway.TryOpen(settings, () => _step, _time);
        }

        var builder = WebApplication.CreateEmptyBuilder(new()
        {
            ApplicationName = "quicksilver", EnvironmentName = Environments.Production, ContentRootPath = AppContext.BaseDirectory,
        });
        builder.Services.Replace(ServiceDescriptor.Singleton<IHostLifetime, OwnedHostLifetime>());
        builder.Services.Replace(ServiceDescriptor.Singleton(loggers));
        port.Serve(builder, isNode: false);
        builder.Services.AddRoutingCore();
        GrpcHealth.AddTo(builder.Services, static () => false, _time);
        var app = builder.Build();
        app.Use((context, next) => AnswerAsync(context, next, settings));
        app.MapGrpcService<GrpcHealth>();
        try
        {
            // Not cancelled when the node is faster: the host would log that as an error.
            await app.StartAsync(CancellationToken.None);
            return app;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The node itself says what is wrong with the port.
            await app.DisposeAsync();
            return null;
        }
    }

    private async Task AnswerAsync(HttpContext context, RequestDelegate next, NodeSettings settings)
    {
        const string Starting = "This node is starting.";
        var request = context.Request;
        var raw = context.Features.Get<IHttpRequestFeature>()!.RawTarget;
        var isOfApi = RequestTarget.IsOfApi(raw);
        if (!isOfApi && request.Path.Value is Health.LivePath or Health.ReadyPath)
        {
            if (await HttpRules.IsAdmittedToReadAsync(context))
            {
                await (request.Path.Value == Health.LivePath ? Health.LiveAsync(context) : Health.ReadyAsync(context, settings, $"starting: {_step}"));
            }
        }
        else if (HttpRules.IsGrpc(request) && HttpRules.IsForMonitoring(request.Path))
        {
            await next(context);
        }
        else if (request.Path == "/metrics")
        {
            (context.Response.Headers.RetryAfter, context.Response.Headers.CacheControl) = ("1", "no-store");
            await Results.Text($"{Starting}\n", statusCode: StatusCodes.Status503ServiceUnavailable).ExecuteAsync(context);
        }
        else
        {
            var outcome = isOfApi && request.Method is "PUT" or "POST" or "DELETE" ? OutcomeOf(request) : WriteOutcome.NotAWrite;
            var error = ApiError.Of(new QuicksilverException(QuicksilverErrorCode.Unavailable, $"{Starting} Try again, or use another one.", outcome) { RetryAfter = HttpRules.DefaultPause });
            await HttpRules.WriteErrorAsync(context, error!);
        }
    }

    /// <summary>An earlier request may have sent a write that the caller names.</summary>
    private static WriteOutcome OutcomeOf(HttpRequest write) =>
        write.Headers.ContainsKey(Parameters.OperationHeader) ? WriteOutcome.Unknown : WriteOutcome.NotCommitted;

    public async ValueTask DisposeAsync()
    {
        ReleaseGateway();
        await _end.CancelAsync();
        if (await _starting is { } app)
        {
            using var limit = new CancellationTokenSource(EndLimit, _time);
            await app.StopAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await app.DisposeAsync();
        }

        _end.Dispose();
    }
}
