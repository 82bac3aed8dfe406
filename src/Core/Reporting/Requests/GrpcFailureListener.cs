using System.Diagnostics.Tracing;

namespace Quicksilver.Core;

/// <summary>A gRPC call that fails has the HTTP status 200, so only an event tells its outcome.</summary>
internal sealed class GrpcFailureListener(AsyncLocal<OpenRequest?> current) : EventListener
{
    private const int Cancelled = 1;

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == "Grpc.AspNetCore.Server")
        {
            EnableEvents(eventSource, EventLevel.Error);
        }
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        if (eventData is { EventName: "CallFailed", Payload: [int status] } && current.Value is { } request)
        {
            request.Outcome = status switch
            {
                Cancelled => request.OutcomeIfCancelled,

                // Unknown, DeadlineExceeded, Unimplemented, Internal, Unavailable and DataLoss are the errors of a server in OpenTelemetry.
                2 or 4 or (>= 12 and <= 15) => RequestOutcome.Failed,
                _ => RequestOutcome.ClientError,
            };
        }
    }
}
