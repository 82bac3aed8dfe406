namespace Quicksilver.Core;

/// <summary>
/// The token of one call over a link: cancelled when any of its sources is, and never throwing into them. Orleans throws out of the cancellation
/// of a call whose client was closed meanwhile. Linked token sources would pass that on to whoever cancels, and where that is the timer of a
/// deadline, nobody catches it and the process ends.
/// </summary>
internal sealed class CallCancellation : IDisposable
{
    private readonly CancellationTokenSource _call = new();
    private readonly CancellationTokenRegistration _first;
    private readonly CancellationTokenRegistration _second;
    private readonly CancellationTokenRegistration _third;

    public CallCancellation(CancellationToken first, CancellationToken second, CancellationToken third = default)
    {
        _first = first.UnsafeRegister(Cancel, _call);
        _second = second.UnsafeRegister(Cancel, _call);
        _third = third.UnsafeRegister(Cancel, _call);
    }

    public CancellationToken Token => _call.Token;

    private static void Cancel(object? call)
    {
        try
        {
            ((CancellationTokenSource)call!).Cancel();
        }
        catch (AggregateException)
        {
            // The client of the call is closed, and the call over with it: nobody is left to be told. All other callbacks have run.
        }
    }

    public void Dispose()
    {
        // Each waits for a callback that runs now, so the source is not disposed under it.
        _first.Dispose();
        _second.Dispose();
        _third.Dispose();
        _call.Dispose();
    }
}
