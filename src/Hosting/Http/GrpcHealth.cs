using Grpc.Core;
using Grpc.Health.V1;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Serving = Grpc.Health.V1.HealthCheckResponse.Types.ServingStatus;

namespace Quicksilver.Hosting;

/// <summary>What <see cref="Health"/> tells, for balancers and clients that ask with gRPC's own protocol.</summary>
internal sealed class GrpcHealth(Func<bool> isReady, IHostApplicationLifetime host, TimeProvider time) : Grpc.Health.V1.Health.HealthBase
{
    /// <summary>Anybody may ask, and a request is the name of a service.</summary>
    private const int MaxRequestBytes = 1024;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    public static void AddTo(IServiceCollection services, Func<bool> isReady, TimeProvider time) => services
        .AddSingleton(provider => new GrpcHealth(isReady, provider.GetRequiredService<IHostApplicationLifetime>(), time))
        .AddGrpc().AddServiceOptions<GrpcHealth>(options => options.MaxReceiveMessageSize = MaxRequestBytes);

    private Serving StatusOf(string service) => service switch
    {
        "" or "quicksilver.v1.Quicksilver" => isReady() ? Serving.Serving : Serving.NotServing,
        "liveness" => Serving.Serving,
        _ => Serving.ServiceUnknown,
    };

    public override Task<HealthCheckResponse> Check(HealthCheckRequest request, ServerCallContext context) => StatusOf(request.Service) is not Serving.ServiceUnknown and var status
        ? Task.FromResult(new HealthCheckResponse { Status = status })
        : throw new RpcException(new(StatusCode.NotFound, "There is no such service. Leave the name empty for readiness, or use 'liveness'."));

    public override async Task Watch(HealthCheckRequest request, IServerStreamWriter<HealthCheckResponse> responseStream, ServerCallContext context)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, host.ApplicationStopping);
        for (Serving? told = null; !stop.IsCancellationRequested;)
        {
            if (StatusOf(request.Service) is var status && status != told)
            {
                told = status;
                await responseStream.WriteAsync(new() { Status = status }, context.CancellationToken).ConfigureAwait(false);
            }

            await Task.Delay(Period, time, stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        // The node stops, or has started and takes the port over.
        context.Status = new(StatusCode.Unavailable, "Ask again.");
    }
}
