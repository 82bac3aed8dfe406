using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>A request that cannot be understood.</summary>
internal sealed class BadRequestException(string message, int status = StatusCodes.Status400BadRequest) : Exception(message)
{
    public int Status { get; } = status;
}

/// <summary>A failed request, in the terms of both protocols.</summary>
/// <param name="Code">As in the SDK, <see cref="QuicksilverErrorCode"/>.</param>
internal sealed record ApiError(int Http, StatusCode Grpc, string Code, string Message)
{
    /// <summary>Of a write.</summary>
    public WriteOutcome Outcome { get; private init; }

    /// <summary>What to log if the caller is unknown or lacks a right; else null.</summary>
    public string? Refusal => Grpc is StatusCode.Unauthenticated or StatusCode.PermissionDenied
        ? Message
        : RefusedOverride.Find(Reasons, Message);

    public ErrorReasons Reasons { get; private init; }

    public OperationId? Operation { get; private init; }

    public TimeSpan? RetryAfter { get; private init; }

    /// <summary>Null for an exception that is a fault of the server.</summary>
    public static ApiError? Of(Exception e) => e switch
    {
        QuicksilverException known => Of(known),
        BadRequestException bad => new(bad.Status, StatusCode.InvalidArgument, nameof(QuicksilverErrorCode.InvalidRequest), bad.Message),
        BadHttpRequestException bad => new(bad.StatusCode, StatusCode.InvalidArgument, nameof(QuicksilverErrorCode.InvalidRequest), bad.Message),
        MalformedDataException bad => new(400, StatusCode.InvalidArgument, nameof(QuicksilverErrorCode.InvalidRequest), bad.Message),
        FormatException bad => new(400, StatusCode.InvalidArgument, nameof(QuicksilverErrorCode.InvalidRequest), bad.Message),
        ArgumentException bad => new(400, StatusCode.InvalidArgument, nameof(QuicksilverErrorCode.InvalidRequest), WithoutParameter(bad.Message)),
        ObjectDisposedException => new(503, StatusCode.Unavailable, nameof(QuicksilverErrorCode.Unavailable), "The node is shutting down. Use another one."),
        _ => null,
    };

    private static ApiError Of(QuicksilverException e)
    {
        // Whoever does not read the outcome must not take it for a failure. But what another try cannot change is not to be tried again.
        var (http, grpc) = StatusOf(e is { Outcome: WriteOutcome.Unknown, IsTransient: true } ? QuicksilverErrorCode.OutcomeUnknown : e.Code);
        return new(http, grpc, e.Code.ToString(), e.Message)
        {
            Outcome = e.Outcome, Operation = e.OperationId, RetryAfter = e.RetryAfter, Reasons = e.Reasons,
        };
    }

    private static (int Http, StatusCode Grpc) StatusOf(QuicksilverErrorCode code) => code switch
    {
        QuicksilverErrorCode.Overloaded => (429, StatusCode.ResourceExhausted),

        // Both protocols say with it that the request may have happened.
        QuicksilverErrorCode.OutcomeUnknown => (504, StatusCode.DeadlineExceeded),
        QuicksilverErrorCode.KeyspaceNotFound => (404, StatusCode.NotFound),
        QuicksilverErrorCode.KeyspaceExists => (409, StatusCode.AlreadyExists),
        QuicksilverErrorCode.OperationIdReused => (409, StatusCode.FailedPrecondition),
        QuicksilverErrorCode.InvalidRequest => (400, StatusCode.InvalidArgument),
        QuicksilverErrorCode.ForeignPosition => (400, StatusCode.FailedPrecondition),
        QuicksilverErrorCode.Damaged => (500, StatusCode.DataLoss),
        QuicksilverErrorCode.KeyspaceNotHeld => (421, StatusCode.FailedPrecondition),
        QuicksilverErrorCode.CredentialsNeeded => (401, StatusCode.Unauthenticated),
        QuicksilverErrorCode.AccessDenied => (403, StatusCode.PermissionDenied),
        QuicksilverErrorCode.TooOld => (410, StatusCode.OutOfRange),
        QuicksilverErrorCode.GuardRefused => (422, StatusCode.FailedPrecondition),
        _ => (503, StatusCode.Unavailable),
    };

    private static string WithoutParameter(string message) =>
        message.IndexOf(" (Parameter '", StringComparison.Ordinal) is var end and >= 0 ? message[..end] : message;
}
