using System.Security.Cryptography;

namespace Quicksilver.Core;

/// <summary>
/// Gives a <see cref="RequestCounter"/> the requests of one host, from what its frameworks publish. While nothing listens, they do not
/// measure. It also listens for the exceptions of that host.
/// </summary>
internal sealed class RequestMeter : IDisposable
{
    private readonly ReportingHost _host;
    private readonly IDisposable?[] _listeners;

    public RequestMeter(ReportingHost host, TimeProvider time)
    {
        Counter = new(time, new(RandomNumberGenerator.GetInt32(int.MaxValue)));
        _host = host;
        _host.Add(Counter);

        // It is null outside the requests of this host. Some events come from all hosts of the process.
        var current = new AsyncLocal<OpenRequest?>();
        Exceptions = ExceptionListener.Start(host.Meters, current);
        _listeners =
        [
            Exceptions,
            RoutingListener.Start(host.Diagnostics, Counter, current),
            new GrpcFailureListener(current),
            ComponentEventListener.Start(Counter, current),

            // This one comes last, so that the others see every request that it has started.
            HttpRequestListener.Start(host.Meters, Counter, current),
        ];
    }

    public RequestCounter Counter { get; }

    public ExceptionListener Exceptions { get; }

    public void Dispose()
    {
        _host.Remove(Counter);
        foreach (var listener in _listeners.AsEnumerable().Reverse())
        {
            listener?.Dispose();
        }
    }
}
